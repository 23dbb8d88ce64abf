#include <algorithm>
#include <array>
#include <cstdio>

#include <troupe/balancing/policy.hpp>
#include <troupe/router/core/recent_calls.hpp>

#include "router/core/attempt_format.hpp"

namespace troupe::router {

namespace {

std::string two_digits(double score) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.2f", score);
  return text.data();
}

}  // namespace

std::string recent_call::pick_reason(std::size_t attempt) const {
  const recorded_attempt& tried = attempt_storage[attempt];
  if (pinned) return "the call was pinned to it";
  if (policy == rpc::owner_policy)
    return tried.candidates == 0 ? "taken for the key's owner" : "asked who the owner is";
  if (tried.candidates == 1) return "nobody else could take it";
  if (tried.candidates == 0) return "by " + policy;
  const std::string many = std::to_string(tried.candidates);
  if (policy != to_string(balancing::policy_kind::dynamic_score)) return policy + " among " + many;
  if (tried.record.score < 0) return "on trial, as little is known of it, among " + many;
  const std::string next = tried.runner_up_score > 0 ? ", next " + two_digits(tried.runner_up_score) : "";
  // Scores next to the lowest share its calls.
  const bool lowest = tried.runner_up_score <= 0 || tried.record.score <= tried.runner_up_score;
  return (lowest ? "lowest of " : "next to the lowest of ") + many + " scores" + next;
}

std::string recent_call::next_step(std::size_t attempt) const {
  const attempt_record* next = attempt + 1 < attempt_count ? &attempt_storage[attempt + 1].record : nullptr;
  return sequel_text(attempt_storage[attempt].record, next, idempotency);
}

std::string_view to_string(recent_call::reason value) {
  switch (value) {
    case recent_call::reason::failed:
      return "failed";
    case recent_call::reason::retried:
      return "multiple attempts";
    case recent_call::reason::error_response:
      return "error response";
    case recent_call::reason::resumed:
      return "resumed stream";
    case recent_call::reason::slow:
      return "slow";
    case recent_call::reason::sampled:
      return "sampled";
    case recent_call::reason::tapped:
      return "tapped";
  }
  return "?";
}

recent_call& recent_calls::add(recent_call::reason why) {
  recent_call& place = kept_[static_cast<std::size_t>(why)].add();
  place.record_reason = why;
  place.sequence = ++added_;
  return place;
}

void recent_calls::open_tap(tap wanted, time_point now) {
  constexpr std::size_t taps_max = 16;
  std::erase_if(taps_, [now](const auto& each) { return each.second <= now; });
  if (taps_.size() < taps_max || taps_.contains(wanted)) taps_[std::move(wanted)] = tapped_until_ = now + 2s;
}

bool recent_calls::matches_tap(std::string_view service, std::string_view method, duration took,
                               time_point now) const {
  return std::any_of(taps_.begin(), taps_.end(), [&](const auto& each) {
    const auto& [wanted, until] = each;
    return now < until && took >= wanted.min_duration &&
           (wanted.service.empty() || wanted.service == service) &&
           (wanted.method.empty() || wanted.method == method);
  });
}

template <class Which>
std::vector<const recent_call*> recent_calls::collect(Which which) const {
  std::vector<const recent_call*> found;
  for (const circle& kept : kept_)
    kept.for_each([&](const recent_call& each) {
      if (which(each)) found.push_back(&each);
    });
  std::sort(found.begin(), found.end(),
            [](const auto* a, const auto* b) { return a->sequence < b->sequence; });
  return found;
}

const recent_call* recent_calls::find(call_id call) const {
  const auto found = collect([&](const recent_call& each) { return each.id == call; });
  return found.empty() ? nullptr : found.front();
}

std::vector<const recent_call*> recent_calls::list(std::string_view service, std::size_t most) const {
  auto found = collect([&](const recent_call& each) { return service.empty() || each.service == service; });
  std::reverse(found.begin(), found.end());
  if (found.size() > most) found.resize(most);
  return found;
}

std::vector<const recent_call*> recent_calls::find_by_trace(const rpc::trace_context& which) const {
  return collect(
      [&](const recent_call& each) { return each.trace.high == which.high && each.trace.low == which.low; });
}

std::vector<const recent_call*> recent_calls::since(std::uint64_t order, std::size_t most) const {
  auto found = collect([&](const recent_call& each) { return each.sequence > order; });
  if (found.size() > most) found.resize(most);
  return found;
}

}  // namespace troupe::router
