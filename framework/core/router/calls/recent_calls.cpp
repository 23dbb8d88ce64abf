#include "router/calls/recent_calls.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <set>
#include <utility>

#include <troupe/balancing/policy.hpp>

#include "base/strings.hpp"
#include "router/calls/attempt_format.hpp"

namespace troupe::router {

namespace {

std::string format_score(double score) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.2f", score);
  return text.data();
}

/// Removes the provisional records of the streams that have ended.
std::vector<const recent_call*> without_superseded(std::vector<const recent_call*> calls) {
  std::set<std::uint64_t> ended;
  for (const auto* call : calls)
    if (!call->is_provisional && !call->resumption.empty()) ended.insert(call->id.value);
  std::erase_if(calls,
                [&](const auto* call) { return call->is_provisional && ended.contains(call->id.value); });
  return calls;
}

}  // namespace

std::string recent_call::pick_reason(std::size_t attempt) const {
  const recorded_attempt& entry = attempts[attempt];
  if (pinned) return "the call was pinned to this node";
  if (policy == rpc::owner_policy)
    return entry.candidates == 0 ? "presumed owner of the key" : "contacted to find the key's owner";
  if (entry.candidates == 1) return "the only eligible replica";
  if (entry.candidates == 0) return "picked by " + policy;
  const std::string count = std::to_string(entry.candidates);
  if (policy != to_string(balancing::policy_kind::dynamic_score)) return policy + " among " + count;
  if (entry.record.score < 0)
    return "picked in order to measure it (it has few measurements), among " + count;
  const std::string next = entry.runner_up_score > 0 ? ", next " + format_score(entry.runner_up_score) : "";
  // Replicas whose score is close to the lowest share the traffic, so the picked score may not be the lowest.
  const bool is_lowest = entry.runner_up_score <= 0 || entry.record.score <= entry.runner_up_score;
  return (is_lowest ? "lowest of " : "close to the lowest of ") + count + " scores" + next;
}

std::string recent_call::next_step(std::size_t attempt) const {
  const attempt_record* next = attempt + 1 < attempts.size() ? &attempts[attempt + 1].record : nullptr;
  return describe_next_step(attempts[attempt].record, next, idempotency);
}

std::string_view describe(hedge_reason reason) {
  return strings::enum_name(reason, {"", "the call had taken longer than the method's p95 latency",
                                     "the replica of an earlier attempt seemed to be stuck"});
}

std::string_view to_string(recent_call::reason value) {
  return strings::enum_name(value, {"failed", "multiple attempts", "error response", "resumed stream", "slow",
                                    "sampled", "tapped"});
}

recent_calls::recent_calls(std::function<void()> on_added) : on_added_(std::move(on_added)) {
  using enum recent_call::reason;
  for (const auto reason : {failed, retried, error_response, resumed, slow, sampled, tapped}) {
    const bool is_followed = on_added_ || reason == sampled || reason == tapped;
    buffers_.emplace_back(is_followed ? max_if_followed : max_per_reason);
  }
}

recent_call& recent_calls::add(recent_call::reason reason) {
  recent_call& entry = buffers_[static_cast<std::size_t>(reason)].add();
  entry.record_reason = reason;
  entry.sequence = ++last_sequence_;
  if (on_added_) on_added_();
  return entry;
}

void recent_calls::open_tap(tap filter, time_point now) {
  constexpr std::size_t max_taps = 16;
  std::erase_if(taps_, [now](const auto& entry) { return entry.second <= now; });
  if (taps_.size() < max_taps || taps_.contains(filter)) taps_[std::move(filter)] = tapped_until_ = now + 2s;
}

bool recent_calls::matches_tap(std::string_view service, std::string_view method, duration elapsed,
                               time_point now) const {
  return std::ranges::any_of(taps_, [&](const auto& entry) {
    const auto& [filter, until] = entry;
    return now < until && elapsed >= filter.min_duration &&
           (filter.service.empty() || filter.service == service) &&
           (filter.method.empty() || filter.method == method);
  });
}

std::vector<const recent_call*> recent_calls::collect(auto predicate) const {
  std::vector<const recent_call*> found;
  for (const auto& buffer : buffers_)
    buffer.for_each([&](const recent_call& entry) {
      if (predicate(entry)) found.push_back(&entry);
    });
  std::ranges::sort(found, {}, &recent_call::sequence);
  return found;
}

const recent_call* recent_calls::find(call_id call) const {
  const auto found = collect([&](const recent_call& entry) { return entry.id == call; });
  return found.empty() ? nullptr : found.back();  // An earlier record is provisional.
}

std::vector<const recent_call*> recent_calls::list(const call_filter& filter, std::size_t limit) const {
  auto found = collect([&](const recent_call& entry) {
    return (filter.service.empty() || entry.service == filter.service) &&
           (!filter.failed_only || entry.code != code::ok) && (!filter.retried_only || entry.was_retried);
  });
  found = without_superseded(std::move(found));
  std::reverse(found.begin(), found.end());
  if (found.size() > limit) found.resize(limit);
  return found;
}

std::vector<const recent_call*> recent_calls::find_by_trace(const rpc::trace_context& trace) const {
  return without_superseded(collect([&](const recent_call& entry) {
    return entry.trace.high == trace.high && entry.trace.low == trace.low;
  }));
}

std::vector<const recent_call*> recent_calls::since(std::uint64_t after_sequence, std::size_t limit) const {
  auto found = collect([&](const recent_call& entry) { return entry.sequence > after_sequence; });
  if (found.size() > limit) found.resize(limit);
  return found;
}

}  // namespace troupe::router
