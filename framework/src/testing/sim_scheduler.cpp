#include "testing/sim_scheduler.hpp"

#include <algorithm>
#include <utility>

#include <kj/common.h>

#include <troupe/detail/runtime/run_queue.hpp>

#include "testing/test_log.hpp"

namespace troupe::testing {

void sim_scheduler::post(process& on, std::function<void()> turn) {
  on.turns.push_back(std::move(turn));
  plan_turn(on);
}

void sim_scheduler::thaw(process& which) {
  which.is_frozen = false;
  plan_turn(which);
}

void sim_scheduler::plan_turn(process& on) {
  constexpr std::uint32_t turn_nanos_max = 10'000;
  if (on.turns.empty() || std::exchange(on.has_planned_turn, true)) return;
  plan(now_ + on.slower + duration(on.random.below(turn_nanos_max)), [this, &on] { take_turn(on); });
}

void sim_scheduler::take_turn(process& on) {
  on.has_planned_turn = false;
  if (on.is_frozen) return;
  const auto turn = std::move(on.turns.front());
  on.turns.pop_front();
  current = &on;
  is_in_turn_ = true;
  KJ_DEFER(is_in_turn_ = false);
  turn();
  plan_turn(on);
  if (after_turn) after_turn();
}

void sim_scheduler::run_until(const std::function<bool()>& is_over, duration limit) {
  if (is_in_turn_)
    throw std::runtime_error("handlers, continuations and invariants must not block: co_await it");
  const runtime::run_queue::scope no_turn(nullptr);
  auto* const waiting = current;
  KJ_DEFER(current = waiting);
  for (const auto began = now_; !is_over();) {
    if (events_.empty() || events_.begin()->first - began > limit)
      throw std::runtime_error("the test waits for something that has not come within " +
                               format_duration(limit));
    auto next = events_.extract(events_.begin());
    now_ = std::max(now_, next.key());
    ++steps_;
    current = nullptr;
    next.mapped()();
  }
}

void sim_scheduler::tell(const process& who, std::string_view what) const {
  if (trace != nullptr)
    *trace += std::to_string(steps_) + "\t" + timed_line(now_ - beginning, who.name, what);
}

}  // namespace troupe::testing
