// The replicas of one service, as one router has them: it learns from every call's begin and end, and picks
// who takes the next one.
//
// It wires four things of one subject each: who is there (replica_table.hpp), what is known of them
// (service_stats.hpp), who may be picked at what score (score_cache.hpp, one for each method group), and what
// may be asked beside calls (probing.hpp, redirect_threshold.hpp). On top stands a policy, which is shown the
// candidates (candidates.hpp) and says which it prefers.
//
// Cost: an event touches one replica's record, whose score is computed anew by the next pick; what changes
// with time alone follows in rotation, and what needs all of them (medians) every 10 ms.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/options.hpp>
#include <troupe/balancing/pick_args.hpp>
#include <troupe/balancing/replica.hpp>
#include <troupe/balancing/replica_estimates.hpp>
#include <troupe/balancing/score.hpp>
#include <troupe/base/random.hpp>

#include "balancing/attempt_result.hpp"
#include "balancing/probing.hpp"
#include "balancing/replica_table.hpp"
#include "balancing/score_cache.hpp"
#include "balancing/stats/service_stats.hpp"
#include "balancing/stats/traffic_share.hpp"

namespace troupe::balancing {

class candidates;
class policy;
struct pick_result;

class replica_set {
 public:
  static constexpr std::uint32_t groups_max = service_stats::groups_max;

  /// `settings` must outlive the set. `salt` spreads the ends of time outs over routers.
  replica_set(const options& settings, std::uint64_t salt, time_point now);

  // --- Who is there ----------------------------------------------------------------------------------

  /// A replica without history, unreachable until told otherwise. May allocate, and so may the first pick
  /// after it; nothing else here does after the first use of a method group.
  replica_index add(replica_info facts);
  void describe(replica_index replica, replica_info facts);
  void remove(replica_index replica);
  void set(replica_index replica, health_flag what, bool holds);
  bool is(replica_index replica, health_flag what) const { return table_.is(replica, what); }
  /// After a change of the settings that were handed over: every score is computed anew.
  void settings_changed() { candidates_changed(); }

  // --- Evidence --------------------------------------------------------------------------------------

  /// Any method number, folded: methods beyond `groups_max` share the last group.
  static std::uint32_t group_of(std::uint32_t method) {
    return method < groups_max ? method : groups_max - 1;
  }
  /// An attempt begins at what `pick` chose.
  void began(const picked_replica& what, time_point now);
  /// It ended. Ignored when the replica has been removed since.
  void ended(replica_index replica, std::uint32_t life, const attempt_result& how, time_point now);
  /// Its link broke: one failure, however many attempts were lost on it.
  void link_broke(replica_index replica, time_point now);

  // --- Probes: asking for a load report without sending a request --------------------------------------

  /// Whom to ask now, among those whom the last pick might have chosen; nothing most of the time. Each pick
  /// earns `options::probes_per_call` of a probe.
  std::optional<replica_index> probe_due(random_source& random, time_point now);
  /// Its answer. Ignored when it was not asked.
  void probed(replica_index replica, std::uint32_t life, const rpc::load_report& load, time_point now);

  // --- Choosing --------------------------------------------------------------------------------------

  /// Who should take a request now: among the reachable, those not ejected, not tried, not draining first.
  /// Nothing when no replica is reachable (or none but tried ones, with reuse_policy::no). Does not count it:
  /// see `began`.
  std::optional<picked_replica> pick(policy& by, const pick_args& what, random_source& random,
                                     time_point now);
  /// The terms of a score as they were when `what` was picked, if nothing has happened since. REQUIRES:
  /// `pick` gave it.
  term_values terms_of(const picked_replica& what) const { return at(what.group).terms(what.replica); }

  // --- Seeing ----------------------------------------------------------------------------------------

  /// How many indices there are, free ones included.
  std::size_t size() const { return table_.size(); }
  const replica_info& facts(replica_index replica) const { return table_.facts(replica); }
  node_id node_of(replica_index replica) const { return facts(replica).node; }
  std::uint32_t life_of(replica_index replica) const { return table_.life_of(replica); }
  std::uint32_t own_in_flight(replica_index replica) const { return stats_.of(replica).own; }
  /// The replicas in the order of their hashes, which is the same in every router; n < how many there are.
  replica_index nth_by_hash(std::uint32_t n) const { return table_.nth_by_hash(n); }
  /// Whose key it is, whether it can be reached or not. Nothing when there are no replicas.
  std::optional<replica_index> home_of(std::uint64_t key) const { return table_.owners_of(key).next(); }

  /// What is expected of each replica, as of the group's last pick. REQUIRES: there was one.
  replica_estimates at(std::uint32_t group) const {
    return {*settings_, table_, stats_, stats_.of_method(group)};
  }
  /// Quantile figures of the group's round trips, over the last ten seconds or so; 0 when unknown.
  duration median_round_trip(std::uint32_t group) const;
  duration p95_round_trip(std::uint32_t group) const;
  duration p99_round_trip(std::uint32_t group) const;
  /// Whether the replica has told of itself within `lately`, and is expected to answer sooner than that, as
  /// of the group's last pick.
  bool keeps_up(replica_index replica, std::uint32_t group, duration lately, time_point now) const;
  /// How long a request would wait at `replica` if that worked at the median speed; 0 if a worker is free.
  /// REQUIRES: the group has been picked for.
  duration queue_time(replica_index replica, std::uint32_t group) const;
  /// Share of the replicas that have more than one request waiting per worker, in [0, 1].
  double hot(std::uint32_t group) const;
  /// Since the start, over all method groups.
  std::uint64_t ejections() const { return stats_.ejections(); }
  /// Depends on the affinity key only for keyed requests, so it is explained without one.
  std::vector<candidate> explain(std::uint32_t group, time_point now) const;
  /// How likely each replica is to get the next request of that kind, in [0, 1] by index: from so many picks,
  /// of which nothing comes.
  std::vector<double> chances(policy& by, const pick_args& what, random_source& random, time_point now,
                              int tries = 200);

 private:
  void touch(replica_index replica);
  void candidates_changed();
  /// Brings what is known and listed for the group up to `now`.
  replica_estimates look(std::uint32_t group, time_point now);
  void turn_ejected(std::uint32_t group, time_point now);
  /// Empty where nobody can take it.
  candidates candidates_for(const pick_args& what, time_point now);
  picked_replica choose(policy& by, const candidates& among, const pick_args& what, random_source& random);
  std::uint32_t bounce_at(const candidates& among, const pick_result& picked) const;

  const options* settings_;
  replica_table table_;
  service_stats stats_;
  probing probing_;
  traffic_share shares_;
  std::vector<score_cache> lists_;  // by group
  std::uint32_t looked_ = 0;        // the group of the last pick
  std::vector<replica_index> narrowed_;
  std::vector<float> scores_;  // of these, during a draw
};

}  // namespace troupe::balancing
