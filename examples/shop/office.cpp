// A server that hosts two services in one process: catalog and risk.
#include "office.hpp"

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    node.host<shop::catalog_service>({.runs_on = troupe::placement::event_loop});
    node.host<shop::risk_service>({.runs_on = troupe::placement::event_loop});
  });
}
