#include "tracker.hpp"

#include <algorithm>
#include <utility>

namespace troupe::load {

tracker::tracker(plan load_plan, time_point start_time)
    : plan_(std::move(load_plan)), start_time_(start_time) {
  schedule_next();
}

void tracker::schedule_next() {
  is_stopped_ = measured_calls_ == plan_.max_calls;
  if (!plan_.scheduled_time) return;
  next_due_ = start_time_ + plan_.scheduled_time(started_calls_);
  const auto scheduled_span = std::min(next_due_ - warm_up_end_, plan_.max_duration);
  is_stopped_ |= scheduled_span == plan_.max_duration;
  results_.elapsed = std::max(results_.elapsed, scheduled_span);
}

std::optional<ticket> tracker::start_call(time_point now) {
  const ticket call{started_calls_, plan_.scheduled_time ? next_due_ : now};
  if (call.due - warm_up_end_ >= plan_.max_duration) stop();
  if (now < next_due()) return std::nullopt;
  ++started_calls_;
  ++in_flight_;
  if (call.due >= warm_up_end_) ++measured_calls_;
  results_.has_reached_max_in_flight |= plan_.scheduled_time && in_flight_ == plan_.max_in_flight;
  if (plan_.keep_history) history_.push_back({call.due});
  schedule_next();
  return call;
}

void tracker::record_send(ticket call, time_point now) {
  if (call.due >= warm_up_end_) results_.schedule_lag.add(now - call.due);
}

void tracker::complete_call(ticket call, time_point now, const outcome& call_outcome) {
  if (is_finished()) return;  // The call was abandoned.
  --in_flight_;
  if (plan_.keep_history) history_[call.number] = {call.due, now - call.due, call_outcome.status};
  if (call.due < warm_up_end_) return;
  add_to_results(call_outcome, now - call.due);
  results_.elapsed = std::max(results_.elapsed, now - warm_up_end_);
}

void tracker::add_to_results(const outcome& call_outcome, duration latency) {
  const auto status = call_outcome.status;
  if (status != code::ok && !results_.all.errors_by_code.contains(status))
    results_.first_errors.push_back({status, call_outcome.explain()});
  results_.all.add(status, latency);
  if (call_outcome.replica) results_.by_replica[*call_outcome.replica].add(status, latency);
}

void tracker::abandon_calls() {
  stop();
  results_.abandoned_calls += std::exchange(in_flight_, 0);
  const outcome abandoned{code::cancelled, [] { return "the call was still in flight when the test ended"; }};
  while (results_.all.calls < measured_calls_) add_to_results(abandoned, 0ns);
  for (auto& entry : history_)
    if (!entry.status) entry.status = abandoned.status;
}

summary tracker::summarize(time_point from, time_point to) const {
  histogram latencies;
  std::uint64_t failed = 0;
  for (auto entry = std::ranges::lower_bound(history_, from, {}, &history_entry::due);
       entry != history_.end() && entry->due < to; ++entry) {
    if (entry->status == code::ok)
      latencies.add(entry->latency);
    else if (entry->status)
      ++failed;
  }
  return {.calls = latencies.count() + failed,
          .failed = failed,
          .p50 = latencies.quantile(.5),
          .p99 = latencies.quantile(.99),
          .p999 = latencies.quantile(.999),
          .max_latency = latencies.quantile(1)};
}

}  // namespace troupe::load
