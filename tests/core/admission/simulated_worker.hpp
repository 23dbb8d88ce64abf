// A replica with one worker and a `request_queue`, in virtual time.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/random.hpp>

#include "admission/request_queue.hpp"

namespace troupe::admission::test {

using rpc::criticality;

// A simulated call: its parameters, followed by its results.
struct call {
  duration arrival_time{0};
  duration work = 10ms;
  duration timeout = 1s;
  duration await_time{0};
  duration work_after_await{0};
  rpc::criticality criticality = criticality::normal;
  flow_id flow = 1;
  duration chain_age{0};
  bool ignores_deadline = false;
  std::uint32_t method = 0;
  duration query{0};  // work for a database with one connection, which also runs abandoned queries

  // The remaining fields are set by `worker::run`.
  float shedding_priority = 0;
  std::optional<duration> queue_delay{};
  std::optional<rejection> rejected{};

  request_queue::start start{};
  std::optional<duration> latency{};

  bool succeeded() const { return latency && *latency < timeout; }
};

// A replica with one worker, which executes `calls` in the order that its `request_queue` chooses.
class worker {
 public:
  explicit worker(const options& config = {}) : queue_(config), max_queue_delay_(config.max_queue_delay) {}

  void add_burst(int count, const call& prototype) {
    calls.insert(calls.end(), static_cast<std::size_t>(count), prototype);
  }
  /// Adds evenly spaced calls for `length`, starting at the arrival time of `prototype`.
  void add_stream(double per_second, duration length, call prototype) {
    for (const auto end = prototype.arrival_time + length; prototype.arrival_time < end;
         prototype.arrival_time += from_seconds(1 / per_second))
      calls.push_back(prototype);
  }

  /// Runs the simulation until all calls have ended. Until `closed_loop_until`, the caller whose calls have
  /// `flow` set to 1 keeps a constant number of calls in flight: it sends a new call whenever one of its
  /// calls is rejected or has finished its `work`.
  void run(duration closed_loop_until = 0s) {
    std::stable_sort(calls.begin(), calls.end(),
                     [](const call& a, const call& b) { return a.arrival_time < b.arrival_time; });
    const auto planned_count = calls.size();
    closed_loop_until_ = closed_loop_until;
    bool has_changed = false;
    for (std::uint32_t next = 0; next < planned_count || !queue_.empty() || !suspended_.empty();) {
      // Advance the clock to the next event.
      auto wake_time = next < planned_count ? calls[next].arrival_time : duration::max();
      const auto next_start = queue_.next_start() - to_time_point(0s);
      if (!queue_.empty() && (has_changed || next_start > now_)) wake_time = std::min(wake_time, next_start);
      if (!suspended_.empty()) wake_time = std::min(wake_time, suspended_.begin()->first);
      now_ = std::max(now_, wake_time);
      resume_handlers();
      while (next < planned_count && calls[next].arrival_time <= now_) push(next++);
      const auto turn_end = now_ + 1ms;
      do has_changed = start_next();
      while (has_changed && now_ < turn_end);
    }
  }

  std::ptrdiff_t count(const std::function<bool(const call&)>& predicate) const {
    return std::count_if(calls.begin(), calls.end(), predicate);
  }
  std::ptrdiff_t failures_since(duration time) const {
    return count([&](const call& request) { return request.arrival_time >= time && !request.succeeded(); });
  }
  std::ptrdiff_t successes(duration since = 0s) const {
    return count([&](const call& request) { return request.arrival_time >= since && request.succeeded(); });
  }
  std::ptrdiff_t rejections(reject_reason reason) const {
    return count([&](const call& request) { return request.rejected && request.rejected->reason == reason; });
  }

  std::vector<call> calls;
  std::vector<std::uint32_t> start_order;
  bool has_warned = false;  // of persistent timeouts

 private:
  static time_point to_time_point(duration time) { return time_point(1000s + time); }

  void push(std::uint32_t id) {
    auto& arrival = calls[id];
    arrival.shedding_priority = static_cast<float>(random_.uniform());
    queue_.push({.id = id,
                 .method = arrival.method,
                 .criticality = arrival.criticality,
                 .flow = arrival.flow,
                 .shedding_priority = arrival.shedding_priority,
                 .arrived = to_time_point(arrival.arrival_time),
                 .chain_age = arrival.chain_age,
                 .deadline = to_time_point(arrival.arrival_time + arrival.timeout),
                 .max_queue_delay = max_queue_delay_},
                to_time_point(now_));
  }

  /// Resumes every suspended handler whose `await_time` has elapsed. As in a real service, resumed handlers
  /// run before any new request starts.
  void resume_handlers() {
    for (const auto cutoff = now_; !suspended_.empty() && suspended_.begin()->first <= cutoff;) {
      const auto id = suspended_.extract(suspended_.begin()).mapped();
      auto& resumed = calls[id];
      now_ += resumed.work_after_await;
      queue_.record_resumed_work(resumed.work_after_await);
      resumed.latency = now_ - resumed.arrival_time;
      has_warned |= queue_.finish(resumed.start, request_queue::ending::completed,
                                  resumed.work + resumed.work_after_await, to_time_point(now_));
    }
  }

  bool start_next() {
    std::vector<request_queue::rejected_request> rejected;
    const auto next = queue_.pop(to_time_point(now_), rejected);
    for (const auto& entry : rejected) {
      calls[entry.id].rejected = entry.rejection;
      replace_closed_loop_call(entry.id);
    }
    if (!next) return !rejected.empty();
    auto& started = calls[next->id];
    start_order.push_back(next->id);
    started.start = *next;
    started.queue_delay = now_ - started.arrival_time;
    now_ += started.work;
    auto resumes_at = now_ + started.await_time;
    if (started.query > 0s)
      resumes_at = database_free_at_ = std::max(database_free_at_, now_) + started.query;
    if (!started.ignores_deadline) resumes_at = std::min(resumes_at, started.arrival_time + started.timeout);
    suspended_.emplace(resumes_at, next->id);
    replace_closed_loop_call(next->id);
    return true;
  }

  void replace_closed_loop_call(std::uint32_t id) {
    if (now_ >= closed_loop_until_ || calls[id].flow != 1) return;
    calls.push_back({.arrival_time = now_, .work = calls[id].work, .timeout = calls[id].timeout});
    push(static_cast<std::uint32_t>(calls.size() - 1));
  }

  request_queue queue_;
  duration max_queue_delay_;
  duration database_free_at_{0};
  std::multimap<duration, std::uint32_t> suspended_;  // call IDs, keyed by resume time
  random_source random_{5};
  duration now_{0};
  duration closed_loop_until_{0};
};

}  // namespace troupe::admission::test
