#include "virtual_actors/turn_limits.hpp"

#include <algorithm>
#include <utility>

#include <troupe/combinators.hpp>

#include "api/start_task.hpp"
#include "api/waiting_turns.hpp"

namespace troupe::virtual_actors {

namespace {

/// Waits for a task that has been started and is suspended.
struct join_task {
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> waiter) const noexcept {
    detail::task_access::frame(*work).promise().set_continuation(waiter);
  }
  void await_resume() const noexcept {}

  task<>* work;
};

}  // namespace

task<> finish_turn(const runtime_context& runtime, activation& actor, task<>& work,
                   std::optional<duration> limit) {
  if (!limit) co_return co_await join_task{&work};
  const auto finished = co_await with_timeout(*limit, join_task{&work}).result();
  if (finished) co_return;
  work = {};
  const auto message = "a handler of " + actor.name() + " did not finish within " + format_duration(*limit) +
                       " (hosting.actors.turn_timeout); its uncommitted changes were discarded";
  runtime.log_error(message);
  co_await actor.fail_call();
  throw framework_error(code::deadline_exceeded, message);
}

task<> run_read(activation& actor, const context& ctx, task<> handler) {
  auto running = std::move(handler);  // unlike a parameter, it is destroyed when this coroutine finishes
  co_await start_with_same_cancellation{running};
  if (running.done()) co_return void(detail::take_value(running));
  // A read that has overtaken a waiting turn invites no others, so that reads cannot starve that turn. A
  // read that is suspected of a crash needs a turn of its own.
  auto& state = actor.scheduling;
  const bool invites = detail::context_access::activation_of(ctx) != nullptr &&
                       (state.joined_reads == 0 || state.waiters.waiter_count() == 0) &&
                       std::ranges::all_of(actor.storage().head().suspects, &suspect::is_idle);
  state.inviting_reads += invites;
  KJ_DEFER(state.inviting_reads -= invites);
  if (invites) state.joined_reads += state.waiters.wake_sharers();
  const auto first = co_await when_any(join_task{&running}, sleep(ctx.remaining()));
  if (first.index() == 1)
    throw framework_error(code::deadline_exceeded,
                          "a read of " + actor.name() + " did not finish by its deadline");
  detail::take_value(running);
}

void reject_call_cycle(const activation& actor, const context& ctx) {
  if (actor.turn_id() == 0) return;
  const auto turns = waiting_turns_of(ctx);
  const auto first = std::ranges::find(turns, actor.turn_id(), &wire::waiting_turn::id);
  if (first == turns.end()) return;
  std::string cycle;
  for (auto waiting = first; waiting != turns.end(); ++waiting) cycle += waiting->actor + " -> ";
  throw framework_error(code::failed_precondition,
                        "call cycle: " + cycle + actor.name() +
                            "; an actor runs one call at a time, so use send_message to call back");
}

}  // namespace troupe::virtual_actors
