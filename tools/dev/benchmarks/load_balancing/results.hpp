// Aggregates and formats the results of the load-balancing benchmark. Each row holds the medians over all
// rounds for one combination of scenario, policy and call kind (idempotent or not).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "caller.hpp"
#include "execution_log.hpp"
#include "scenario.hpp"

namespace troupe::load_balancing {

/// The measurement of one caller in one run.
struct observation {
  scenario scenario_id = scenario::healthy;
  std::string policy;
  call_kind kind = call_kind::idempotent;
  caller_slices slices;
  caller::measurement measured;
};

struct row {
  double calls = 0;
  double failed = 0;
  double p50_ms = 0;  // Latency of successful calls, from their scheduled send time.
  double p99_ms = 0;
  double p999_ms = 0;
  std::optional<double> affected_share;  // The fraction of calls that ran on the scenario's target replica.
  double attempts = 0;                   // Attempts per call, as counted by the router.
  std::string first_failure;
};

struct results {
  struct key {
    scenario scenario_id;
    std::size_t policy;  // Index into `policies`.
    call_kind kind;
    friend auto operator<=>(const key&, const key&) = default;
  };

  std::vector<std::string> policies;
  std::map<key, row> rows;
  std::uint64_t non_idempotent_executions = 0;  // Includes the warm-up.
  std::uint64_t duplicated_calls = 0;
};

results aggregate(const std::vector<std::string>& policies, const std::vector<observation>& observations,
                  const executions& executed);

std::string format_table(const results& report);
std::string format_json(const results& report, const load_plan& load, double seconds, unsigned rounds);

}  // namespace troupe::load_balancing
