// The client-side load balancer for one service. It learns from the start and end of every attempt, and picks
// the replica for the next one.
//
// It combines four parts:
// - replica_table.hpp holds the replicas and their health flags.
// - stats/service_stats.hpp holds their load, latency and success statistics.
// - score_cache.hpp holds the eligible replicas and their scores, for each RPC method and version.
// - probing.hpp and redirect_threshold.hpp keep the load information fresh.
//
// A `policy` makes the final choice among the eligible replicas (policy.hpp).
//
// An event, such as a response, updates one replica's record, and the next pick recomputes that replica's
// score. Scores that change only with time are recomputed in rotation. The medians over all replicas are
// recomputed every 10 ms. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/policy.hpp>
#include <troupe/random.hpp>

#include "balancing/attempt_result.hpp"
#include "balancing/cost_model.hpp"
#include "balancing/options.hpp"
#include "balancing/probing.hpp"
#include "balancing/replica.hpp"
#include "balancing/replica_table.hpp"
#include "balancing/score.hpp"
#include "balancing/score_cache.hpp"
#include "balancing/stats/service_stats.hpp"
#include "balancing/stats/traffic_share.hpp"

namespace troupe::balancing {

class replica_set {
 public:
  static constexpr std::uint32_t max_groups = service_stats::max_groups;

  /// `settings` must outlive the set. `salt` seeds the jitter of ejection times, and should differ between
  /// routers.
  replica_set(const options& settings, std::uint64_t salt, time_point now);

  // --- Replicas ---

  /// Adds a replica, which is initially flagged `unreachable`, and returns its index. These three functions
  /// discard the score caches, so the next picks allocate memory. Apart from that, the set allocates only for
  /// the first call of each method and version.
  replica_index add(replica_info attributes);
  void update_info(replica_index replica, replica_info attributes);
  void remove(replica_index replica);
  /// Makes the replica look busier, so that it gets `share` (above 0, up to 1) of its normal load.
  void set_weight(replica_index replica, float share) { stats_.set_weight(replica, share); }
  void set_flag(replica_index replica, health_flag flag, bool value);
  bool has_flag(replica_index replica, health_flag flag) const { return table_.has_flag(replica, flag); }
  /// Invalidates all scores. Call it after modifying the options that were passed to the constructor.
  void on_options_changed();

  // --- Attempt events ---

  /// Maps a method number to its method group, the unit for which statistics are kept. Each method has its
  /// own group, except that those beyond `max_groups` share the last one.
  static std::uint32_t group_of(std::uint32_t method) {
    return method < max_groups ? method : max_groups - 1;
  }
  /// Records the start of an attempt at the replica that `pick` returned.
  void on_attempt_start(const picked_replica& picked, time_point now);
  /// Records the end of an attempt. Does nothing if the replica has been removed since, which `generation`
  /// detects.
  void on_attempt_end(replica_index replica, std::uint32_t generation, const attempt_result& attempt,
                      time_point now);
  /// Records how the stream of an attempt with the outcome `opened` has ended: in success, error or failure,
  /// or `lost` if its end reveals nothing about the replica.
  /// REQUIRES: the replica is present.
  void on_stream_end(replica_index replica, const attempt_result& attempt, time_point now);
  /// Records a broken connection as one failure, regardless of how many attempts were lost with it.
  void on_connection_lost(replica_index replica, time_point now);

  // --- Load probes ---

  /// Returns the replica to ask for its current load, or `nullopt` if no such probe is due. The target is one
  /// of the replicas that were eligible in the last pick. On average, `options::probes_per_call` probes are
  /// due per pick that load reports can affect. A probe is skipped if its target has a fresh load report.
  std::optional<replica_index> next_probe_target(random_source& random, time_point now);
  /// Returns the replica's number for the method of the last pick, whose times a probe should ask for.
  std::uint16_t method_to_probe(replica_index replica) const {
    return stats_.for_group(caches_[last_cache_].group()).times(replica).number;
  }
  /// Records the response to a load probe. Does nothing if no probe to that replica is in flight.
  void on_probe_response(replica_index replica, std::uint32_t generation, const rpc::load_report& load,
                         time_point now);

  // --- Picking ---

  /// Picks a replica for an attempt, preferring replicas that are not draining, not yet tried and not
  /// ejected. Returns `nullopt` if no replica is reachable, or if all reachable ones were tried and
  /// `reuse_policy::no` is set. The attempt is not counted until `on_attempt_start` is called.
  ///
  /// Only a retry or a pinned call scans all replicas. Other candidates are cached by the addresses of
  /// `args.subset` and `args.version_fits`. REQUIRES: those lists stay unchanged until the next call of
  /// `add`, `update_info`, `remove` or `on_options_changed`.
  std::optional<picked_replica> pick(policy& pick_policy, const pick_args& args, random_source& random,
                                     time_point now);
  /// Returns the individual terms that make up the picked replica's score. They are computed from the current
  /// statistics, so they match the pick only if nothing has been recorded since. REQUIRES: `picked` was
  /// returned by `pick`.
  term_values terms_of(const picked_replica& picked) const {
    const auto view = estimates(picked.group);
    return balancing::terms_of(view.inputs(picked.replica, view.forecast_of(picked.replica)));
  }

