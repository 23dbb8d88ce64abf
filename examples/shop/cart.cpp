// The server that hosts the cart service.
#include "cart.hpp"

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    node.host<shop::cart_service>({.runs_on = troupe::placement::event_loop}, node.client<shop::Inventory>(),
                                  node.client<shop::Payment>(), node.name());
  });
}
