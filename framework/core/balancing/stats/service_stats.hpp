// All statistics that this router keeps about the replicas of one service. They are updated from the results
// of call attempts and from load probes, and are independent of the load-balancing policy.
//
// The statistics are kept per replica (replica_stats.hpp) and per method (method_stats.hpp). cost_model.hpp
// turns them into estimates.
//
// An event updates one replica's record. Medians over all replicas are recomputed when a replica is next
// picked, if they are at least 10 ms old.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "balancing/attempt_result.hpp"
#include "balancing/options.hpp"
#include "balancing/outlier_detector.hpp"
#include "balancing/replica.hpp"
#include "balancing/stats/method_stats.hpp"
#include "balancing/stats/metric_terms.hpp"
#include "balancing/stats/replica_stats.hpp"
#include "balancing/stats/retest_budget.hpp"

namespace troupe::balancing {

class service_stats {
 public:
  /// The last group is shared by all further methods.
  static constexpr std::uint32_t max_groups = 32;

  /// `settings` must outlive this object. `salt` seeds the jitter of ejection times, and should differ
  /// between routers.
  service_stats(const options& settings, std::uint64_t salt, time_point now);

  // --- Replicas ---

  /// Adds a replica without history. REQUIRES: `replica` is an unused index or equals `size()`.
  void add(replica_index replica);
  void remove(replica_index replica);
  /// Gives slow start to a replica that is new or ready again, unless the whole service is new to this
  /// router.
  void on_join(replica_index replica);
  void set_weight(replica_index replica, float value) { replicas_[replica].weight = value; }
  void set_distance(replica_index replica, distance value) { replicas_[replica].distance = value; }

  // --- Events. REQUIRES: the replica is present, and `group` is less than `max_groups`. ---

  /// What an attempt changes, besides its replica's load.
  enum class side_effect : std::uint8_t { none, replica_speed, all_speeds };
  side_effect on_attempt_start(const picked_replica& picked, time_point now);
  void on_attempt_end(replica_index replica, const attempt_result& attempt, time_point now);
  /// Stops counting a stream as load, and records its speed and, unless it was lost, its outcome.
  void on_stream_end(replica_index replica, const attempt_result& attempt, time_point now);
  /// Records a broken connection as one failure, regardless of how many attempts were lost with it.
  void on_connection_lost(replica_index replica, time_point now);
  /// Forgets the failures of a replica that responds or is ready again. Under light load, they would keep it
  /// from getting the calls that could show its recovery.
  void clear_outcomes(replica_index replica);
  void on_probe_response(replica_index replica, const rpc::load_report& load, time_point now);

  // --- Picking ---

  /// Returns true, and makes the next `prepare_pick` recompute the median loads and costs, if this router's
  /// load has doubled or halved, and by several calls per replica, since they were computed. Scores saturate
  /// far from the medians, so the rest of a burst would otherwise be spread at random.
  bool invalidate_after_burst(std::uint32_t group);
  /// Makes the next `prepare_pick` recompute all values that are taken over all replicas.
  void invalidate_medians();
  /// Updates and returns the statistics for `group`, a group of RPC methods that are tracked together
  /// (normally just one method). The first use of a group allocates memory.
  const method_stats& prepare_pick(std::uint32_t group, time_point now);
  /// REQUIRES: as for `for_group`.
  outlier_detector& outliers(std::uint32_t group) { return methods_[group]->outliers(); }

  // --- Accessors ---

  const metric_terms& metrics() const { return metrics_; }
  std::size_t size() const { return present_.size(); }
  const replica_stats& for_replica(replica_index replica) const { return replicas_[replica]; }
  /// Returns true if a probe would add little to the replica's last load report. REQUIRES: as for
  /// `for_group`.
  bool has_fresh_report(replica_index replica, std::uint32_t group, time_point now) const;
  /// REQUIRES: a replica has been picked, or an attempt recorded, for the method group.
  const method_stats& for_group(std::uint32_t group) const { return *methods_[group]; }
  round_trip_times round_trip(std::uint32_t group) const {
    return methods_[group] ? methods_[group]->round_trip() : round_trip_times();
  }
  /// Returns the indices of the method groups that have been used.
  std::span<const std::uint32_t> groups() const { return used_groups_; }
  /// Converts `now` to seconds since this object was created, which is the clock that all statistics use.
  double seconds_at(time_point now) const { return to_seconds(now - created_at_); }

 private:
  void add_local_load(replica_index replica, method_stats& method, double work);
  /// Moves the method's calls in flight into or out of the long waits, if the report changes its kind.
  [[gnu::cold]] void record_long_wait(method_stats& method, const rpc::load_report& load, double now_seconds);
  /// Applies the report that came with a response to a call of `method`.
  void on_load_report(replica_index replica, method_stats& method, const rpc::load_report& load,
                      double now_seconds);
  void apply_times(replica_index replica, method_stats& method, const rpc::load_report& load,
                   double now_seconds);
  /// Assumes that a replica that is slow for `source` is as slow for the methods without a fresh measurement
  /// there. The cause is usually its machine, and each method would otherwise spend its own calls to find
  /// that out.
  [[gnu::cold]] void infer_slowness(replica_index replica, const method_stats& source, double now_seconds);
  void record_outcome(replica_index replica, method_stats& method, const attempt_result& attempt,
                      time_point now);
  void release_load(replica_index replica, method_stats& method, const attempt_result& attempt);
  method_stats& get_or_create_group(std::uint32_t group) {
    return methods_[group] ? *methods_[group] : create_group(group);
  }
  [[gnu::cold]] method_stats& create_group(std::uint32_t group);
  void record_latency(replica_index i, method_stats& method, const attempt_result& attempt, time_point now);
  [[gnu::cold]] void record_unanswered(replica_index replica, method_stats& method, duration elapsed,
                                       double now_seconds);
  [[gnu::cold]] void record_silence(replica_index replica, method_stats& method,
                                    const attempt_result& attempt, time_point now);

  const options* settings_;
  std::uint64_t salt_;
  time_point created_at_;
  std::vector<replica_stats> replicas_;
  std::array<double, 2> local_loads_{};  // the sums over `replicas_`
  std::vector<bool> present_;            // indexed by replica
  std::uint32_t present_count_ = 0;
  bool is_running_ = false;                           // true once any replica has responded
  std::vector<std::optional<method_stats>> methods_;  // indexed by `replica_set::group_of(method)`
  std::vector<std::uint32_t> used_groups_;
  metric_terms metrics_;
  retest_budget retests_;
  std::vector<double> scratch_;
};

}  // namespace troupe::balancing
