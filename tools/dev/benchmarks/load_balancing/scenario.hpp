// Fault scenarios of the load-balancing benchmark, and the cluster fixture that injects and reverts them.
#pragma once

#include <array>
#include <filesystem>
#include <local_cluster/local_cluster.hpp>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/node.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::load_balancing {

enum class scenario : std::uint8_t {
  healthy,          // No fault. This is the baseline.
  slow,             // One replica takes 20 times as long.
  sinkhole,         // One replica fails every call immediately with INTERNAL.
  frozen,           // One replica is stopped (SIGSTOP) for the first half of the run.
  cold_start,       // A new replica joins and is 10 times as slow for its first 3 s.
  rolling_restart,  // Each replica in turn is stopped (SIGTERM) and restarted.
};
inline constexpr std::array all_scenarios = {scenario::healthy,    scenario::slow,
                                             scenario::sinkhole,   scenario::frozen,
                                             scenario::cold_start, scenario::rolling_restart};

std::string_view to_string(scenario value);
/// Returns a short description for the report.
std::string_view description_of(scenario value);
/// Returns the name of the replica that the scenario targets, or an empty string if it targets none or all.
std::string_view affected_replica(scenario value);

inline constexpr unsigned replicas = 5;

/// A local cluster of replicas into which scenarios inject faults.
class fixture {
 public:
  /// Starts the replicas, with their files under `directory`, and waits until they are ready. The replicas
  /// are stopped when the fixture is destroyed or the calling thread exits.
  static result<fixture> create(const std::filesystem::path& directory);

  const local::local_cluster& cluster() const { return cluster_; }
  /// Returns the directory of the replicas' execution logs.
  const std::filesystem::path& log_directory() const { return log_directory_; }

  /// Injects the fault of the `selected` scenario and blocks for `length`. A rolling restart may take longer.
  result<void> run_scenario(scenario selected, duration length);
  /// Reverts the effects of the last scenario and waits until all replicas are ready.
  result<void> restore();
  /// Stops all replicas. Only `log_directory` may be called afterwards.
  result<void> shut_down();

 private:
  fixture(local::local_cluster cluster, node control, std::filesystem::path logs)
      : cluster_(std::move(cluster)), control_(std::move(control)), log_directory_(std::move(logs)) {}

  result<void> configure_victim(double slowness, bool failing);
  result<void> restart_replicas();

  local::local_cluster cluster_;
  node control_;
  std::filesystem::path log_directory_;
};

}  // namespace troupe::load_balancing
