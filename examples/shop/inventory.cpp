// The server that hosts the inventory service.
#include "inventory.hpp"

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    node.host<shop::inventory_service>({.runs_on = troupe::placement::event_loop},
                                       node.client<shop::Catalog>());
  });
}
