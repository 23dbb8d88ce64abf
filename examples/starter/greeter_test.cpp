// The greeter answers whatever befalls two of its three replicas: a hundred simulations with faults at
// random.
#include <iostream>

#include <troupe/testing/simulate.hpp>

#include "greeter_service.hpp"

using namespace std::chrono_literals;

int main() {
  const auto verdict = troupe::testing::simulate(100, [](troupe::testing::simulation& in) {
    const auto greeter = in.host<greeter_service>(3);
    in.start_faults({.nodes = {0, 1}});
    for (int i = 0; i < 20; ++i) {
      in.wait(500ms);
      const auto reply = greeter.greet("ann").timeout(5s).wait();
      in.check(reply.value().getGreeting() == "Hello, ann!", "ann is greeted");
    }
  });
  std::cout << verdict << '\n';
  return verdict ? 0 : 1;
}
