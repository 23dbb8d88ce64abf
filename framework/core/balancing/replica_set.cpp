#include "balancing/replica_set.hpp"

#include <algorithm>
#include <utility>

#include <troupe/balancing/policy.hpp>

#include "balancing/cost_model.hpp"
#include "balancing/redirect_threshold.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

replica_set::replica_set(const options& settings, std::uint64_t salt, time_point now)
    : settings_(&settings), stats_(settings, salt, now), probing_(settings) {}

// --- Replicas ---

replica_index replica_set::add(replica_info attributes) {
  const replica_index i = table_.add(std::move(attributes));
  stats_.add(i);
  stats_.set_distance(i, table_.distance_to(i));
  probing_.reset(i);
  shares_.reset(i);
  narrowed_.reserve(table_.size());
  caches_.clear();
  return i;
}

void replica_set::update_info(replica_index replica, replica_info attributes) {
  table_.update_info(replica, std::move(attributes));
  stats_.set_distance(replica, table_.distance_to(replica));
  caches_.clear();
}

void replica_set::remove(replica_index replica) {
  table_.remove(replica);
  stats_.remove(replica);
  probing_.reset(replica);
  shares_.reset(replica);
  caches_.clear();
}

void replica_set::set_flag(replica_index replica, health_flag flag, bool value) {
  if (!table_.set_flag(replica, flag, value)) return;
  if (!value && (flag == health_flag::unresponsive || flag == health_flag::draining))
    stats_.clear_outcomes(replica);
  if (!value && flag == health_flag::draining) stats_.on_join(replica);
  if (flag == health_flag::no_load_probes) probing_.reset(replica);
  if (flag != health_flag::outside_aperture && flag != health_flag::no_load_probes) invalidate_candidates();
}

void replica_set::on_options_changed() {
  stats_.invalidate_medians();
  caches_.clear();
}

void replica_set::invalidate_score(replica_index replica) {
  for (score_cache& cache : caches_) cache.invalidate(replica);
}

void replica_set::invalidate_candidates() {
  for (score_cache& cache : caches_) cache.invalidate_all();
}

// --- Attempt events ---

void replica_set::on_attempt_start(const picked_replica& picked, time_point now) {
  using enum service_stats::side_effect;
  shares_.record_pick(picked.replica, stats_.seconds_at(now));
  const auto effect = stats_.on_attempt_start(picked, now);
  if (effect == all_speeds) return invalidate_candidates();
  if (effect == replica_speed) return invalidate_score(picked.replica);
  for (score_cache& cache : caches_) cache.invalidate(picked.replica, score_cache::change::load);
}

void replica_set::on_attempt_end(replica_index replica, std::uint32_t generation,
                                 const attempt_result& attempt, time_point now) {
  if (table_.generation_of(replica) != generation) return;
  invalidate_score(replica);
  if (attempt.load != nullptr && attempt.load->has(rpc::load_flag::draining))
    set_flag(replica, health_flag::draining, true);
  if (attempt.outcome == outcome::redirected) probing_.on_redirect();
  stats_.on_attempt_end(replica, attempt, now);
}

void replica_set::on_stream_end(replica_index replica, const attempt_result& attempt, time_point now) {
  stats_.on_stream_end(replica, attempt, now);
  invalidate_score(replica);
}

void replica_set::on_connection_lost(replica_index replica, time_point now) {
  stats_.on_connection_lost(replica, now);
  invalidate_score(replica);
}

// --- Load probes ---

std::optional<replica_index> replica_set::next_probe_target(random_source& random, time_point now) {
  if (caches_.empty()) return std::nullopt;
  const auto target = probing_.pick_target(caches_[last_cache_].eligible(), random);
  if (!target || has_flag(*target, health_flag::unreachable) ||
      has_flag(*target, health_flag::no_load_probes) ||
      stats_.has_fresh_report(*target, caches_[last_cache_].group(), now))
    return std::nullopt;
  return probing_.try_start_probe(*target, now) ? target : std::nullopt;
}

void replica_set::on_probe_response(replica_index replica, std::uint32_t generation,
                                    const rpc::load_report& load, time_point now) {
  if (table_.generation_of(replica) != generation || !probing_.finish_probe(replica)) return;
  if (load.has(rpc::load_flag::draining)) set_flag(replica, health_flag::draining, true);
  stats_.on_probe_response(replica, load, now);
  invalidate_score(replica);
}

// --- Picking ---

const score_cache& replica_set::refresh_cache(const pick_args& args, time_point now) {
  const std::uint32_t group = args.group;
  if (stats_.invalidate_after_burst(group)) invalidate_candidates();
  const replica_estimates view(*settings_, table_, stats_, stats_.prepare_pick(group, now));
  auto found = caches_.begin();
  while (found != caches_.end() && !found->matches(args)) ++found;
  last_cache_ = static_cast<std::size_t>(found - caches_.begin());
  score_cache& cache = found != caches_.end() ? *found : caches_.emplace_back(args);
  if (cache.is_valid(view.baseline().now_seconds, stats_.outliers(group).version(), now)) {
    cache.refresh(view);
  } else {
    expire_ejections(group, now);
    cache.rebuild(view, {stats_.outliers(group).version(), stats_.outliers(group).next_expiry(now)});
  }
  return cache;
}

