#include "testing/sim_scheduler.hpp"

#include <algorithm>
#include <utility>

#include <kj/common.h>

#include "runtime/run_queue.hpp"
#include "testing/test_log.hpp"

namespace troupe::testing {

namespace {

/// Removes the oldest job of a random event loop of `target`. REQUIRES: the process has a job.
process::job take_next_job(process& target) {
  auto& jobs = target.jobs;
  auto next = jobs.begin();
  if (std::ranges::any_of(jobs, [&](const process::job& other) { return other.loop != next->loop; })) {
    auto* const loop = jobs[target.random.below(static_cast<std::uint32_t>(jobs.size()))].loop;
    next = std::ranges::find(jobs, loop, &process::job::loop);
  }
  auto taken = std::move(*next);
  jobs.erase(next);
  return taken;
}

}  // namespace

void sim_scheduler::post(process& target, process::job job) {
  target.jobs.push_back(std::move(job));
  schedule_job(target);
}

void sim_scheduler::thaw(process& target) {
  target.is_frozen = false;
  schedule_job(target);
}

void sim_scheduler::schedule_job(process& target) {
  constexpr std::uint32_t max_job_nanos = 10'000;
  if (target.jobs.empty() || std::exchange(target.is_job_scheduled, true)) return;
  const auto idle_at = std::max(now_, target.busy_until);
  schedule_at(idle_at + target.job_delay + duration(target.random.below(max_job_nanos)),
              [this, &target] { run_job(target); });
}

void sim_scheduler::run_job(process& target) {
  target.is_job_scheduled = false;
  if (target.is_frozen) return;
  current = &target;
  is_in_job_ = true;
  KJ_DEFER(is_in_job_ = false);
  {
    auto job = take_next_job(target);
    const net::event_loop::scope on_loop(job.loop);
    std::exchange(job.work, nullptr)();
  }
  target.busy_until = now_;
  now_ -= std::exchange(job_cpu_time_, 0s);
  schedule_job(target);
  if (after_job) after_job();
}

void sim_scheduler::run_until(const std::function<bool()>& is_done, duration limit) {
  if (is_in_job_)
    throw std::runtime_error(
        "handlers, callbacks and invariants must not block in a simulation; use co_await instead");
  const runtime::run_queue::scope outside_actor(nullptr);
  auto* const previous = current;
  KJ_DEFER(current = previous);
  for (const auto started = now_; !is_done();) {
    if (events_.empty() || events_.begin()->first - started > limit)
      throw std::runtime_error("the test is stuck: the operation that it waits for did not finish within " +
                               format_duration(limit));
    auto next = events_.extract(events_.begin());
    now_ = std::max(now_, next.key());
    ++steps_;
    current = nullptr;
    next.mapped()();
  }
}

void sim_scheduler::add_trace(const process& source, std::string_view message) const {
  if (trace != nullptr)
    *trace += std::to_string(steps_) + "\t" + timed_line(now_ - start_time, source.name, message);
}

}  // namespace troupe::testing
