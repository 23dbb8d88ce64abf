// Checks that calls keep succeeding while random faults are injected into two of the three replicas. The test
// runs 100 simulations, each with a different seed.
#include <iostream>

#include <troupe/testing/simulation.hpp>

#include "greeter_service.hpp"

using namespace std::chrono_literals;

int main() {
  const auto result = troupe::testing::simulate(100, [](troupe::testing::simulation& sim) {
    const auto greeter = sim.host<greeter_service>(3);
    sim.start_faults({.nodes = {0, 1}});
    for (int i = 0; i < 20; ++i) {
      sim.wait(500ms);
      sim.check(greeter.greet("ann").timeout(5s).wait() == "Hello, ann!", "the reply greets ann");
    }
  });
  std::cout << result << '\n';
  return result ? 0 : 1;
}
