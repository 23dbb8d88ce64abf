#include "recorder.hpp"

#include <algorithm>

namespace troupe::load {

namespace {

constexpr std::size_t max_failure_messages = 5;

duration quantile(std::vector<duration>& sorted, double q) {
  if (sorted.empty()) return {};
  const auto index = static_cast<std::size_t>(q * static_cast<double>(sorted.size()));
  return sorted[std::min(index, sorted.size() - 1)];
}

}  // namespace

void recorder::add(const outcome& call_outcome, const std::string& error_message) {
  const std::lock_guard lock(mutex_);
  outcomes_.push_back(call_outcome);
  if (call_outcome.code == code::ok) return;
  ++failed_;
  if (failures_.size() < max_failure_messages) failures_.push_back(error_message);
}

summary recorder::summarize(time_point from, time_point to) const {
  summary result;
  std::vector<duration> latencies;
  {
    const std::lock_guard lock(mutex_);
    // Outcomes are stored roughly in the order of their scheduled times, so scan from the newest and stop at
    // the first one that was scheduled more than 5 s before `from`.
    for (auto entry = outcomes_.rbegin(); entry != outcomes_.rend(); ++entry) {
      if (entry->due < from - std::chrono::seconds(5)) break;
      if (entry->due < from || entry->due >= to) continue;
      ++result.calls;
      if (entry->code == code::ok)
        latencies.push_back(entry->latency);
      else
        ++result.failed;
    }
  }
  std::sort(latencies.begin(), latencies.end());
  result.p50 = quantile(latencies, .5);
  result.p99 = quantile(latencies, .99);
  result.p999 = quantile(latencies, .999);
  result.max_latency = latencies.empty() ? duration{} : latencies.back();
  if (to > from) result.per_second = static_cast<double>(result.calls) / to_seconds(to - from);
  return result;
}

std::uint64_t recorder::completed() const {
  const std::lock_guard lock(mutex_);
  return outcomes_.size();
}

std::uint64_t recorder::failed() const {
  const std::lock_guard lock(mutex_);
  return failed_;
}

std::vector<std::string> recorder::failures() const {
  const std::lock_guard lock(mutex_);
  return failures_;
}

}  // namespace troupe::load
