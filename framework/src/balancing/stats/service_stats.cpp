#include "balancing/stats/service_stats.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include <troupe/base/hash.hpp>

#include "balancing/cost_model.hpp"
#include "balancing/stats/decay.hpp"

namespace troupe::balancing {

namespace {

// The median statistics over all replicas are recomputed at this interval, or less often if there are
// thousands of replicas.
constexpr double min_refresh_seconds = .01;
constexpr double refresh_seconds_per_replica = 1e-5;
constexpr double network_decay_seconds = .5;

/// Returns how many of this router's calls were queued or running at the replica when it sent `load`,
/// excluding the call whose response carried the report.
double local_calls_at_replica(const rpc::load_report& load, const replica_stats& stats) {
  const double reported_local = load.caller_in_flight;
  return std::clamp(reported_local - 1 - stats.local_suspended, 0., stats.local_active());
}

}  // namespace

service_stats::service_stats(const options& settings, std::uint64_t salt, time_point now)
    : settings_(&settings), salt_(salt), created_at_(now), methods_(max_groups) {}

// --- Replicas ---

void service_stats::add(replica_index replica) {
  if (replica == replicas_.size()) {
    replicas_.emplace_back();
    present_.push_back(false);
    scratch_.reserve(replicas_.capacity());
  }
  replicas_[replica] = {};
  present_[replica] = true;
  ++present_count_;
  for (const std::uint32_t group : used_groups_) {
    methods_[group]->reset(replica, true);
    methods_[group]->invalidate();
  }
  fleet_.invalidate();
}

void service_stats::remove(replica_index replica) {
  fleet_.on_attempt_end(replicas_[replica].local_in_flight);
  replicas_[replica] = {};
  present_[replica] = false;
  --present_count_;
  for (const std::uint32_t group : used_groups_) methods_[group]->reset(replica, false);
  fleet_.invalidate();
}

method_stats& service_stats::get_or_create_group(std::uint32_t group) {
  std::optional<method_stats>& method = methods_[group];
  if (method) return *method;
  method.emplace(*settings_, mix(salt_ + group));
  // Start with the highest index, so that the tables are resized only once.
  for (auto i = static_cast<replica_index>(replicas_.size()); i-- > 0;) method->reset(i, present_[i]);
  used_groups_.push_back(group);
  return *method;
}

// --- Events ---

void service_stats::on_attempt_start(replica_index replica, std::uint32_t group, time_point now) {
  replicas_[replica].on_attempt_start(seconds_at(now));
  fleet_.on_attempt_start();
  get_or_create_group(group).outliers().on_attempt_start(replica, now);
}

void service_stats::on_attempt_end(replica_index replica, const attempt_result& attempt, time_point now) {
  replica_stats& stats = replicas_[replica];
  const double now_seconds = seconds_at(now);
  method_stats& method = get_or_create_group(attempt.group);
  stats.on_attempt_end();
  fleet_.on_attempt_end();
  if (attempt.load != nullptr) {
    update_predictability(stats, method, attempt.load->spent, now_seconds);
    const auto source = attempt.outcome == outcome::redirected ? report_source::redirect
                        : attempt.outcome == outcome::overloaded || attempt.outcome == outcome::rate_limited
                            ? report_source::probe
                            : report_source::request;
    apply_load_report(stats, *attempt.load, source, now_seconds);
  }
  switch (attempt.outcome) {
    case outcome::success:
    case outcome::error:
      return on_response(replica, method, attempt, now);
    case outcome::failure:
      record_latency_lower_bound(stats, method, attempt, now_seconds);
      method.record_outcome(replica, outcome_counts::outcome_kind::failure, now_seconds);
      method.outliers().on_failure(replica, attempt.started, now);
      return;
    case outcome::overloaded:
      // Reduce the replica's assumed capacity, unless its load report shows no overload. A replica that was
      // too busy only for this particular request may be idle a moment later.
      if (attempt.load == nullptr || attempt.load->has(rpc::load_flag::overloaded))
        stats.cut_capacity(now_seconds);
      break;
    case outcome::rate_limited:
      return method.outliers().repeat_trial(replica, attempt.started);
    case outcome::cancelled:
      record_latency_lower_bound(stats, method, attempt, now_seconds);
      break;
    case outcome::expired:
    case outcome::redirected:
    case outcome::lost:
      break;
  }
  method.outliers().on_inconclusive(replica, attempt.started, now);
}

void service_stats::on_response(replica_index i, method_stats& method, const attempt_result& attempt,
                                time_point now) {
  replica_stats& stats = replicas_[i];
  const double now_seconds = seconds_at(now);
  const bool is_error = attempt.outcome == outcome::error;
  // If this replica returns more application errors than the others, such an error is usually fast and
  // reveals nothing about how fast the replica does real work. Use the error's latency only as a lower bound.
  if (is_error && method.counts(i).excess_errors(method.baseline(), *settings_) > 0)
    record_latency_lower_bound(stats, method, attempt, now_seconds);
  else
    record_latency(i, method, attempt, now);
  method.record_outcome(
      i, is_error ? outcome_counts::outcome_kind::error : outcome_counts::outcome_kind::success, now_seconds);
  if (stats.is_unmeasured()) stats.slow_start_at = now_seconds;
  stats.last_response_at = now_seconds;
  if (method.record_response(i, {is_error, attempt.key, seconds_at(attempt.started), now_seconds}))
    return method.outliers().on_error_streak(i, attempt.started, now);
  if (!method.outliers().on_success(i, attempt.started, now)) return;
  stats.slow_start_at = now_seconds;
  stats.samples = 0;
  method.clear_outcomes(i, now_seconds);
}

void service_stats::on_connection_lost(replica_index replica, time_point now) {
  const double now_seconds = seconds_at(now);
  for (const std::uint32_t group : used_groups_)
    methods_[group]->record_outcome(replica, outcome_counts::outcome_kind::failure, now_seconds);
  replicas_[replica].reported_at = -1;
}

void service_stats::clear_outcomes(replica_index replica) {
  for (const std::uint32_t group : used_groups_) methods_[group]->clear_outcomes(replica, 0);
}

void service_stats::on_probe_response(replica_index replica, const rpc::load_report& load, time_point now) {
  apply_load_report(replicas_[replica], load, report_source::probe, seconds_at(now));
}

// --- Processing responses ---

// Records how well the replica's previously reported service time predicted the execution time of the request
// that has just finished. Testing the prediction against the replica's next reported mean would say little,
// because successive means cover mostly the same requests.
void service_stats::update_predictability(const replica_stats& stats, const method_stats& method,
                                          const rpc::time_spent& spent, double now_seconds) {
  const double fleet_median = fleet_.median_service_time();
  if (stats.service_time <= 0 || fleet_median <= 0 || spent.executing <= 0s || !method.is_measured()) return;
  const double predicted_diff =
      (stats.service_time / fleet_median - 1) * service_time_decay(stats, fleet_.decay_time(), now_seconds);
  predictability_.record(1 + predicted_diff,
                         to_seconds(spent.executing) / method.baseline().group_service_time);
}

void service_stats::apply_load_report(replica_stats& stats, const rpc::load_report& load,
                                      report_source source, double now_seconds) {
  if (!stats.apply_load_report(load, source, now_seconds)) return;
  // On the service's first load report, assume that all replicas have this replica's worker count and
  // concurrency limit. Otherwise the others would keep the default of one worker, and this replica would seem
  // to have most of the capacity.
  if (!std::exchange(has_reports_, true))
    for (replica_stats& other : replicas_) other.workers = stats.workers, other.limit = stats.limit;
  if (source == report_source::request && load.caller_in_flight > 0 && stats.local_active() > 0)
    fleet_.record_arrivals(local_calls_at_replica(load, stats), stats.local_active());
  if (load.service_time <= 0s) return;
  stats.service_time = to_seconds(load.service_time);
  stats.service_time_at = stats.reported_at - to_seconds(load.service_time_age);
}

void service_stats::record_latency(replica_index i, method_stats& method, const attempt_result& attempt,
                                   time_point now) {
  replica_stats& stats = replicas_[i];
  const double now_seconds = seconds_at(now);
  const double suspend_time = attempt.load != nullptr ? to_seconds(attempt.load->spent.suspended) : 0;
  const double round_trip = std::max(0., to_seconds(now - attempt.started) - suspend_time);
  double service_time = round_trip / attempt.depth;
  ++stats.samples;
  const bool is_error = attempt.outcome == outcome::error;
  if (!is_error) method.record_suspend_time(i, suspend_time, now_seconds);
  if (attempt.load != nullptr && attempt.load->service_time > 0s) {
    service_time = split_round_trip(stats, attempt, round_trip, now_seconds);
  } else {
    add_service_time_sample(stats, service_time, now_seconds);
  }
  // Exclude queue time. Otherwise one slow request would make all those queued after it count as slow.
  const double queued = attempt.load != nullptr ? to_seconds(attempt.load->spent.queued) : 0;
  const bool is_slow =
      method.is_slow(round_trip - queued, queued > 0 ? 1 : attempt.depth, fleet_.network_latency());
  method.record_timing({now - attempt.started, service_time, stats.service_time, suspend_time, is_error}, now,
                       now_seconds);
  method.outliers().on_latency(i, is_slow ? outlier_detector::speed::slow : outlier_detector::speed::normal,
                               now);
}

// Splits a round trip into queue time, service time and network latency, using the response's load report.
// Updates the network latency estimates and returns the service time, in seconds. If the report has no timing
// for this particular request, the replica's mean values are used.
double service_stats::split_round_trip(replica_stats& stats, const attempt_result& attempt, double round_trip,
                                       double now_seconds) {
  const rpc::time_spent& spent = attempt.load->spent;
  const bool has_timing = spent.total() > 0s;
  // The network latency is the round trip minus the queue time and the service time. If the load report is
  // not fresh, subtract the report's mean times instead of this request's own. If the replica has slowed down
  // since the report, the extra time counts as network latency until a fresh report arrives.
  const bool is_exact = has_timing && attempt.load->age == 0s;
  const double wait = to_seconds(is_exact ? spent.queued : attempt.load->queue_delay);
  const double unexplained =
      round_trip - wait - to_seconds(is_exact ? spent.executing : attempt.load->service_time);
  const double elapsed = stats.is_unmeasured() ? 1e9 : now_seconds - stats.last_response_at;
  const double sample_weight = std::max(1 - decay_after(elapsed, network_decay_seconds), 1. / stats.samples);
  stats.network_latency =
      expected_network_latency(stats, fleet_.network_latency(), now_seconds, fleet_.decay_time()) *
          (1 - sample_weight) +
      unexplained * sample_weight;
  fleet_.record_network_latency(unexplained, now_seconds);
  if (has_timing) return to_seconds(spent.executing);
  return std::clamp(round_trip - wait - std::max(stats.network_latency, 0.), .1 * round_trip, round_trip);
}

// The elapsed time of a cancelled or failed attempt is a lower bound on its latency, so it can only raise the
// service time estimate. It is ignored if the replica has sent a load report since the attempt started,
// because the report is more informative.
void service_stats::record_latency_lower_bound(replica_stats& stats, const method_stats& method,
                                               const attempt_result& attempt, double now_seconds) {
  if (!method.is_measured() || stats.quiet_since > seconds_at(attempt.started)) return;
  const pick_baseline& baseline = method.baseline();
  const double network_latency = std::max(
      expected_network_latency(stats, fleet_.network_latency(), now_seconds, fleet_.decay_time()), 0.);
  const double sample =
      (now_seconds - seconds_at(attempt.started) - network_latency - baseline.median_suspend_time) /
      (attempt.depth - 1 + baseline.group_weight);
  if (sample > expected_service_time(stats, baseline, baseline.refreshed_at))
    add_service_time_sample(stats, sample, now_seconds);
}

void service_stats::add_service_time_sample(replica_stats& stats, double sample, double now_seconds) {
  const double fleet_median = fleet_.median_service_time() > 0 ? fleet_.median_service_time() : sample;
  stats.add_service_time_sample(sample, fleet_median, to_seconds(settings_->latency_decay), now_seconds);
}

// --- Picking ---

const method_stats& service_stats::prepare_pick(std::uint32_t group, time_point now) {
  method_stats& method = get_or_create_group(group);
  const double now_seconds = seconds_at(now);
  const double stale_after =
      std::max(min_refresh_seconds, refresh_seconds_per_replica * static_cast<double>(size()));
  if (method.is_refresh_due(now_seconds, stale_after)) {
    fleet_.refresh(replicas_, to_seconds(settings_->latency_decay), now_seconds, scratch_);
    method.refresh(fleet_, predictability_.value(), replicas_, now_seconds, scratch_);
  }
  method.prepare_pick(now_seconds, fleet_, present_count_);
  return method;
}

void service_stats::expire_ejection(replica_index replica, std::uint32_t group, time_point now) {
  methods_[group]->outliers().expire_ejection(replica, now);
}

time_point service_stats::next_expiry(std::uint32_t group, time_point now) const {
  return for_group(group).outliers().next_expiry(now);
}

std::uint64_t service_stats::ejection_count() const {
  std::uint64_t sum = 0;
  for (const auto group : used_groups_) sum += for_group(group).outliers().ejection_count();
  return sum;
}

}  // namespace troupe::balancing
