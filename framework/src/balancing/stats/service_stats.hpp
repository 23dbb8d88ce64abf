// What this node knows of the replicas of one service: what each call's begin and end and each probe's
// answer say. It knows no policy and chooses nobody.
//
// Per replica: replica_stats.hpp; per method group: method_stats.hpp; of all together: fleet_baseline.hpp and
// latency_predictability. What follows from all that for one replica at one moment: cost_model.hpp.
//
// Cost: what an event touches is one replica's record. What needs all of them (medians) is refreshed every
// 10 ms, by the first look after that.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <troupe/balancing/options.hpp>
#include <troupe/balancing/replica.hpp>

#include "balancing/attempt_result.hpp"
#include "balancing/ejection.hpp"
#include "balancing/stats/fleet_baseline.hpp"
#include "balancing/stats/method_stats.hpp"
#include "balancing/stats/replica_stats.hpp"

namespace troupe::balancing {

/// Measures how well a replica's recorded speed predicts its next report, as a regression slope. Near 0, the
/// differences between replicas are noise or change faster than reports arrive, and the score ignores them.
class latency_predictability {
 public:
  /// Both as multiples of the usual service time: what was expected, this trust left out, and what one more
  /// request took.
  void learn(double held, double heard) {
    constexpr double kept = 1 - 1 / memory;
    const double before = std::min(held - 1, difference_max);
    const double after = std::min(heard - 1, difference_max);
    foretold_ = foretold_ * kept + before * after;
    held_ = held_ * kept + before * before;
  }

  /// In [0, 1]; 1 until there is reason to doubt.
  double value() const { return std::clamp((foretold_ + prior) / (held_ + prior), 0., 1.); }

 private:
  static constexpr double memory = 500;  // reports
  static constexpr double prior = 1;     // squared relative differences: at first, what is heard is believed
  static constexpr double difference_max = 4;

  double foretold_ = 0;  // fading sums: what is held times what is heard then,
  double held_ = 0;      // and what is held squared
};

class service_stats {
 public:
  static constexpr std::uint32_t groups_max = 32;

  /// `settings` must outlive it. `salt` spreads the ends of time outs over routers.
  service_stats(const options& settings, std::uint64_t salt, time_point now);

  // --- Who is there ---

  /// A replica without history at `replica`, which is a free index or the next.
  void add(replica_index replica);
  void remove(replica_index replica);

  // --- Events. REQUIRES: the replica is there, and `group` below `groups_max` ---

  void began(replica_index replica, std::uint32_t group, time_point now);
  void ended(replica_index replica, const attempt_result& how, time_point now);
  /// Its link broke: one failure, however many attempts were lost on it.
  void link_broke(replica_index replica, time_point now);
  /// Its link responds again after a silence. The calls that timed out meanwhile no longer count against it.
  void forget_outcomes(replica_index replica);
  /// A probe's answer.
  void probed(replica_index replica, const rpc::load_report& load, time_point now);

  // --- Looks ---

  /// What is known for a method group, as of `now`. The first look at a group allocates.
  const method_stats& look(std::uint32_t group, time_point now);
  /// An ejected replica whose time is over is to be tried by one call.
  void turn(replica_index replica, std::uint32_t group, time_point now);

  // --- Seeing ---

  std::size_t size() const { return replicas_.size(); }
  const replica_stats& of(replica_index replica) const { return replicas_[replica]; }
  /// REQUIRES: it was looked at, or a call for it began.
  const method_stats& of_method(std::uint32_t group) const { return *methods_[group]; }
  /// Nothing when there was no call for it yet.
  const method_stats* find_method(std::uint32_t group) const {
    return methods_[group] ? &*methods_[group] : nullptr;
  }
  /// The groups that there were calls for.
  std::span<const std::uint32_t> groups() const { return used_; }
  /// Over all method groups, since the start.
  std::uint64_t ejections() const;
  /// Changes with every change of anybody's ejection; by time alone, `turn` may change one at `next_turn` at
  /// the earliest. As in ejection.hpp.
  std::uint64_t changes(std::uint32_t group) const { return of_method(group).ejection().changes(); }
  time_point next_turn(std::uint32_t group, time_point now) const;
  /// Seconds since the evidence began: the unit of its times.
  double seconds_at(time_point now) const { return to_seconds(now - born_); }

 private:
  using asked_by = replica_stats::asked_by;

  method_stats& use(std::uint32_t group);
  void answered(replica_index i, method_stats& of, const attempt_result& how, time_point now);
  void take_report(replica_stats& it, const rpc::load_report& load, asked_by why, double seconds);
  void learn_trust(const replica_stats& it, const method_stats& of, const rpc::time_spent& spent,
                   double seconds);
  void take_latency(replica_index i, method_stats& of, const attempt_result& how, time_point now);
  double service_reported(replica_stats& it, const attempt_result& how, double trip, double seconds);
  void at_least(replica_stats& it, const method_stats& of, const attempt_result& how, double seconds);
  void fold_service(replica_stats& it, double sample, double seconds);

  const options* settings_;
  std::uint64_t salt_;
  time_point born_;
  std::vector<replica_stats> replicas_;
  std::vector<bool> present_;  // by replica
  std::size_t present_count_ = 0;
  std::vector<std::optional<method_stats>> methods_;  // by group
  std::vector<std::uint32_t> used_;                   // groups
  fleet_baseline baseline_;
  latency_predictability predictability_;
  bool has_reports_ = false;  // any replica has sent a load report
  std::vector<double> scratch_;
};

}  // namespace troupe::balancing
