// One test under many seeds, until it fails; then with as few of its faults as that takes.
//
//   CHECK(troupe::testing::simulate(10'000, [](troupe::testing::simulation& shop) {
//     const auto cart = shop.host<cart_service>(3);
//     shop.start_faults();
//     shop.run(4, [&](std::size_t user) -> troupe::task<> { ... });
//     shop.stop_faults();
//     shop.check(cart.get("ann").wait(), "carts answer again");
//   }));
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <string_view>

#include <troupe/testing/simulation.hpp>

namespace troupe::testing {

struct [[nodiscard]] simulation_result {
  std::uint64_t seeds_run = 0;  // that were tried
  duration simulated_time{0};   // by them
  /// Of the run that failed, else of the last one. For `replay`: the seed, and after a colon which faults.
  std::string plan;
  run_record run;

  explicit operator bool() const { return !run.failure; }
  /// What failed, when, after which faults, the end of the log, and how to see it again.
  friend std::ostream& operator<<(std::ostream& to, const simulation_result& of);
};

/// Seeds from 1 on. The first one, and one that fails, is run again: a test that does not repeat itself
/// fails. The environment goes before: TROUPE_SEEDS, how many; TROUPE_REPLAY, a plan instead of them, whose
/// trace and log go to the file TROUPE_TRACE. Throws std::invalid_argument where these make no sense.
simulation_result simulate(std::uint64_t seeds, const simulation::test& what);

/// Once, with a trace. `plan`: "417", "417:2,5", or "417:" for no faults. Throws std::invalid_argument.
simulation_result replay(std::string_view plan, const simulation::test& what);

}  // namespace troupe::testing
