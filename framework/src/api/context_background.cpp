// The part of `context` that starts timers and background tasks, and sets the service's readiness.
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/context.hpp>

#include "api/background_tasks.hpp"
#include "api/service_hooks.hpp"
#include "api/time_limit.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

/// A timer is one background task. Its runs use that task's context in turn, each with a new deadline.
struct timer_plan {
  task_function work;
  time_point first_run;
  std::optional<duration> period;  // empty for a timer that runs once
  duration timeout;
  background_state* state = nullptr;  // set before the first run
};

task<> run_timer(context& ctx, const timer_plan& plan, const background_tasks& owner) {
  for (auto due = plan.first_run;;) {
    co_await sleep(due - runtime::now());
    if (ctx.cancelled()) co_return;
    plan.state->deadline = time_after(plan.timeout);
    try {
      auto run = run_within(plan.timeout, plan.work(ctx), "the run", "timer_options::timeout");
      co_await std::move(run);
    } catch (const operation_cancelled&) {
      if (!ctx.cancelled()) owner.report_failure(plan.state->name);
    } catch (...) {
      owner.report_failure(plan.state->name);
    }
    if (!plan.period || ctx.cancelled()) co_return;
    // Keep the schedule free of drift, and skip the runs that became due in the meantime.
    due = time_after(*plan.period - (runtime::now() - due) % *plan.period);
  }
}

void require_one_millisecond(duration value, const char* parameter) {
  if (value < 1ms)
    throw std::invalid_argument(std::string("a timer's ") + parameter + " must be at least 1ms, but is " +
                                format_duration(value));
}

}  // namespace

void timer_handle::cancel() const {
  if (const auto state = state_.lock()) state->cancel();
}

timer_handle context::every(duration period, task_function work, timer_options options) const {
  require_one_millisecond(period, "period");
  options.first_delay = options.first_delay.value_or(period);
  return start_timer(period, std::move(work), std::move(options));
}

timer_handle context::after(duration delay, task_function work, timer_options options) const {
  options.first_delay = delay;
  return start_timer(std::nullopt, std::move(work), std::move(options));
}

timer_handle context::start_timer(std::optional<duration> period, task_function work,
                                  timer_options options) const {
  if (activation_ != nullptr)
    throw framework_error(code::failed_precondition,
                          "a virtual actor cannot use every() or after(), because it can be deactivated at "
                          "any time; use set_timer() or set_reminder()");
  const auto timeout = options.timeout.value_or(default_run_timeout(period.value_or(0s)));
  require_one_millisecond(timeout, "timeout");
  const auto plan = std::make_shared<timer_plan>(
      timer_plan{std::move(work), time_after(*options.first_delay), period, timeout});
  auto& tasks = host_.background();
  plan->state = &tasks.start(options.name.empty() ? "a timer" : "timer '" + options.name + "'",
                             [plan, &tasks](context& ctx) { return run_timer(ctx, *plan, tasks); });
  // The task owns the only lasting reference to `plan`, so the handle expires when the task is destroyed.
  return timer_handle(std::shared_ptr<background_state>(plan, plan->state));
}

void context::spawn_function(task_function work) const {
  if (activation_ != nullptr)
    activation_in_turn("spawn()").spawn(std::move(work));
  else
    host_.background().start("a background task", std::move(work));
}

void context::set_ready(bool is_ready, std::string_view reason) const {
  auto* const hooks = host_.hooks();
  if (activation_ != nullptr || hooks == nullptr)
    throw framework_error(code::failed_precondition,
                          "set_ready() is available only in an ordinary service, not in a virtual actor");
  hooks->set_ready(is_ready, reason);
}

}  // namespace troupe
