// Hosts one of the shop's three services, for example `shop_server --serves stock`.
#include "services.hpp"

int main(int argc, char** argv) {
  std::string service;
  troupe::program_options options("Hosts one service of the shop.");
  options.add("serves", service, "The service to host: stock, bills or orders.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    if (service == "stock") return node.host<stock_service>();
    if (service == "bills") return node.host<billing_service>();
    if (service == "orders")
      return node.host<order_service>({}, node.client<stock::Desk>(), node.client<bills::Desk>());
    throw std::runtime_error("--serves must be stock, bills or orders");
  });
}
