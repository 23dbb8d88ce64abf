#include "balancing/stats/service_stats.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include <troupe/base/hash.hpp>

#include "balancing/cost_model.hpp"

namespace troupe::balancing {

namespace {

constexpr double refresh_every = .01;         // s; medians of all are this old at most,
constexpr double refresh_per_replica = 1e-5;  // s; or older where there are thousands
constexpr double path_fading = .5;            // s

/// Of our calls at work, those that were at the replica when it told, the answered one left out.
double ours_there(const rpc::load_report& load, const replica_stats& of) {
  const double there = load.yours;
  return std::clamp(there - 1 - of.own_suspended, 0., of.own_at_work());
}

}  // namespace

service_stats::service_stats(const options& settings, std::uint64_t salt, time_point now)
    : settings_(&settings), salt_(salt), born_(now), methods_(groups_max) {}

// --- Who is there --------------------------------------------------------------------------------------

void service_stats::add(replica_index replica) {
  if (replica == replicas_.size()) {
    replicas_.emplace_back();
    present_.push_back(false);
    scratch_.reserve(replicas_.capacity());
  }
  replicas_[replica] = {};
  present_[replica] = true;
  ++present_count_;
  for (const std::uint32_t group : used_) {
    methods_[group]->reset(replica, true);
    methods_[group]->forget();
  }
  baseline_.forget();
}

void service_stats::remove(replica_index replica) {
  baseline_.ended(replicas_[replica].own);
  replicas_[replica] = {};
  present_[replica] = false;
  --present_count_;
  for (const std::uint32_t group : used_) methods_[group]->reset(replica, false);
  baseline_.forget();
}

method_stats& service_stats::use(std::uint32_t group) {
  std::optional<method_stats>& it = methods_[group];
  if (it) return *it;
  it.emplace(*settings_, mix(salt_ + group));
  // The last one first, so that nothing grows more than once.
  for (auto i = static_cast<replica_index>(replicas_.size()); i-- > 0;) it->reset(i, present_[i]);
  used_.push_back(group);
  return *it;
}

// --- Events --------------------------------------------------------------------------------------------

void service_stats::began(replica_index replica, std::uint32_t group, time_point now) {
  replicas_[replica].began(seconds_at(now));
  baseline_.began();
  use(group).ejection().began(replica, now);
}

void service_stats::ended(replica_index replica, const attempt_result& how, time_point now) {
  replica_stats& it = replicas_[replica];
  const double seconds = seconds_at(now);
  method_stats& method = use(how.group);
  it.ended();
  baseline_.ended();
  if (how.load != nullptr) {
    learn_trust(it, method, how.load->spent, seconds);
    const auto why = how.outcome == outcome::bounced      ? asked_by::bounce
                     : how.outcome == outcome::overloaded ? asked_by::probe
                                                          : asked_by::request;
    take_report(it, *how.load, why, seconds);
  }
  switch (how.outcome) {
    case outcome::success:
    case outcome::error:
      return answered(replica, method, how, now);
    case outcome::failure:
      at_least(it, method, how, seconds);
      method.count(replica, outcome_counts::end::failure, seconds);
      method.ejection().failed(replica, how.started, now);
      return;
    case outcome::overloaded:
      // Where it says that it is full. One that is too busy for this request may be idle in a moment.
      if (how.load == nullptr || how.load->has(rpc::load_flag::overloaded)) it.cut_capacity(seconds);
      break;
    case outcome::withdrawn:
      at_least(it, method, how, seconds);
      break;
    case outcome::expired:
    case outcome::bounced:
    case outcome::lost:
      break;
  }
  method.ejection().abandoned(replica, how.started, now);
}

void service_stats::answered(replica_index i, method_stats& of, const attempt_result& how, time_point now) {
  replica_stats& it = replicas_[i];
  const double seconds = seconds_at(now);
  const bool with_error = how.outcome == outcome::error;
  // An error that its peers do not have comes quickly, and says nothing of how quick it is at the real thing.
  if (with_error && of.counts(i).excess_errors(of.at(), *settings_) > 0)
    at_least(it, of, how, seconds);
  else
    take_latency(i, of, how, now);
  of.count(i, with_error ? outcome_counts::end::error : outcome_counts::end::success, seconds);
  if (it.is_unseen()) it.warm_since = seconds;
  it.last_answer = seconds;
  if (of.record_response(i, {with_error, how.key, seconds_at(how.started), seconds}))
    return of.ejection().returned_only_errors(i, how.started, now);
  if (!of.ejection().succeeded(i, how.started, now)) return;
  it.warm_since = seconds;
  it.samples = 0;
  of.forget_outcomes(i, seconds);
}

void service_stats::link_broke(replica_index replica, time_point now) {
  const double seconds = seconds_at(now);
  for (const std::uint32_t group : used_)
    methods_[group]->count(replica, outcome_counts::end::failure, seconds);
  replicas_[replica].reported = -1;
}

void service_stats::forget_outcomes(replica_index replica) {
  for (const std::uint32_t group : used_) methods_[group]->forget_outcomes(replica, 0);
}

void service_stats::probed(replica_index replica, const rpc::load_report& load, time_point now) {
  take_report(replicas_[replica], load, asked_by::probe, seconds_at(now));
}

// --- What an answer tells ------------------------------------------------------------------------------

// Not by the next mean that the replica tells, which holds most of the requests that this one did: by one
// more request.
void service_stats::learn_trust(const replica_stats& it, const method_stats& of, const rpc::time_spent& spent,
                                double seconds) {
  const double usually = baseline_.service();
  if (it.service <= 0 || usually <= 0 || spent.worked <= 0s || !of.is_measured()) return;
  const double held = (it.service / usually - 1) * service_kept(it, baseline_.memory(), seconds);
  predictability_.learn(1 + held, to_seconds(spent.worked) / of.at().base);
}

void service_stats::take_report(replica_stats& it, const rpc::load_report& load, asked_by why,
                                double seconds) {
  if (!it.take_load(load, why, seconds)) return;
  // A new router assumes that all replicas are as large as the first one that reports. Otherwise that one
  // would seem to have most of the capacity.
  if (!std::exchange(has_reports_, true))
    for (replica_stats& other : replicas_) other.workers = it.workers, other.limit = it.limit;
  if (why == asked_by::request && load.yours > 0 && it.own_at_work() > 0)
    baseline_.learn_there(ours_there(load, it), it.own_at_work());
  if (load.service_time <= 0s) return;
  it.service = to_seconds(load.service_time);
  it.service_at = it.reported - to_seconds(load.service_age);
}

void service_stats::take_latency(replica_index i, method_stats& of, const attempt_result& how,
                                 time_point now) {
  replica_stats& it = replicas_[i];
  const double seconds = seconds_at(now);
  const double awaited = how.load != nullptr ? to_seconds(how.load->spent.awaited) : 0;
  const double trip = std::max(0., to_seconds(now - how.started) - awaited);
  double served = trip / how.depth;
  ++it.samples;
  const bool is_error = how.outcome == outcome::error;
  if (!is_error) of.learn_awaited(i, awaited, seconds);
  if (how.load != nullptr && how.load->service_time > 0s) {
    served = service_reported(it, how, trip, seconds);
  } else {
    fold_service(it, served, seconds);
  }
  // Time in the queue is left out: otherwise one slow request would make all those behind it count as slow.
  const double queued = how.load != nullptr ? to_seconds(how.load->spent.waited) : 0;
  const bool slow = of.is_slow(trip - queued, queued > 0 ? 1 : how.depth, baseline_.path());
  of.learn({now - how.started, served, it.service, awaited, is_error}, now, seconds);
  of.ejection().paced(i, slow ? ejection::pace::dragging : ejection::pace::usual, now);
}

// What the report leaves unexplained of the round trip is its path's. Where it does not tell of this very
// request, the means stand in for it, and what the path leaves is the request's.
double service_stats::service_reported(replica_stats& it, const attempt_result& how, double trip,
                                       double seconds) {
  const rpc::time_spent& spent = how.load->spent;
  const bool told = spent.total() > 0s;
  // Where the report is late, a request that took longer than it says is news, and the path has it meanwhile.
  const bool exact = told && how.load->age == 0s;
  const double wait = to_seconds(exact ? spent.waited : how.load->queue_delay);
  const double left = trip - wait - to_seconds(exact ? spent.worked : how.load->service_time);
  const double since = it.is_unseen() ? 1e9 : seconds - it.last_answer;
  const double fresh = std::max(1 - std::exp(-since / path_fading), 1. / it.samples);
  it.path = expected_path(it, baseline_.path(), seconds, baseline_.memory()) * (1 - fresh) + left * fresh;
  baseline_.learn_path(left, seconds);
  if (told) return to_seconds(spent.worked);
  return std::clamp(trip - wait - std::max(it.path, 0.), .1 * trip, trip);
}

// A call that nobody waited for has told how long it takes at least, and a failure that it took so long; but
// what the replica has told of itself since it began says more.
void service_stats::at_least(replica_stats& it, const method_stats& of, const attempt_result& how,
                             double seconds) {
  if (!of.is_measured() || it.quiet_since > seconds_at(how.started)) return;
  const pick_baseline& at = of.at();
  const double path = std::max(expected_path(it, baseline_.path(), seconds, baseline_.memory()), 0.);
  const double sample = (seconds - seconds_at(how.started) - path - at.awaited) / (how.depth - 1 + at.weight);
  if (sample > expected_service(it, at, at.refreshed)) fold_service(it, sample, seconds);
}

void service_stats::fold_service(replica_stats& it, double sample, double seconds) {
  const double usually = baseline_.service() > 0 ? baseline_.service() : sample;
  it.fold_service(sample, usually, to_seconds(settings_->latency_decay), seconds);
}

// --- Looks ---------------------------------------------------------------------------------------------

const method_stats& service_stats::look(std::uint32_t group, time_point now) {
  method_stats& it = use(group);
  const double seconds = seconds_at(now);
  const double stale_after = std::max(refresh_every, refresh_per_replica * static_cast<double>(size()));
  if (it.is_due(seconds, stale_after)) {
    baseline_.refresh(replicas_, to_seconds(settings_->latency_decay), seconds, scratch_);
    it.refresh(baseline_, predictability_.value(), replicas_, seconds, scratch_);
  }
  it.look(seconds, baseline_, present_count_);
  return it;
}

void service_stats::turn(replica_index replica, std::uint32_t group, time_point now) {
  methods_[group]->ejection().turn(replica, now);
}

time_point service_stats::next_turn(std::uint32_t group, time_point now) const {
  return of_method(group).ejection().next_turn(now);
}

std::uint64_t service_stats::ejections() const {
  std::uint64_t sum = 0;
  for (const auto group : used_) sum += of_method(group).ejection().ejections();
  return sum;
}

}  // namespace troupe::balancing
