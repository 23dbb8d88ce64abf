#include "api/service_hooks.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <kj/common.h>

#include <troupe/detail/api/exception_message.hpp>

#include "api/context_switch.hpp"
#include "api/time_limit.hpp"
#include "base/escape.hpp"
#include "runtime/clock.hpp"

namespace troupe {

service_hooks::service_hooks(service& instance, std::string service_name,
                             const std::shared_ptr<router::channel>& channel, handler_host& host)
    : service_(instance), service_name_(std::move(service_name)), channel_(channel), host_(host) {}

void service_hooks::start(server::request_handler::start_options options) {
  options_ = std::move(options);
  host_.background().start(
      "on_start()", [this](context& ctx) { return run_start_hook(ctx); }, time_after(options_.timeout));
}

task<> service_hooks::run_start_hook(context& ctx) {
  start_hook_ = &ctx;
  KJ_DEFER(start_hook_ = nullptr);
  // Let the actor finish its construction first. From then on, it counts the hook's work like a handler's.
  if (options_.has_start_hook) co_await sleep(0s);
  try {
    co_await run_within(options_.timeout, service_.on_start(ctx), "the hook", "hosting.start_timeout");
    detail::context_access::throw_if_work_was_dropped(ctx);
  } catch (...) {
    if (ctx.cancelled()) throw;  // The node is stopping, so there is nothing to restart.
    throw restart_service("on_start() " + describe_current_exception());
  }
  has_started_ = true;
  if (options_.has_start_hook || status_.state != ready_state::ready) options_.on_readiness(status_);
}

void service_hooks::start_essential_task(task_function work) {
  host_.background().start("a task of on_start()", [this, work = std::move(work)](context& ctx) {
    return run_essential_task(work, ctx);
  });
}

task<> service_hooks::run_essential_task(const task_function& work, context& ctx) {
  std::string failure;
  try {
    co_return co_await work(ctx);
  } catch (const restart_service&) {
    throw;
  } catch (...) {
    if (is_stopping_) throw;  // There is nothing to restart, so it is only logged.
    failure = "a task of on_start() " + describe_current_exception();
  }
  // Unlike with `restart_service`, the author has not given up the state, so let the running work finish.
  constexpr duration drain_limit = 10s;
  set_ready(false, "a task of on_start() has failed, so the service is about to restart");
  is_restarting_ = true;
  co_await detail::detach_from_cancellation();
  const auto deadline = time_after(drain_limit);
  while (!is_stopping_ && runtime::now() < deadline &&
         (host_.has_running_handler() || host_.background().has_open_section()))
    co_await sleep(1ms);
  throw restart_service(failure);
}

void service_hooks::set_ready(bool is_ready, std::string_view reason) {
  if (is_restarting_) return;
  server::readiness_status status;
  if (!is_ready) status = {ready_state::not_ready, escape_control_characters(reason)};
  if (std::exchange(status_, status) != status && has_started_) options_.on_readiness(std::move(status));
}

void service_hooks::stop(time_point deadline, std::shared_ptr<void> pending) {
  is_stopping_ = true;
  host_.background().reap();
  pending_stop_ = std::move(pending);
  stopping_ = run_stop_sequence(deadline);
  stopping_.start([](void* self) { static_cast<service_hooks*>(self)->pending_stop_.reset(); }, this);
}

bool service_hooks::allows_restart(std::string_view reason) const {
  if (is_stopping_)
    host_.log().info("{}: ignoring a restart ({}), because the node is stopping", service_name_, reason);
  return !is_stopping_;
}

task<> service_hooks::run_stop_sequence(time_point deadline) {
  co_await end_background_tasks(deadline);
  if (!has_started_) co_return;
  background_state state{.name = "on_stop()", .deadline = deadline};
  context ctx(state, channel_, host_);
  const context_switch in_hook(co_await detail::this_task(), ctx);
  try {
    const auto time_left = std::max<duration>(ctx.remaining(), 0s);
    co_await run_within(time_left, service_.on_stop(ctx), "the hook", "the rest of drain_timeout");
  } catch (...) {
    host_.log().error("{}: on_stop() {}", service_name_, describe_current_exception());
  }
}

task<> service_hooks::end_background_tasks(time_point deadline) {
  auto& tasks = host_.background();
  const auto halftime = time_after((deadline - runtime::now()) / 2);
  while (!tasks.empty()) {
    tasks.cancel_all();  // In each round, because a task may start another one as it ends.
    co_await sleep(1ms);
    if (runtime::now() >= (tasks.has_open_section() ? deadline : halftime)) break;
  }
  const auto unfinished = tasks.destroy_all();
  for (const auto& name : std::set(unfinished.begin(), unfinished.end()))
    host_.log().error(
        "{}: {} did not finish after it was cancelled, and is abandoned because the node is stopping",
        service_name_, name);
}

}  // namespace troupe