// Ends the ejections whose time is over. Unreachable and unresponsive replicas are skipped and stay ejected.
// When such a replica recovers, the score cache is rebuilt, and this function runs again.
void replica_set::expire_ejections(std::uint32_t group, time_point now) {
  if (stats_.outliers(group).next_expiry(time_point::min()) > now) return;
  for (replica_index i = 0; i < table_.size(); ++i)
    if (!has_flag(i, health_flag::unreachable) && !has_flag(i, health_flag::unresponsive))
      stats_.outliers(group).expire_ejection(i, now);
}

candidates replica_set::candidates_for(const pick_args& args, time_point now) {
  const score_cache& cache = refresh_cache(args, now);
  const replica_estimates view = estimates(args.group);
  if (args.tried.empty() && !args.pinned_node) return {view, cache, scores_};
  filter_eligible(view, args, narrowed_);
  return {view, cache, narrowed_, scores_};
}

std::optional<picked_replica> replica_set::pick(policy& pick_policy, const pick_args& args,
                                                random_source& random, time_point now) {
  const candidates replicas = candidates_for(args, now);
  if (replicas.empty()) return std::nullopt;
  if (!args.pinned_node && pick_policy.uses_load_reports()) probing_.on_pick();
  const pick_result choice =
      replicas.size() > 1 ? pick_policy.pick(replicas, args, random) : pick_result{replicas[0]};
  return picked_replica{
      .replica = choice.replica,
      .generation = table_.generation_of(choice.replica),
      .group = args.group,
      .is_long_poll = args.is_long_poll,
      .work = args.work,
      .score = replicas.score(choice.replica),
      .candidates = replicas.size(),
      .runner_up_score = choice.runner_up_score,
      .redirect_threshold = args.is_long_poll ? 0 : redirect_threshold_for(replicas, choice)};
}

// Returns the load at which the picked replica should send the request back unexecuted, because the
// second-best replica would then be the better choice. Returns 0 if it never should. That includes picks by
// affinity key, for which policies report no second-best score, because affinity is worth more than a shorter
// queue.
std::uint32_t replica_set::redirect_threshold_for(const candidates& replicas,
                                                  const pick_result& picked) const {
  const bool has_runner_up = picked.runner_up_score > 0 && picked.runner_up_score < excluded_score;
  const score_cache& cache = caches_[last_cache_];
  if (!has_runner_up || !probing_.can_redirect() || !cache.contains(picked.replica)) return 0;
  const replica_stats& stats = stats_.for_replica(picked.replica);
  if (!stats.has_responded) return 0;
  const forecast& expected = cache.forecast_of(picked.replica);
  const redirect_inputs inputs{
      .expected_load = stats.local_loads[replicas.baseline().waits_long] +
                       expected_other_load(stats, replicas.baseline()) + 1,
      .workers = static_cast<double>(stats.workers),
      .times = expected.speed.times,
      .cost = expected.cost,
      .costs = replicas.costs(),
      .score = cache.score(picked.replica),
      .runner_up_score = picked.runner_up_score,
  };
  return compute_redirect_threshold(inputs, *settings_);
}

// --- Accessors ---

bool replica_set::is_keeping_up(replica_index replica, std::uint32_t group, duration window,
                                time_point now) const {
  const double window_seconds = to_seconds(window);
  const double report_age = stats_.seconds_at(now) - stats_.for_replica(replica).reported_at;
  return stats_.for_replica(replica).reported_at >= 0 && report_age <= window_seconds &&
         estimates(group).latency(replica) <= window_seconds;
}

duration replica_set::queue_time(replica_index replica, std::uint32_t group) const {
  const replica_stats& stats = stats_.for_replica(replica);
  const pick_baseline& baseline = stats_.for_group(group).baseline();
  return from_seconds(expected_load(stats, baseline) * baseline.median_times.per_request);
}

std::vector<double> replica_set::pick_probabilities(policy& pick_policy, const pick_args& args,
                                                    random_source& random, time_point now, int samples) {
  std::vector<double> probabilities(table_.size());
  const candidates replicas = candidates_for(args, now);
  if (replicas.empty()) return probabilities;
  for (int i = 0; i < samples; ++i)
    ++probabilities[replicas.size() > 1 ? pick_policy.pick(replicas, args, random).replica : replicas[0]];
  for (double& probability : probabilities) probability /= samples;
  return probabilities;
}

std::string_view replica_set::ejection_reason(replica_index replica, time_point now) const {
  if (has_flag(replica, health_flag::unresponsive)) return "no response to keepalive pings";
  for (const auto group : stats_.groups()) {
    const auto& detector = stats_.for_group(group).outliers();
    if (detector.state_of(replica) == health::ejected && now < detector.ejected_until(replica))
      return detector.ejection_reason(replica);
  }
  return {};
}

}  // namespace troupe::balancing
