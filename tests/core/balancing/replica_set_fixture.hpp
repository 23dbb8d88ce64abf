// The fixture that most load-balancing tests share.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/balancing/policy.hpp>

#include "balancing/replica_set.hpp"
#include "balancing/score.hpp"

namespace troupe::balancing::test {

/// A `replica_set` with one policy and a virtual clock. All replicas start out reachable.
class replica_set_fixture {
 public:
  explicit replica_set_fixture(std::uint32_t count, policy_kind kind = policy_kind::dynamic_score,
                               options config = {})
      : settings_(std::move(config)), replicas(settings_, 1, now), pick_policy(make_policy(kind)) {
    for (std::uint32_t i = 0; i < count; ++i) add_replica();
  }

  replica_index add_replica(std::uint32_t weight = 100, distance locality = distance::same_zone) {
    replica_info info;
    info.node = {1000 + added_count_};
    info.name = "r" + std::to_string(added_count_++);
    info.weight = weight;
    info.distance = locality;
    const replica_index i = replicas.add(info);
    replicas.set_flag(i, health_flag::unreachable, false);
    return i;
  }

  picked_replica pick(pick_args args = {}) {
    const auto picked = replicas.pick(*pick_policy, args, random, now);
    REQUIRE(picked);
    return *picked;
  }
  picked_replica begin_attempt(pick_args args = {}) {
    const picked_replica picked = pick(args);
    replicas.on_attempt_start(picked, now);
    return picked;
  }
  /// Starts an attempt that is pinned to replica `i`, regardless of the policy.
  picked_replica begin_attempt_at(replica_index i) {
    pick_args args;
    args.pinned_node = replicas.node_of(i);
    return begin_attempt(args);
  }
  void end_attempt(const picked_replica& picked, time_point started, outcome call_outcome = outcome::success,
                   const rpc::load_report* load = nullptr) {
    attempt_result attempt;
    attempt.started = started;
    attempt.is_long_poll = picked.is_long_poll;
    attempt.outcome = call_outcome;
    attempt.load = load;
    replicas.on_attempt_end(picked.replica, picked.generation, attempt, now);
  }
  /// Runs one call on replica `i`, and advances the clock by `latency`.
  void complete_call(replica_index i, duration latency, outcome call_outcome = outcome::success,
                     const rpc::load_report* load = nullptr) {
    const picked_replica picked = begin_attempt_at(i);
    const time_point started = now;
    now += latency;
    end_attempt(picked, started, call_outcome, load);
  }
  /// Completes ten identical calls on every replica, then advances the clock until their times are stale.
  void warm_up(duration latency = 1ms) {
    for (int round = 0; round < 10; ++round)
      for (replica_index i = 0; i < replicas.size(); ++i) complete_call(i, latency);
    now += 10s;
  }
  /// Picks `count` times without starting attempts, and returns how often each replica was picked.
  std::map<replica_index, int> count_picks(int count, pick_args args = {}) {
    std::map<replica_index, int> picks_per_replica;
    for (int i = 0; i < count; ++i) ++picks_per_replica[pick(args).replica];
    return picks_per_replica;
  }
  candidate explain_replica(replica_index i) const {
    for (const candidate& entry : replicas.explain(0, now))
      if (entry.node == replicas.node_of(i)) return entry;
    return {};
  }
  /// Returns the per-replica estimates (load, latency, success rate) as of the last pick.
  replica_estimates estimates(std::uint32_t group = 0) const { return replicas.estimates(group); }
  double term_value(replica_index i, score_term kind) const {
    return explain_replica(i).terms.at(static_cast<std::size_t>(kind)).value;
  }
  options& settings() { return settings_; }

  time_point now{1000s};

 private:
  options settings_;
  std::uint64_t added_count_ = 0;

 public:
  replica_set replicas;
  std::unique_ptr<policy> pick_policy;
  random_source random{42};
};

inline pick_args args_with_key(std::uint64_t key) {
  pick_args args;
  args.key = key;
  return args;
}

/// Returns the report in a response to this router's only call, from a replica that is usually idle.
inline rpc::load_report make_load_report(double in_flight, std::uint32_t workers = 1,
                                         duration service_time = 1ms) {
  return {.in_flight = in_flight,
          .caller_in_flight = 1,
          .workers = workers,
          .recent = {.service_time = service_time, .concurrency = 1}};
}

}  // namespace troupe::balancing::test
