// The server that hosts the payment service.
#include "payment.hpp"

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    node.host<shop::payment_service>({.runs_on = troupe::placement::event_loop}, node.client<shop::Risk>());
  });
}
