// A replica of the next version of test.Shelf. It prints its address when it has started.
#include <cstdint>
#include <cstdio>

#include <troupe/troupe.hpp>

#include "shelf.troupe.hpp"

namespace {

class shelf_service final : public shelf::ShelfService {
 public:
  troupe::task<shelf::Item> echo(troupe::context&, shelf::Item item) override { co_return item; }
  troupe::task<shelf::Item> copy(troupe::context&, shelf::Item item) override { co_return item; }
  troupe::task<TraceResults> trace(troupe::context&) override { co_return {}; }
  troupe::task<std::uint8_t> version(troupe::context&) override { co_return 2; }
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    node.host<shelf_service>();
    std::printf("%s\n", to_string(node.address()).c_str());
    std::fflush(stdout);
  });
}
