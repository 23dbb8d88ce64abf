#include "balancing/stats/service_stats.hpp"

#include <algorithm>

#include <troupe/ids.hpp>

namespace troupe::balancing {

service_stats::service_stats(const options& settings, std::uint64_t salt, time_point now)
    : settings_(&settings),
      salt_(salt),
      created_at_(now),
      methods_(max_groups),
      fleet_(settings),
      metrics_(settings, salt) {}

// --- Replicas ---

void service_stats::add(replica_index replica) {
  if (replica == replicas_.size()) {
    replicas_.emplace_back();
    present_.push_back(false);
    scratch_.reserve(replicas_.capacity());
  }
  replicas_[replica] = {};
  metrics_.reset(replica);
  present_[replica] = true;
  ++present_count_;
  for (const std::uint32_t group : used_groups_) methods_[group]->reset(replica, true);
  invalidate_medians();
}

void service_stats::invalidate_medians() {
  fleet_.invalidate();
  for (const std::uint32_t group : used_groups_) methods_[group]->invalidate();
}

void service_stats::remove(replica_index replica) {
  fleet_.on_attempt_end(replicas_[replica].local_load);
  replicas_[replica] = {};
  metrics_.reset(replica);
  present_[replica] = false;
  --present_count_;
  for (const std::uint32_t group : used_groups_) methods_[group]->reset(replica, false);
  fleet_.invalidate();
}

method_stats& service_stats::create_group(std::uint32_t group) {
  std::optional<method_stats>& method = methods_[group];
  method.emplace(*settings_, mix(salt_ + group));
  // Start with the highest index, so that the tables are resized only once.
  for (auto i = static_cast<replica_index>(replicas_.size()); i-- > 0;) method->reset(i, present_[i]);
  used_groups_.push_back(group);
  return *method;
}

// --- Events ---

void service_stats::on_attempt_start(const picked_replica& picked, time_point now) {
  replica_stats& stats = replicas_[picked.replica];
  if (!stats.was_tried) stats.slow_start_at = seconds_at(now);
  stats.was_tried = true;
  ++stats.local_in_flight;
  if (!picked.is_long_poll) {
    if (stats.silent_since < 0 || stats.local_load == 0) stats.silent_since = seconds_at(now);
    stats.local_load += picked.work;
    fleet_.on_attempt_start(picked.work);
  }
  get_or_create_group(picked.group).outliers().on_attempt_start(picked.replica, now);
}

void service_stats::on_attempt_end(replica_index replica, const attempt_result& attempt, time_point now) {
  replica_stats& stats = replicas_[replica];
  const double now_seconds = seconds_at(now);
  method_stats& method = get_or_create_group(attempt.group);
  if (!attempt.is_stream_load || attempt.outcome != outcome::opened) release_load(stats, attempt);
  if (attempt.outcome == outcome::opened && !attempt.is_stream_load)
    method.streams().on_open(replica, now_seconds);
  if (attempt.load != nullptr) on_load_report(replica, *attempt.load, now);
  switch (attempt.outcome) {
    case outcome::success:
    case outcome::error:
    case outcome::opened:
      record_latency(replica, method, attempt, now);
      stats.has_responded = true;
      // A stream may never end, so a replica passes its trial by opening one.
      if (attempt.outcome == outcome::opened && !method.outliers().has_trial_in_flight(replica)) return;
      return record_outcome(replica, attempt, now);
    case outcome::failure:
      record_silence(stats, attempt, now);
      if (attempt.load == nullptr && method.outliers().excuse_timeout(replica, attempt.started, now)) break;
      return record_outcome(replica, attempt, now);
    case outcome::overloaded:
      // Reduce the replica's assumed capacity, unless its load report shows no overload. A replica that was
      // too busy only for this particular request may be idle a moment later.
      if (attempt.load == nullptr || attempt.load->has(rpc::load_flag::overloaded))
        stats.cut_capacity(now_seconds);
      break;
    case outcome::rate_limited:
      return method.outliers().repeat_trial(replica, attempt.started);
    case outcome::cancelled:
      record_silence(stats, attempt, now);
      break;
    case outcome::expired:
    case outcome::redirected:
    case outcome::lost:
      break;
  }
  method.outliers().on_inconclusive(replica, attempt.started, now);
}

void service_stats::on_stream_end(replica_index replica, const attempt_result& attempt, time_point now) {
  const stream_stats::ended_stream stream{.opened_at = seconds_at(attempt.opened),
                                          .seconds = to_seconds(now - attempt.started),
                                          .items = attempt.is_long_poll ? std::nullopt : attempt.stream_items,
                                          .is_counted = !attempt.is_stream_load,
                                          .has_failed = attempt.outcome != outcome::success,
                                          .was_completed = attempt.load != nullptr};
  get_or_create_group(attempt.group).streams().on_end(replica, stream, seconds_at(now));
  if (attempt.is_stream_load) release_load(replicas_[replica], attempt);
  if (attempt.is_stream_load && attempt.load != nullptr) on_load_report(replica, *attempt.load, now);
  if (attempt.outcome != outcome::lost) record_outcome(replica, attempt, now);
}

void service_stats::release_load(replica_stats& stats, const attempt_result& attempt) {
  --stats.local_in_flight;
  if (attempt.is_long_poll) return;
  stats.local_load -= attempt.work;
  fleet_.on_attempt_end(attempt.work);
}

void service_stats::record_outcome(replica_index replica, const attempt_result& attempt, time_point now) {
  replica_stats& stats = replicas_[replica];
  method_stats& method = get_or_create_group(attempt.group);
  const double now_seconds = seconds_at(now);
  if (attempt.outcome == outcome::failure) {
    method.counts(replica).record(outcome_counts::outcome_kind::failure, now_seconds);
    return method.outliers().on_failure(replica, attempt.started, now);
  }
  const bool is_error = attempt.outcome == outcome::error;
  method.counts(replica).record(
      is_error ? outcome_counts::outcome_kind::error : outcome_counts::outcome_kind::success, now_seconds);
  if (method.record_response(replica, {is_error, attempt.key, seconds_at(attempt.started), now_seconds}))
    return method.outliers().on_error_streak(replica, attempt.started, now);
  if (!method.outliers().on_success(replica, attempt.started, now)) return;
  stats.slow_start_at = now_seconds;
  stats.network_samples = 0;
  method.clear_outcomes(replica, now_seconds);
}

void service_stats::on_connection_lost(replica_index replica, time_point now) {
  const double now_seconds = seconds_at(now);
  for (const std::uint32_t group : used_groups_)
    methods_[group]->counts(replica).record(outcome_counts::outcome_kind::failure, now_seconds);
  replicas_[replica].reported_at = -1;
}

void service_stats::clear_outcomes(replica_index replica) {
  for (const std::uint32_t group : used_groups_) methods_[group]->clear_outcomes(replica, 0);
}

void service_stats::on_load_report(replica_index replica, const rpc::load_report& load, time_point now) {
  replica_stats& stats = replicas_[replica];
  const double previous = stats.times.per_request;
  stats.apply_load_report(load, seconds_at(now));
  fleet_.on_load_report(seconds_at(now));
  metrics_.on_report(replica, load.metrics, seconds_at(now));
  // If all work has just become slower, old medians would favor the replicas that have not responded yet.
  if (previous > 0 && stats.times.per_request > 2 * previous) invalidate_medians();
}

// --- Processing responses ---

void service_stats::record_latency(replica_index i, method_stats& method, const attempt_result& attempt,
                                   time_point now) {
  replica_stats& stats = replicas_[i];
  const duration round_trip = now - attempt.started;
  const rpc::time_spent spent = attempt.load != nullptr ? attempt.load->spent : rpc::time_spent{};
  const double at_replica = spent.total() > 0s ? to_seconds(spent.total()) : stats.latency;
  stats.record_network_latency(std::max(to_seconds(round_trip) - at_replica, 0.), seconds_at(now),
                               fleet_.values().min_lifetime);
  const bool is_error = attempt.outcome == outcome::error;
  method.record_timing({round_trip, to_seconds(spent.in_handler()), stats.times.service, is_error}, now,
                       seconds_at(now));
  if (is_error || attempt.is_long_poll) return;
  if (stats.latency > 0 && spent.total() > 0s)
    fleet_.record_relative_latency(at_replica / attempt.work / stats.latency);
  // Exclude queue time. Otherwise one slow request would make all those queued after it count as slow.
  const bool is_slow = method.is_slow(to_seconds(round_trip - spent.queued) / std::max(attempt.work, 1.f));
  method.outliers().on_latency(i, is_slow, now);
}

// If the replica has sent nothing since a cancelled or failed attempt started, the elapsed time is a lower
// bound on the latency. It can only raise the estimate.
void service_stats::record_silence(replica_stats& stats, const attempt_result& attempt,
                                   time_point now) const {
  if (attempt.is_long_poll || stats.silent_since < 0 || stats.silent_since > seconds_at(attempt.started))
    return;
  const double unexplained = to_seconds(now - attempt.started) - stats.latency;
  if (unexplained > stats.times.network)
    stats.record_network_latency(unexplained, seconds_at(now), fleet_.values().min_lifetime);
}

// --- Picking ---

bool service_stats::invalidate_after_burst() {
  constexpr std::size_t calls_per_replica = 4;
  if (present_count_ < 2 || !fleet_.has_load_jumped(calls_per_replica * present_count_)) return false;
  fleet_.invalidate_loads();
  for (const std::uint32_t group : used_groups_) methods_[group]->invalidate_loads();
  return true;
}

const method_stats& service_stats::prepare_pick(std::uint32_t group, time_point now) {
  method_stats& method = get_or_create_group(group);
  const double now_seconds = seconds_at(now);
  // The medians are recomputed less often if there are thousands of replicas.
  constexpr double min_refresh_seconds = .01, refresh_seconds_per_replica = 1e-5;
  const double stale_after =
      std::max(min_refresh_seconds, refresh_seconds_per_replica * static_cast<double>(size()));
  const bool is_due = method.is_refresh_due(now_seconds, stale_after);
  if (is_due) {
    method.refresh_percentiles(now_seconds);
    metrics_.refresh(now_seconds);
  }
  if (is_due || method.has_stale_loads()) {
    fleet_.refresh(replicas_, now_seconds, scratch_);
    method.refresh(fleet_, replicas_, now_seconds, scratch_);
  }
  method.prepare_pick(now_seconds, fleet_, present_count_);
  return method;
}

bool service_stats::has_fresh_report(replica_index replica, time_point now) const {
  // An idle replica among idle replicas most likely stays idle. If it does not, it redirects the next call.
  constexpr double idle_fresh_seconds = 1;
  const replica_stats& stats = replicas_[replica];
  const pick_baseline& fleet = fleet_.values();
  const bool is_idle = stats.other_load == 0 && fleet.median_other_load == 0;
  return stats.reported_at >= 0 && seconds_at(now) - stats.reported_at <
                                       std::max(fleet.report_fresh_time, is_idle ? idle_fresh_seconds : 0);
}

}  // namespace troupe::balancing
