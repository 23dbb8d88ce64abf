#include "testing/sim_scheduler.hpp"

#include <algorithm>
#include <utility>

#include <kj/common.h>

#include "runtime/run_queue.hpp"
#include "testing/test_log.hpp"

namespace troupe::testing {

namespace {

/// Removes the oldest job of a random event loop of `target`. REQUIRES: the process has a job.
process::turn take_next_turn(process& target) {
  auto& turns = target.turns;
  auto next = turns.begin();
  if (std::ranges::any_of(turns, [&](const process::turn& other) { return other.loop != next->loop; })) {
    auto* const loop = turns[target.random.below(static_cast<std::uint32_t>(turns.size()))].loop;
    next = std::ranges::find(turns, loop, &process::turn::loop);
  }
  auto taken = std::move(*next);
  turns.erase(next);
  return taken;
}

}  // namespace

void sim_scheduler::post(process& target, process::turn turn) {
  target.turns.push_back(std::move(turn));
  schedule_turn(target);
}

void sim_scheduler::thaw(process& target) {
  target.is_frozen = false;
  schedule_turn(target);
}

void sim_scheduler::schedule_turn(process& target) {
  constexpr std::uint32_t max_turn_nanos = 10'000;
  if (target.turns.empty() || std::exchange(target.is_turn_scheduled, true)) return;
  const auto idle_at = std::max(now_, target.busy_until);
  schedule_at(idle_at + target.turn_delay + duration(target.random.below(max_turn_nanos)),
              [this, &target] { run_turn(target); });
}

void sim_scheduler::run_turn(process& target) {
  target.is_turn_scheduled = false;
  if (target.is_frozen) return;
  current = &target;
  is_in_turn_ = true;
  KJ_DEFER(is_in_turn_ = false);
  {
    auto turn = take_next_turn(target);
    const net::event_loop::scope on_loop(turn.loop);
    std::exchange(turn.job, nullptr)();
  }
  target.busy_until = now_;
  now_ -= std::exchange(turn_cpu_time_, 0s);
  schedule_turn(target);
  if (after_turn) after_turn();
}

void sim_scheduler::run_until(const std::function<bool()>& is_done, duration limit) {
  if (is_in_turn_)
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
