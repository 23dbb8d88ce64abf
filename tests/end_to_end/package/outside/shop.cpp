// One program for all three: `shop_server --serves stock`.
#include "services.hpp"

int main(int argc, char** argv) {
  std::string serves;
  troupe::program_options own("A part of the shop.");
  own.add("serves", serves, "Which: stock, bills or orders.");
  return troupe::run(argc, argv, own, [&](troupe::node& node) {
    if (serves == "stock") return node.host<stock_desk>();
    if (serves == "bills") return node.host<bills_desk>();
    if (serves == "orders")
      return node.host<orders_desk>({}, node.client<stock::Desk>(), node.client<bills::Desk>());
    throw std::runtime_error("--serves takes stock, bills or orders");
  });
}
