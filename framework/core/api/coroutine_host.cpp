#include "api/coroutine_host.hpp"

#include <algorithm>
#include <exception>
#include <string>
#include <utility>

#include <kj/exception.h>

#include <troupe/detail/api/exception_message.hpp>

#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"
#include "wire/kj_errors.hpp"

namespace troupe {

coroutine_host::coroutine_host(std::unique_ptr<service> instance, std::shared_ptr<router::channel> channel,
                               const std::shared_ptr<spdlog::logger>& logger, node_telemetry destinations,
                               std::string service_name, interceptor_list interceptors)
    : service_(std::move(instance)),
      channel_(std::move(channel)),
      log_(logger),
      telemetry_(std::move(destinations)),
      error_log_(logger, service_name),
      interceptors_(std::move(interceptors)),
      hooks_(*service_, std::move(service_name), channel_, *this),
      background_(channel_, *this, [this](const std::string& name) { log_exception(name); }) {}

/// Fails the request with the error that corresponds to the exception its handler threw.
void coroutine_host::fail_with_exception(context& ctx, const std::exception_ptr& exception) {
  const detail::handler_scope running(&ctx);
  std::string message;
  try {
    std::rethrow_exception(exception);
  } catch (const operation_cancelled& cancellation) {
    return ctx.fail(error{code::cancelled, cancellation.what()});
  } catch (const private_error& failure) {
    report_private_failure(ctx, failure.what());
    return ctx.fail(error{failure.code(), failure.what()});
  } catch (const framework_error& failure) {
    return ctx.fail(error{failure.code(), failure.what()});
  } catch (const application_error& intended) {
    return ctx.fail(intended.code(), intended.what(), intended.details());
  } catch (const call_failed& intended) {
    return ctx.fail(intended.error());
  } catch (const restart_service& restart) {
    message = std::string("the service is restarting: ") + restart.what();
    if (hooks_.allows_restart(restart.what())) pending_restart_ = exception;
  } catch (const kj::Exception& message_error) {
    message = "the handler could not read or write a message: " + wire::describe_exception(message_error);
  } catch (...) {
    message = "the handler " + describe_current_exception();
  }
  report_private_failure(ctx, message);
  ctx.fail(error{code::internal, message});
}

bool coroutine_host::has_running_handler() const {
  return std::ranges::any_of(in_flight_, [](const request_record& record) {
    return !detail::context_access::request(record.ctx).execution.is_complete();
  });
}

const method_descriptor* coroutine_host::find_method(const server::incoming_request& request) const {
  return service_->interface().find_by_number(request.head.method->number);
}

call_label coroutine_host::label_of(const server::incoming_request& request) const {
  const auto* const method = find_method(request);
  return {service_->interface().service,
          method != nullptr ? std::string_view(method->name) : "unknown method", request.head.caller->id,
          request.head.attempt.call};
}

void coroutine_host::report_private_failure(const context& ctx, const std::string& message) {
  auto& request = detail::context_access::request(ctx);
  error_log_(
      std::string(label_of(request).method) + ", called by " + request.head.caller->name + ": " + message,
      detail::context_access::log(ctx));
  if (request.head.caller->may_read_exceptions()) return;
  request.response.withhold(message, "the handler failed on node " + channel_->node_name +
                                         "; for the cause, see that node's log, or run troupe logs --call " +
                                         call_name(request.head.caller->id, request.head.attempt.call));
}

void coroutine_host::log_exception(const std::string& source) {
  try {
    throw;
  } catch (const restart_service& restart) {
    if (hooks_.allows_restart(restart.what())) throw;
  } catch (...) {
    error_log_(source + " " + describe_current_exception());
  }
}

time_point coroutine_host::start(server::request_ptr request) {
  if (const auto cause = request->head.converter ? request->convert_params() : std::nullopt) {
    request->response.fail(*cause);
    const auto now = runtime::now();
    request->complete(request->execution.started_at(), now);
    return now;
  }
  auto& record = in_flight_.emplace_back(*this, std::move(request));
  record.self = std::prev(in_flight_.end());
  auto& incoming = detail::context_access::request(record.ctx);
  const auto& method = *incoming.head.method;
  if (!method.has_value_handler.load(std::memory_order_relaxed)) incoming.message.guard(incoming.head.params);
  const auto on_handler_done = [](void* argument) {
    auto& finished = *static_cast<request_record*>(argument);
    finished.host.finished_.push_back(finished.self);
  };
  try {
    const detail::handler_scope scope(&record.ctx);
    record.body = interceptors_.empty()
                      ? service_->dispatch(record.ctx, method.interface_id, method.ordinal,
                                           incoming.head.params, incoming.response.results())
                      : intercept(record.ctx);
    record.body.start(on_handler_done, &record, &record.ctx);
  } catch (...) {
    // `dispatch` throws if the parameters are unreadable. An exception from the handler is stored in its task
    // instead.
    fail_with_exception(record.ctx, std::current_exception());
    finished_.push_back(record.self);
  }
  const auto now = runtime::now();
  background_.reap();
  if (finished_.empty() && !pending_restart_)
    incoming.execution.suspend(now);
  else
    reap(incoming.execution.started_at(), now);
  return now;
}

void coroutine_host::reap(time_point began, time_point now) {
  background_.reap();
  // A restart does not wait for the interceptors of the request that asked for it.
  if (finished_.empty() && !pending_restart_) return;
  for (const auto record : finished_) {
    if (const auto exception = record->body.failure()) fail_with_exception(record->ctx, exception);
    if (const auto mistake = detail::context_access::find_dropped_work(record->ctx))
      fail_with_exception(record->ctx, mistake);
    detail::context_access::request(record->ctx).complete(std::exchange(began, now), now);
    in_flight_.erase(record);
  }
  finished_.clear();
  if (pending_restart_) std::rethrow_exception(pending_restart_);
}

}  // namespace troupe