  // --- Accessors ---

  /// Returns the size of the replica table, including entries that currently hold no replica.
  std::size_t size() const { return table_.size(); }
  const replica_info& info(replica_index replica) const { return table_.info(replica); }
  node_id node_of(replica_index replica) const { return info(replica).node; }
  std::uint32_t generation_of(replica_index replica) const { return table_.generation_of(replica); }
  std::uint32_t local_in_flight(replica_index replica) const {
    return stats_.for_replica(replica).local_in_flight;
  }
  /// Returns the `n`th replica in hash order, which is the same on every router. REQUIRES: `n` is less than
  /// the number of replicas.
  replica_index nth_by_hash(std::uint32_t n) const { return table_.nth_by_hash(n); }
  /// Returns the replica that the affinity key `key` hashes to, even if that replica is unreachable. Returns
  /// `nullopt` if there are no replicas.
  std::optional<replica_index> owner_of(std::uint64_t key) const { return table_.owner_of(key); }

  /// Returns the load and latency estimates of all replicas as of the last `pick` for the method `group`.
  /// REQUIRES: `pick` has been called for `group`.
  replica_estimates estimates(std::uint32_t group) const {
    return {*settings_, table_, stats_, stats_.for_group(group)};
  }
  round_trip_times round_trip(std::uint32_t group) const { return stats_.round_trip(group); }
  /// Returns true if the replica is still responding promptly: it has sent a load report within the last
  /// `window`, and its expected latency is at most `window`.
  bool is_keeping_up(replica_index replica, std::uint32_t group, duration window, time_point now) const;
  /// Returns true if the picked replica is in slow start for that method. REQUIRES: it is still present.
  bool is_in_slow_start(const picked_replica& picked, time_point now) const {
    return stats_.for_group(picked.group)
        .times(picked.replica)
        .is_in_slow_start(stats_.for_replica(picked.replica), stats_.seconds_at(now));
  }
  /// Returns true if the replica has shed one of this router's calls (`load_flag::shed`) at or after `since`.
  bool has_shed_since(replica_index replica, time_point since) const {
    const double shed_at = stats_.for_replica(replica).shed_at;
    return shed_at >= 0 && shed_at >= stats_.seconds_at(since);
  }
  /// Returns how long a typical replica would need for the requests that are in flight at `replica`. `group`
  /// selects the RPC method whose statistics are used. REQUIRES: `pick` has been called for `group`.
  duration queue_time(replica_index replica, std::uint32_t group) const;
  /// Returns the total number of replica ejections, summed over all methods.
  std::uint64_t ejection_count() const {
    std::uint64_t sum = 0;
    for (const auto group : stats_.groups()) sum += stats_.for_group(group).outliers().ejection_count();
    return sum;
  }
  /// Returns the reason why the replica is ejected for any method or is unresponsive, or an empty string if
  /// it is neither.
  std::string_view ejection_reason(replica_index replica, time_point now) const;
  /// Returns the score and state of every replica, best first, for a call without an affinity key.
  std::vector<candidate> explain(std::uint32_t group, time_point now) const;
  /// Estimates each replica's probability of getting the next call by running the policy `samples` times. No
  /// attempt is recorded. The result is indexed by replica.
  std::vector<double> pick_probabilities(policy& pick_policy, const pick_args& args, random_source& random,
                                         time_point now, int samples = 200);

 private:
  void invalidate_score(replica_index replica);
  void invalidate_candidates();
  /// Returns the score cache for `args`, after bringing it and the statistics of `args.group` up to date.
  const score_cache& refresh_cache(const pick_args& args, time_point now);
  void expire_ejections(std::uint32_t group, time_point now);
  /// Returns the replicas that may take the call described by `args`. The list may be empty.
  candidates candidates_for(const pick_args& args, time_point now);
  std::uint32_t redirect_threshold_for(const candidates& replicas, const pick_result& picked) const;

  const options* settings_;
  replica_table table_;
  service_stats stats_;
  probing probing_;
  traffic_share shares_;
  std::vector<score_cache> caches_;
  std::size_t last_cache_ = 0;  // index into `caches_` that the most recent pick of a replica used
  std::vector<replica_index> narrowed_;
  /// Scratch space for the scores of the replicas in `narrowed_`, the filtered candidates of one pick.
  std::vector<float> scores_;
};

}  // namespace troupe::balancing
