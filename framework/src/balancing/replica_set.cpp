#include "balancing/replica_set.hpp"

#include <algorithm>
#include <utility>

#include <troupe/balancing/candidates.hpp>
#include <troupe/balancing/policy.hpp>

#include "balancing/explain.hpp"
#include "balancing/redirect_threshold.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

replica_set::replica_set(const options& settings, std::uint64_t salt, time_point now)
    : settings_(&settings), stats_(settings, salt, now), probing_(settings), lists_(groups_max) {}

// --- Who is there --------------------------------------------------------------------------------------

replica_index replica_set::add(replica_info facts) {
  const replica_index i = table_.add(std::move(facts));
  stats_.add(i);
  probing_.reset(i);
  shares_.reset(i);
  narrowed_.reserve(table_.size());
  candidates_changed();
  return i;
}

void replica_set::describe(replica_index replica, replica_info facts) {
  table_.describe(replica, std::move(facts));
  touch(replica);
}

void replica_set::remove(replica_index replica) {
  table_.remove(replica);
  stats_.remove(replica);
  probing_.reset(replica);
  shares_.reset(replica);
  candidates_changed();
}

void replica_set::set(replica_index replica, health_flag what, bool holds) {
  if (!table_.set(replica, what, holds)) return;
  if (what == health_flag::unresponsive && !holds) stats_.forget_outcomes(replica);
  if (what == health_flag::no_load_probes) probing_.reset(replica);
  if (what != health_flag::outside_aperture && what != health_flag::no_load_probes) candidates_changed();
}

void replica_set::touch(replica_index replica) {
  for (const std::uint32_t group : stats_.groups()) lists_[group].touch(replica);
}

void replica_set::candidates_changed() {
  for (const std::uint32_t group : stats_.groups()) lists_[group].forget();
}

// --- Evidence ------------------------------------------------------------------------------------------

void replica_set::began(const picked_replica& what, time_point now) {
  stats_.began(what.replica, what.group, now);
  shares_.picked(what.replica, stats_.seconds_at(now));
  touch(what.replica);
}

void replica_set::ended(replica_index replica, std::uint32_t life, const attempt_result& how,
                        time_point now) {
  if (table_.life_of(replica) != life) return;
  touch(replica);
  if (how.load != nullptr && how.load->has(rpc::load_flag::draining))
    set(replica, health_flag::draining, true);
  if (how.outcome == outcome::bounced) probing_.pay_bounce();
  stats_.ended(replica, how, now);
}

void replica_set::link_broke(replica_index replica, time_point now) {
  stats_.link_broke(replica, now);
  touch(replica);
}

// --- Probes --------------------------------------------------------------------------------------------

std::optional<replica_index> replica_set::probe_due(random_source& random, time_point now) {
  const auto drawn = probing_.draw(lists_[looked_].all(), random);
  if (!drawn || is(*drawn, health_flag::unreachable) || is(*drawn, health_flag::no_load_probes))
    return std::nullopt;
  return probing_.send(*drawn, now) ? drawn : std::nullopt;
}

void replica_set::probed(replica_index replica, std::uint32_t life, const rpc::load_report& load,
                         time_point now) {
  if (table_.life_of(replica) != life || !probing_.answered(replica)) return;
  if (load.has(rpc::load_flag::draining)) set(replica, health_flag::draining, true);
  stats_.probed(replica, load, now);
  touch(replica);
}

// --- Choosing ------------------------------------------------------------------------------------------

replica_estimates replica_set::look(std::uint32_t group, time_point now) {
  const replica_estimates seen(*settings_, table_, stats_, stats_.look(group, now));
  score_cache& list = lists_[group];
  looked_ = group;
  if (list.holds(seen.baseline().seconds, stats_.changes(group), now)) {
    list.refresh(seen);
  } else {
    turn_ejected(group, now);
    list.make(seen, {stats_.changes(group), stats_.next_turn(group, now)});
  }
  return seen;
}

// Who cannot be reached stays as it is: the list is made anew, and it has its turn, when it can.
void replica_set::turn_ejected(std::uint32_t group, time_point now) {
  if (stats_.next_turn(group, time_point::min()) > now) return;
  for (replica_index i = 0; i < table_.size(); ++i)
    if (!is(i, health_flag::unreachable) && !is(i, health_flag::unresponsive)) stats_.turn(i, group, now);
}

