#include "api/coroutine_host.hpp"

#include <exception>
#include <string>
#include <utility>

#include <kj/exception.h>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/detail/wire/kj_errors.hpp>

#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

/// The handler's last word, where it was an exception.
void coroutine_host::answer_exception(context& ctx, const std::exception_ptr& thrown) {
  std::string problem;
  try {
    std::rethrow_exception(thrown);
  } catch (const application_error& meant) {
    return ctx.fail(meant.code(), meant.what());
  } catch (const call_failed& meant) {
    return ctx.fail(meant.error());
  } catch (const restart_service& wanted) {
    problem = std::string("the service is made anew: ") + wanted.what();
    restart_ = thrown;
  } catch (const kj::Exception& unreadable) {
    problem = "the handler could not read or write a message: " + wire::reason_of(unreadable);
  } catch (...) {
    problem = "the handler " + threw();
  }
  report(ctx, problem);
  ctx.fail(code::internal, problem);
}

const method_descriptor* coroutine_host::method_of(const server::incoming_request& request) const {
  return hosted_->interface().find(request.method().interface_id, request.method().ordinal);
}

bool coroutine_host::only_reads(const server::incoming_request& request) const {
  const auto* const method = method_of(request);
  return method != nullptr && method->traits.idempotency == rpc::idempotency::read_only;
}

std::string_view coroutine_host::method_name(context& ctx) const {
  const auto* const method = method_of(internal::context_access::request(ctx));
  return method != nullptr ? std::string_view(method->name) : "a method";
}

void coroutine_host::report(context& ctx, const std::string& problem) {
  complain_(std::string(method_name(ctx)) + ", called by " + ctx.caller() + ": " + problem, ctx.log());
}

void coroutine_host::caught() {
  try {
    throw;
  } catch (const restart_service&) {
    throw;
  } catch (...) {
    complain_("a continuation " + threw());
  }
}

time_point coroutine_host::start(server::request_ptr request) {
  auto& fresh = running_.emplace_back(*this, std::move(request));
  fresh.self = std::prev(running_.end());
  auto& asked = internal::context_access::request(fresh.ctx);
  try {
    const auto& method = asked.method();
    for (const auto& each : interceptors_)
      if (!asked.is_answered()) each->before_request(fresh.ctx, method_name(fresh.ctx));
    if (asked.is_answered()) {
      ended_.push_back(fresh.self);
    } else {
      fresh.body =
          hosted_->dispatch(fresh.ctx, method.interface_id, method.ordinal, asked.params(), asked.results());
      fresh.body.start(note_end, &fresh);
    }
  } catch (...) {
    // Only what dispatch itself throws lands here (parameters that cannot be read): a task keeps its own.
    answer_exception(fresh.ctx, std::current_exception());
    ended_.push_back(fresh.self);
  }
  const auto after = runtime::now();
  if (!background_ended_.empty()) reap_background();
  if (ended_.empty())
    asked.suspend(after);
  else
    reap(asked.began(), after);
  return after;
}

void coroutine_host::note_end(void* record) {
  auto& ended = *static_cast<running*>(record);
  ended.host.ended_.push_back(ended.self);
}

// --- Tasks that no request waits for -------------------------------------------------------------------

void coroutine_host::keep(task<> what) {
  auto& fresh = background_.emplace_back(background{std::move(what), *this, {}});
  fresh.self = std::prev(background_.end());
  try {
    fresh.body.start(
        [](void* record) {
          auto& ended = *static_cast<background*>(record);
          ended.host.background_ended_.push_back(ended.self);
        },
        &fresh);
  } catch (...) {  // the task was empty, or had been started
    background_.erase(fresh.self);
    throw;
  }
}

void coroutine_host::reap_background() {
  for (const auto record : std::exchange(background_ended_, {})) {
    const auto thrown = record->body.failure();
    background_.erase(record);
    if (!thrown) continue;
    try {
      std::rethrow_exception(thrown);
    } catch (const restart_service&) {
      throw;
    } catch (...) {
      complain_("a background task " + threw());
    }
  }
}

// --- Ends ----------------------------------------------------------------------------------------------

bool coroutine_host::reap(time_point began, time_point now) {
  if (!background_ended_.empty()) reap_background();
  if (ended_.empty()) return false;
  for (const auto record : ended_) {
    if (const auto thrown = record->body.failure()) answer_exception(record->ctx, thrown);
    try {
      for (const auto& each : interceptors_)
        each->after_request(record->ctx, method_name(record->ctx),
                            now - internal::context_access::request(record->ctx).began());
    } catch (...) {
      answer_exception(record->ctx, std::current_exception());
    }
    internal::context_access::request(record->ctx).complete(std::exchange(began, now), now);
    running_.erase(record);
  }
  ended_.clear();
  if (restart_) std::rethrow_exception(restart_);
  return true;
}

}  // namespace troupe
