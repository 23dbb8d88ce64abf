// Collects the metrics of one membership run. The meter samples the cluster once per second and computes the
// final metrics under the names used in scenario files. It never influences the run. If the scenario reports
// CPU cost, the meter also records the calls to one node's state machine, to time them afterward.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster.hpp"
#include "run.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

class run_meter {
 public:
  /// REQUIRES: `config` and `simulated_cluster` outlive the meter.
  run_meter(const cluster_scenario& config, cluster& simulated_cluster);

  /// Records how long the cluster took to form. Call it when the separately started nodes all know each
  /// other.
  void on_formed();
  /// Records the CPU time and traffic of startup, whether or not the cluster has converged.
  void on_started();
  /// Starts measuring. The times in the scenario are relative to this moment.
  void begin();
  /// Returns the time of the first fault. The propagation metrics ignore membership changes before that time.
  time_point measured_from() const { return measured_from_; }

  /// Sets the number of network faults that are currently active.
  void set_active_faults(std::size_t active) { active_faults_ = active; }
  time_point next_sample() const { return next_sample_; }
  /// Takes the once-per-second measurements of the cluster. REQUIRES: the current time is `next_sample()`.
  void sample();
  std::size_t sample_count() const { return time_series_.size(); }
  /// Records that all member lists are now correct, and how long after `since` that happened.
  void on_converged(time_point since);

  /// Returns the metrics, the samples and the time series. Call it at most once.
  cluster_outcome finish(time_point last_fault_end);

 private:
  bool is_requested(const char* metric) const;
  std::uint32_t running_count() const;
  std::uint64_t total_bytes() const;
  void sample_agreement();
  void sample_member_count();
  void add_propagation_metrics();
  void add_traffic_metrics(time_point last_fault_end);

  const cluster_scenario& config_;
  cluster& cluster_;
  time_point start_time_;
  time_point measured_from_{};
  std::size_t active_faults_ = 0;
  cluster::counters initial_stats_;
  std::uint64_t last_total_bytes_ = 0;
  time_point next_sample_{}, next_agreement_sample_{};
  std::vector<second_sample> time_series_;
  std::vector<double> agreement_percents_, peak_member_counts_;
  std::map<std::string, double> metrics_;
  std::map<std::string, std::vector<double>> samples_;
};

}  // namespace troupe::simulator
