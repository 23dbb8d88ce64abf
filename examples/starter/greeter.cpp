// The server: hosts the service until the process is asked to stop. Run it with --help to list its options.
#include "greeter_service.hpp"

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) { node.host<greeter_service>(); });
}
