// Must compile without warnings, although the generated headers are not treated as system headers here.
#include <string>

#include "depot.troupe.hpp"
#include "sample.troupe.hpp"

class partial_depot final : public depot::DepotService {
  troupe::task<TakeResults> take(troupe::context&, std::string name, std::uint32_t) override {
    co_return {.item = {.name = name}};
  }
};

std::string omit_members() {
  const sample::Everything value{
      .shape = {.which = sample::Shape::label{.text = "north"}},
      .forms = {.limit = 1},
// A member of a recursive type has no initializer with Clang; see troupe/detail/values/recursion.hpp.
#ifdef __clang__
#pragma clang diagnostic ignored "-Wmissing-designated-field-initializers"
#endif
      .tree = {.label = "root"},
      .expression = {.which = sample::Expression::product{.left = sample::Expression()}},
      .team = {.name = "red", .lead = {.name = "ann"}}};
  const auto decoded = troupe::from_message<sample::Everything>(troupe::to_message(value));
  return decoded == value ? fmt::format("{}", value) : "";
}
