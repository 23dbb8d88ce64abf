// What is known of the methods of one group: who fails at them, how long they take, and the moment that the
// next pick for one of them is made at.
//
// Methods differ in how much there is to serve, and one may fail where the others do not. So outcomes and
// ejections are by replica and group, while load and speed are by replica (replica_stats.hpp); what a
// group's requests take beside the mean request is one factor, its weight.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/balancing/options.hpp>
#include <troupe/balancing/replica.hpp>

#include "balancing/cost_model.hpp"
#include "balancing/ejection.hpp"
#include "balancing/stats/error_streaks.hpp"
#include "balancing/stats/fleet_baseline.hpp"
#include "balancing/stats/latency_histogram.hpp"
#include "balancing/stats/outcome_counts.hpp"
#include "balancing/stats/pick_baseline.hpp"
#include "balancing/stats/replica_stats.hpp"
#include "balancing/stats/suspend_time_estimator.hpp"
#include "base/running_median.hpp"

namespace troupe::balancing {

/// Times in double are seconds since the evidence began.
class method_stats {
 public:
  /// `settings` must outlive it. `salt` spreads the ends of time outs over routers and groups.
  method_stats(const options& settings, std::uint64_t salt);

  /// A replica without history at `replica`, or none. Grows as needed.
  void reset(replica_index replica, bool present);

  // --- Evidence ---

  void count(replica_index replica, outcome_counts::end how, double seconds);
  /// It is back from an ejection: what was known of its successes was before.
  void forget_outcomes(replica_index replica, double seconds) { counts_[replica] = {0, 0, seconds}; }
  /// A request took `trip` in all and `served` to serve, at a replica that takes `usually` for a mean one.
  struct timing {
    duration trip;
    double served;
    double usually;
    double awaited = 0;     // s of `trip` for which the handler was suspended
    bool is_error = false;  // the response was an application error
  };
  void learn(const timing& of, time_point now, double seconds);
  /// A successful call spent `awaited` suspended at the replica, s.
  void learn_awaited(replica_index replica, double awaited, double seconds);
  /// Records a success or an application error. Returns true if the replica has returned only errors for too
  /// long to be chance.
  bool record_response(replica_index replica, const error_streaks::response& response);
  /// Whether a round trip took many times what is usual at such a depth and over such a path.
  bool is_slow(double trip, double depth, double usual_path) const;
  balancing::ejection& ejection() { return ejection_; }

  // --- The moment ---

  /// Replicas have come or gone: the medians are to be refreshed at the next look.
  void forget() { refreshed_ = -1; }
  bool is_due(double seconds, double every) const { return refreshed_ < 0 || seconds - refreshed_ >= every; }
  /// What is usual, as of now; `trust` of latency_predictability. A pass over all replicas; `scratch` is
  /// overwritten.
  void refresh(const fleet_baseline& of, double trust, std::span<const replica_stats> all, double seconds,
               std::vector<double>& scratch);
  /// What is taken at every look.
  void look(double seconds, const fleet_baseline& of, std::size_t replicas) {
    at_.seconds = seconds;
    at_.path = of.path();
    at_.load_mean = of.load_mean(replicas);
    at_.on_the_way = of.on_the_way(replicas);
  }

  // --- Seeing ---

  /// As of the last look.
  const pick_baseline& at() const { return at_; }
  /// Whether the moment's `weight` and `base` are measurements.
  bool is_measured() const { return measured_; }
  const balancing::ejection& ejection() const { return ejection_; }
  const outcome_counts& counts(replica_index replica) const { return counts_[replica]; }
  /// What a request is expected to await there, as of the last look; s. It is the same for all replicas,
  /// except outliers (suspend_time_estimator.hpp).
  double awaited(replica_index replica) const {
    return awaits_ && awaited_[replica].is_outlier(long_await_share_)
               ? expected_awaited(awaited_[replica], at_)
               : at_.awaited;
  }
  /// Of round trips, over the last ten seconds or so; 0 when unknown.
  duration p50() const { return p50_; }
  duration p95() const { return p95_; }
  duration p99() const { return p99_; }

 private:
  void refresh_awaited();
  void refresh_errors(std::vector<double>& scratch);
  void refresh_costs(std::span<const replica_stats> all, std::vector<double>& scratch);

  const options* settings_;
  balancing::ejection ejection_;
  std::vector<outcome_counts> counts_;           // by replica
  std::vector<suspend_time_estimator> awaited_;  // by replica
  running_median awaited_usual_;                 // over all replicas that are not outliers, s
  double awaited_best_ = 0;                      // the lowest median of a replica, s
  double long_await_share_ = 0;                  // of the samples of all replicas
  error_streaks errors_;
  double errors_upper_ = 0;      // the upper quartile of the replicas' error shares
  std::uint32_t successes_ = 0;  // in `at_.success_latency`
  bool awaits_ = false;          // one of them ever did
  latency_histogram round_trip_;
  double served_ = 0,
         usually_served_ = 0;  // fading sums of service times: the group's, and the mean request's
  double weighed_ = 0;         // when these were true
  bool measured_ = false;
  pick_baseline at_;
  double refreshed_ = -1;
  duration p50_{0}, p95_{0}, p99_{0};
};

}  // namespace troupe::balancing