candidates replica_set::candidates_for(const pick_args& what, time_point now) {
  const replica_estimates seen = look(what.group, now);
  const score_cache& list = lists_[what.group];
  const bool anyone = what.tried.empty() && what.subset.empty() && !what.pinned_node;
  if (anyone) return {seen, list, scores_};
  narrow(seen, what, narrowed_);
  return {seen, list, narrowed_, scores_};
}

std::optional<picked_replica> replica_set::pick(policy& by, const pick_args& what, random_source& random,
                                                time_point now) {
  const candidates among = candidates_for(what, now);
  if (among.empty()) return std::nullopt;
  return choose(by, among, what, random);
}

picked_replica replica_set::choose(policy& by, const candidates& among, const pick_args& what,
                                   random_source& random) {
  probing_.earn();
  const pick_result wanted = among.size() > 1 ? by.pick(among, what, random) : pick_result{among[0]};
  picked_replica it;
  it.replica = wanted.replica;
  it.generation = table_.life_of(wanted.replica);
  it.group = what.group;
  it.score = among.score(wanted.replica);
  it.depth = among.depth(wanted.replica);
  it.candidates = among.size();
  it.runner_up_score = wanted.runner_up_score;
  it.redirect_threshold = bounce_at(among, wanted);
  const bool before = std::find(what.tried.begin(), what.tried.end(), wanted.replica) != what.tried.end();
  it.history = before ? picked_replica::attempt_history::tried : picked_replica::attempt_history::untried;
  return it;
}

// Only where another one was compared: a key is worth more than a wait, so where an owner was chosen nobody
// was.
std::uint32_t replica_set::bounce_at(const candidates& among, const pick_result& picked) const {
  const bool compared = picked.runner_up_score > 0 && picked.runner_up_score < min_score_index::out;
  if (!compared || !probing_.may_bounce() || among.is_unmeasured(picked.replica)) return 0;
  const replica_stats& it = stats_.of(picked.replica);
  const pick_baseline& now = among.baseline();
  const bounce_inputs inputs{
      .expected = expected_own(it, now) + expected_others(it, now) + 1,
      .workers = static_cast<double>(it.workers),
      .service = expected_service(it, now, now.seconds),
      .path = expected_path(it, now.path, now.seconds, now.memory),
      .cost = among.cost(picked.replica),
      .costs = among.costs(),
      .score = among.cached_score(picked.replica),
      .runner_up = picked.runner_up_score,
  };
  return bounce_threshold(inputs, *settings_);
}

// --- Seeing --------------------------------------------------------------------------------------------

duration replica_set::median_round_trip(std::uint32_t group) const {
  const method_stats* of = stats_.find_method(group);
  return of != nullptr ? of->p50() : duration{0};
}

duration replica_set::p95_round_trip(std::uint32_t group) const {
  const method_stats* of = stats_.find_method(group);
  return of != nullptr ? of->p95() : duration{0};
}

duration replica_set::p99_round_trip(std::uint32_t group) const {
  const method_stats* of = stats_.find_method(group);
  return of != nullptr ? of->p99() : duration{0};
}

bool replica_set::keeps_up(replica_index replica, std::uint32_t group, duration lately,
                           time_point now) const {
  const double within = to_seconds(lately);
  const double quiet = stats_.seconds_at(now) - stats_.of(replica).reported;
  return stats_.of(replica).reported >= 0 && quiet <= within && at(group).latency(replica) <= within;
}

duration replica_set::queue_time(replica_index replica, std::uint32_t group) const {
  const replica_estimates expected = at(group);
  return from_seconds((expected.depth(replica) - 1) * expected.baseline().service);
}

double replica_set::hot(std::uint32_t group) const {
  const method_stats* of = stats_.find_method(group);
  return of != nullptr ? of->at().hot : 0;
}

std::vector<double> replica_set::chances(policy& by, const pick_args& what, random_source& random,
                                         time_point now, int tries) {
  std::vector<double> all(table_.size());
  const candidates among = candidates_for(what, now);
  if (among.empty()) return all;
  for (int i = 0; i < tries; ++i) ++all[among.size() > 1 ? by.pick(among, what, random).replica : among[0]];
  for (double& each : all) each /= tries;
  return all;
}

std::vector<candidate> replica_set::explain(std::uint32_t group, time_point now) const {
  return balancing::explain(*settings_, table_, stats_, shares_, group, now);
}

}  // namespace troupe::balancing
