#include "balancing/stats/service_stats.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include <troupe/ids.hpp>

#include "balancing/cost_model.hpp"

namespace troupe::balancing {

service_stats::service_stats(const options& settings, std::uint64_t salt, time_point now)
    : settings_(&settings),
      salt_(salt),
      created_at_(now),
      methods_(max_groups),
      metrics_(settings, salt),
      retests_(salt) {}

// --- Replicas ---

void service_stats::add(replica_index replica) {
  if (replica == size()) {
    present_.push_back(false);
    replicas_.emplace_back();
    scratch_.reserve(replicas_.capacity());
  }
  metrics_.reset(replica);
  present_[replica] = true;
  ++present_count_;
  for (const std::uint32_t group : used_groups_) methods_[group]->reset(replica, true);
  on_join(replica);
  invalidate_medians();
}

void service_stats::on_join(replica_index replica) {
  replicas_[replica].has_joined = is_running_;
  for (const std::uint32_t group : used_groups_) methods_[group]->times(replica).has_left_slow_start = false;
}

void service_stats::invalidate_medians() {
  for (const std::uint32_t group : used_groups_) methods_[group]->invalidate();
}

void service_stats::remove(replica_index replica) {
  for (std::size_t kind = 0; kind < local_loads_.size(); ++kind)
    local_loads_[kind] -= replicas_[replica].local_loads[kind];
  replicas_[replica] = {};
  metrics_.reset(replica);
  present_[replica] = false;
  --present_count_;
  for (const std::uint32_t group : used_groups_) methods_[group]->reset(replica, false);
}

method_stats& service_stats::create_group(std::uint32_t group) {
  std::optional<method_stats>& method = methods_[group];
  method.emplace(*settings_, mix(salt_ + group), group == max_groups - 1);
  // Start with the highest index, so that the tables are resized only once.
  for (auto i = static_cast<replica_index>(size()); i-- > 0;) method->reset(i, present_[i]);
  used_groups_.push_back(group);
  return *method;
}

// --- Events ---

service_stats::side_effect service_stats::on_attempt_start(const picked_replica& picked, time_point now) {
  const double now_seconds = seconds_at(now);
  method_stats& method = get_or_create_group(picked.group);
  method.outliers().on_attempt_start(picked.replica, now);
  replica_stats& stats = replicas_[picked.replica];
  stats.was_tried = true;
  ++stats.local_in_flight;
  if (picked.is_long_poll) return side_effect::none;
  if (stats.silent_since < 0 || stats.local_loads.back() == 0) stats.silent_since = now_seconds;
  add_local_load(picked.replica, method, picked.work);

  if (std::exchange(stats.has_joined, false))
    stats.slow_start_end = now_seconds + to_seconds(settings_->slow_start_window);
  method_times& times = method.times(picked.replica);
  const bool is_retest = is_due_for_retest(stats, times, method.baseline());
  times.was_owed_call = is_owed_call(stats, times, method.baseline());
  times.last_call = method.count_call();
  times.last_call_at = now_seconds;
  if (is_retest) {
    retests_.on_retest(picked.replica, now);
    return side_effect::all_speeds;
  }
  retests_.on_call();
  return times.was_owed_call ? side_effect::replica_speed : side_effect::none;
}

void service_stats::on_attempt_end(replica_index replica, const attempt_result& attempt, time_point now) {
  replica_stats& stats = replicas_[replica];
  const double now_seconds = seconds_at(now);
  method_stats& method = get_or_create_group(attempt.group);
  if (attempt.load != nullptr) on_load_report(replica, method, *attempt.load, now_seconds);
  if (!attempt.is_stream_load || attempt.outcome != outcome::opened) release_load(replica, method, attempt);
  if (attempt.outcome == outcome::opened && !attempt.is_stream_load)
    method.streams().on_open(replica, now_seconds);
  switch (attempt.outcome) {
    case outcome::success:
    case outcome::error:
    case outcome::opened:
      record_latency(replica, method, attempt, now);
      stats.has_responded = is_running_ = true;
      if (retests_.is_retest(replica, attempt.started) && now - attempt.started <= method.round_trip().p95)
        retests_.refund();
      // A stream may never end, so a replica passes its trial by opening one.
      if (attempt.outcome == outcome::opened && !method.outliers().has_trial_in_flight(replica)) return;
      return record_outcome(replica, method, attempt, now);
    case outcome::failure:
      record_silence(replica, method, attempt, now);
      if (attempt.load == nullptr && method.outliers().excuse_timeout(replica, attempt.started, now)) break;
      return record_outcome(replica, method, attempt, now);
    case outcome::overloaded:
      // Reduce the replica's assumed capacity, unless its load report shows no overload. A replica that was
      // too busy only for this particular request may be idle a moment later.
      if (attempt.load == nullptr || attempt.load->has(rpc::load_flag::overloaded))
        stats.cut_capacity(now_seconds);
      if (attempt.load != nullptr && attempt.load->has(rpc::load_flag::shed)) stats.shed_at = now_seconds;
      break;
    case outcome::rate_limited:
      return method.outliers().repeat_trial(replica, attempt.started);
    case outcome::cancelled:
      record_silence(replica, method, attempt, now);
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
  method_stats& method = get_or_create_group(attempt.group);
  method.streams().on_end(replica, stream, seconds_at(now));
  if (attempt.is_stream_load && attempt.load != nullptr)
    on_load_report(replica, method, *attempt.load, seconds_at(now));
  if (attempt.is_stream_load) release_load(replica, method, attempt);
  if (attempt.outcome != outcome::lost) record_outcome(replica, method, attempt, now);
}

void service_stats::release_load(replica_index replica, method_stats& method, const attempt_result& attempt) {
  --replicas_[replica].local_in_flight;
  if (!attempt.is_long_poll) add_local_load(replica, method, -attempt.work);
}

void service_stats::add_local_load(replica_index replica, method_stats& method, double work) {
  method.times(replica).local_load += work;
  const std::array<double, 2> change{method.waits_long() ? 0 : work, work};
  for (std::size_t kind = 0; kind < change.size(); ++kind)
    replicas_[replica].local_loads[kind] += change[kind];
  for (std::size_t kind = 0; kind < change.size(); ++kind) local_loads_[kind] += change[kind];
}

void service_stats::record_long_wait(method_stats& method, const rpc::load_report& load, double now_seconds) {
  const bool waited_long = method.waits_long();
  if (method.record_long_wait(load.is_long_wait, now_seconds) == waited_long) return;
  for (replica_index i = 0; i < size(); ++i) {
    const double change = (waited_long ? 1 : -1) * method.times(i).local_load;
    replicas_[i].local_loads.front() += change;
    local_loads_.front() += change;
  }
  invalidate_medians();
}

void service_stats::record_outcome(replica_index replica, method_stats& method, const attempt_result& attempt,
                                   time_point now) {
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
  replicas_[replica].network_samples = 0;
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

void service_stats::on_load_report(replica_index replica, method_stats& method, const rpc::load_report& load,
                                   double now_seconds) {
  if (load.is_long_wait || method.waits_long()) record_long_wait(method, load, now_seconds);
  metrics_.on_report(replica, load.metrics, now_seconds);
  if (replicas_[replica].apply_load(load, now_seconds)) apply_times(replica, method, load, now_seconds);
}

void service_stats::on_probe_response(replica_index replica, const rpc::load_report& load, time_point now) {
  const double now_seconds = seconds_at(now);
  metrics_.on_report(replica, load.metrics, now_seconds);
  if (!replicas_[replica].apply_load(load, now_seconds)) return;
  for (const std::uint32_t group : used_groups_)
    if (methods_[group]->times(replica).number == load.method)
      apply_times(replica, *methods_[group], load, now_seconds);
}

void service_stats::apply_times(replica_index replica, method_stats& method, const rpc::load_report& load,
                                double now_seconds) {
  if (method.is_shared()) return;  // The times of different methods cannot be compared.
  method.fleet().on_load_report(now_seconds);
  method_times& times = method.times(replica);
  const double previous = times.per_request;
  times.apply(load, replicas_[replica]);
  // If all work has just become slower, old medians would favor the replicas that have not responded yet.
  if (previous > 0 && times.per_request > 2 * previous) method.invalidate();
  // The recent time may be that of one unlucky request, so without the long-run one it must be far too long.
  const pick_baseline& baseline = method.baseline();
  if (!times.is_inferred &&
      (measured_slowness(times, baseline) > 0 || times.service > 3 * baseline.slow_threshold))
    infer_slowness(replica, method, now_seconds);
}

void service_stats::infer_slowness(replica_index replica, const method_stats& source, double now_seconds) {
  const method_times& measured = source.times(replica);
  const pick_baseline& typical = source.baseline();
  const double factor = measured.service / typical.median_times.service;
  for (const std::uint32_t group : used_groups_) {
    method_times& times = methods_[group]->times(replica);
    const pick_baseline& baseline = methods_[group]->baseline();
    const bool is_fresh =
        !times.is_inferred && times.weight(replicas_[replica], now_seconds, baseline.min_lifetime) >= .5;
    // Renewing a mark would put off the retest of this method for as long as the other one is called.
    const bool is_marked = times.is_inferred && measured_slowness(times, baseline) > 0;
    if (is_fresh || is_marked || times.measured_at >= measured.measured_at ||
        std::isinf(baseline.slow_threshold))
      continue;
    times.infer(factor * baseline.median_times.service,
                measured.long_run_service / typical.slow_threshold * baseline.slow_threshold,
                baseline.median_times, measured.measured_at);
  }
}

// --- Processing responses ---

void service_stats::record_latency(replica_index i, method_stats& method, const attempt_result& attempt,
                                   time_point now) {
  replica_stats& stats = replicas_[i];
  method_times& times = method.times(i);
  fleet_baseline& fleet = method.fleet();
  const duration round_trip = now - attempt.started;
  const rpc::time_spent spent = attempt.load != nullptr ? attempt.load->spent : rpc::time_spent{};
  const bool has_spent = spent.total() > 0s;
  const double at_replica = has_spent ? to_seconds(spent.total()) : times.latency;
  stats.record_network_latency(std::max(to_seconds(round_trip) - at_replica, 0.), seconds_at(now),
                               fleet.values().min_lifetime);
  const bool is_error = attempt.outcome == outcome::error;
  method.record_round_trip(round_trip, attempt.work, is_error, now);
  times.unanswered = 0;
  if (is_error || attempt.is_long_poll) return;
  if (times.latency > 0 && has_spent)
    fleet.record_relative_latency(at_replica / attempt.work / times.latency);
  if (times.long_run_service > 0 && has_spent) {
    fleet.record_relative_service_time(to_seconds(spent.in_handler()) / attempt.work /
                                       times.long_run_service);
    times.has_left_slow_start |=
        std::max(times.service, times.long_run_service) <= fleet.values().slow_threshold;
  }
  if (times.was_owed_call) return;  // An ejection would keep the replica from warming up.
  // Exclude queue time. Otherwise one slow request would make all those queued after it count as slow.
  const bool is_slow = method.is_slow(to_seconds(round_trip - spent.queued) / std::max(attempt.work, 1.f));
  method.outliers().on_latency(i, is_slow, now);
}

// If the replica has sent nothing since a cancelled or failed attempt started, the elapsed time is a lower
// bound on the latency. It can only raise the estimate.
void service_stats::record_silence(replica_index replica, method_stats& method, const attempt_result& attempt,
                                   time_point now) {
  if (attempt.is_long_poll) return;
  const method_times& times = method.times(replica);
  if (attempt.load == nullptr) record_unanswered(replica, method, now - attempt.started, seconds_at(now));
  replica_stats& stats = replicas_[replica];
  if (stats.silent_since < 0 || stats.silent_since > seconds_at(attempt.started)) return;
  const double unexplained = to_seconds(now - attempt.started) - times.latency;
  if (unexplained > stats.network)
    stats.record_network_latency(unexplained, seconds_at(now), method.fleet().values().min_lifetime);
}

// Hedges rescue the calls at a replica whose handlers hang, so it would have neither failures nor slow
// responses.
void service_stats::record_unanswered(replica_index replica, method_stats& method, duration elapsed,
                                      double now_seconds) {
  constexpr std::uint32_t max_unanswered = 3;
  method_times& times = method.times(replica);
  if (elapsed <= method.round_trip().median || ++times.unanswered < max_unanswered) return;
  times.has_left_slow_start = true;
  const double seconds = to_seconds(elapsed);
  if (seconds > method.baseline().slow_threshold)
    times.infer(std::max(seconds, times.service), seconds, method.baseline().median_times, now_seconds);
}

// --- Picking ---

bool service_stats::invalidate_after_burst(std::uint32_t group) {
  constexpr std::size_t calls_per_replica = 4;
  method_stats& method = get_or_create_group(group);
  const double local_load = local_loads_[method.waits_long()];
  if (present_count_ < 2 || !method.fleet().has_load_jumped(local_load, calls_per_replica * present_count_))
    return false;
  method.invalidate_loads();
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
    method.refresh_times(replicas_, now_seconds, scratch_);
    metrics_.refresh(now_seconds);
  }
  const double local_load = local_loads_[method.waits_long()];
  if (is_due || method.has_stale_loads()) method.refresh(replicas_, local_load, now_seconds, scratch_);
  method.prepare_pick(now_seconds, local_load, present_count_, retests_.may_retest());
  return method;
}

bool service_stats::has_fresh_report(replica_index replica, std::uint32_t group, time_point now) const {
  // An idle replica among idle replicas most likely stays idle. If it does not, it redirects the next call.
  constexpr double idle_fresh_seconds = 1;
  const replica_stats& stats = replicas_[replica];
  const pick_baseline& fleet = for_group(group).baseline();
  const bool is_idle = stats.other_loads[fleet.waits_long] == 0 && fleet.median_other_load == 0;
  return stats.reported_at >= 0 && seconds_at(now) - stats.reported_at <
                                       std::max(fleet.report_fresh_time, is_idle ? idle_fresh_seconds : 0);
}

}  // namespace troupe::balancing
