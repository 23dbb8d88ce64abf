// A C++ replica of the service that server.py implements in Python. Its code is generated from the same
// .proto file.
#include <map>
#include <string>

#include <troupe/troupe.hpp>

#include "prices.troupe.hpp"

namespace {

class prices final : public catalog::PricesService {
 public:
  troupe::task<catalog::Price> getPrice(troupe::context& ctx, catalog::GetPriceRequest request) override {
    if (!cents_.contains(request.item))
      throw troupe::application_error(troupe::code::not_found, "no price for '" + request.item + "'");
    co_return {.cents = cents_.at(request.item), .served_by = ctx.node_name()};
  }

 private:
  const std::map<std::string, int> cents_ = {{"tea", 350}, {"cake", 420}};
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) { node.host<prices>(); });
}
