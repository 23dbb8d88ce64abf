// The program of a node: it hosts the service until it is told to end. --help lists its options.
#include "greeter_service.hpp"

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) { node.host<greeter_service>(); });
}
