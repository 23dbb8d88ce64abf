// Notices tasks and calls that a handler destroys without having started them.
#include <exception>
#include <stdexcept>
#include <string>

#include <troupe/context.hpp>

#include "api/background_tasks.hpp"
#include "api/handler_host.hpp"
#include "server/incoming_request.hpp"

namespace troupe::detail {

namespace {

constinit thread_local int open_discard_scopes = 0;

std::string describe_drop(std::string_view work) {
  return std::string(work) +
         " was destroyed without having been started; co_await it, or pass it to troupe::discard()";
}

}  // namespace

discard_scope::discard_scope() noexcept { ++open_discard_scopes; }
discard_scope::~discard_scope() { --open_discard_scopes; }

bool discard_scope::is_open() { return open_discard_scopes > 0; }

void task_promise_base::destroy_unfinished(std::coroutine_handle<> frame) const {
  if (!started_) report_dropped_work("a task");
  const discard_scope scope;
  // The destructors of the task's variables may use its context.
  const handler_scope running(environment_.owner != nullptr ? environment_.owner : handler_scope::current);
  frame.destroy();
}

void report_dropped_work(std::string_view work) noexcept {
  const auto* const running = handler_scope::current;
  if (running != nullptr && open_discard_scopes == 0 && std::uncaught_exceptions() == 0)
    context_access::record_dropped_work(*running, work);
}

void context_access::record_dropped_work(const context& ctx, std::string_view work) {
  if (ctx.dropped_work_ != nullptr || (ctx.request_ && ctx.request_->response.failed())) return;
  ctx.dropped_work_ = std::make_unique<std::string>(describe_drop(work));
  // A background task or a stream may never end.
  if (!ctx.request_)
    ctx.host_.log().error("{}: {}", ctx.background_->name, *ctx.dropped_work_);
  else if (ctx.stream_)
    ctx.host_.log().error("{}: {}", ctx.host_.label_of(*ctx.request_).method, *ctx.dropped_work_);
}

std::exception_ptr context_access::dropped_work_error(const context& ctx) {
  if (ctx.request_ && ctx.request_->response.failed()) return nullptr;
  return std::make_exception_ptr(std::logic_error(*ctx.dropped_work_));
}

}  // namespace troupe::detail
