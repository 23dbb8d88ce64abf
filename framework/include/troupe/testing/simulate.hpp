// The driver for deterministic simulation tests. `simulate` runs a test with many seeds. When a seed fails,
// it shrinks the fault schedule by removing the faults that are not needed to reproduce the failure.
//
//   CHECK(troupe::testing::simulate(10'000, [](troupe::testing::simulation& shop) {
//     const auto cart = shop.host<cart_service>(3);
//     shop.start_faults();
//     shop.run(4, [&](std::size_t user) -> troupe::task<> { ... });
//     shop.stop_faults();
//     shop.check(cart.get("ann").wait(), "the cart service recovers");
//   }));
//
// See framework/docs/guides/testing.md.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <string_view>

#include <troupe/testing/simulation.hpp>

namespace troupe::testing {

/// The outcome of `simulate` or `replay`. It converts to true if all runs passed.
struct [[nodiscard]] simulation_result {
  std::uint64_t seeds_run = 0;
  duration simulated_time{0};  // total over all seeds
  /// The random seed and faults of the failed run, or of the last run if all passed, in the form that
  /// `replay` accepts.
  std::string plan;
  /// The outcome and log of the run that `plan` identifies.
  run_record run;

  explicit operator bool() const { return !run.failure; }
  /// Prints a summary. For a failure, it includes the time, the faults, the end of the log and how to
  /// reproduce the run.
  friend std::ostream& operator<<(std::ostream& out, const simulation_result& outcome);
};

/// Runs `test` once for each random seed from 1 to `seeds`, stopping at the first failure. To detect
/// nondeterminism, seed 1 and any failing seed are run twice, and the test fails if the two runs differ.
/// These environment variables override the arguments:
/// - TROUPE_SEEDS sets the number of seeds.
/// - TROUPE_REPLAY reproduces a single run instead; see `replay` for the syntax.
/// - TROUPE_TRACE names a file that receives the trace and log of that replay.
///
/// Throws `std::invalid_argument` if one of these variables is invalid or the number of seeds is 0.
simulation_result simulate(std::uint64_t seeds, const simulation::test& test);

/// Reproduces one run of `test`, with tracing. `plan` is a random seed ("417"), a seed with the numbers of
/// the faults to inject ("417:2,5"), or a seed with no faults ("417:"). Throws `std::invalid_argument` if
/// `plan` is malformed.
simulation_result replay(std::string_view plan, const simulation::test& test);

}  // namespace troupe::testing
