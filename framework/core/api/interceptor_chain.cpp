#include "api/interceptor_chain.hpp"

#include <stdexcept>
#include <utility>

#include <kj/common.h>
#include <kj/exception.h>

#include <troupe/application_error.hpp>
#include <troupe/combinators.hpp>
#include <troupe/detail/api/exception_message.hpp>
#include <troupe/timer.hpp>

#include "runtime/clock.hpp"
#include "wire/kj_errors.hpp"

namespace troupe {

/// Waits for a task that is already running. The task continues if the waiting coroutine is destroyed.
class interceptor_chain::running_task_awaiter {
 public:
  explicit running_task_awaiter(task<>& running) : running_(running) {}
  running_task_awaiter(running_task_awaiter&&) = delete;
  ~running_task_awaiter() {
    if (!running_.done()) await_suspend(nullptr);
  }

  bool await_ready() const { return running_.done(); }
  void await_suspend(std::coroutine_handle<> waiter) {
    detail::task_access::frame(running_).promise().set_continuation(waiter);
  }
  void await_resume() const {
    if (const auto exception = running_.failure()) std::rethrow_exception(exception);
  }

 private:
  task<>& running_;
};

task<code> interceptor_chain::stage::proceed() {
  if (std::exchange(has_proceeded_, true))
    throw std::logic_error("proceed() was awaited twice; an interceptor cannot repeat a call");
  if (chain_.has_outcome()) co_return chain_.status();
  idle_.reset();
  KJ_DEFER(idle_.set());
  rest_ = chain_.run_from(position + 1);
  const auto& environment = co_await detail::this_task();
  rest_.start_in({environment.owner, environment.cancellation});  // in no scope, because nothing abandons it
  co_await running_task_awaiter(rest_);
  co_return chain_.status();
}

task<> interceptor_chain::stage::detect_hang() {
  co_await detail::detach_from_cancellation();
  do {
    co_await troupe::sleep(chain_.time_limit_ - runtime::now());
    co_await idle_.wait();
  } while (runtime::now() < chain_.time_limit_ || !idle_.is_set());
}

task<> interceptor_chain::run_from(std::size_t position) {
  if (position == length_) {
    co_await run_target();
    co_return;
  }
  stage current(*this, position);
  try {
    const auto first = co_await when_any(run_interceptor(current), current.detect_hang());
    if (first.index() == 1) report_hang(current);
  } catch (...) {
    report_exception(current);
  }
  if (!current.has_proceeded_ && !has_outcome())
    fail_and_log(code::internal,
                 name_of(current) + " returned without an outcome; it must await proceed() or fail the call");
  co_await running_task_awaiter(current.rest_);
}

std::string interceptor_chain::name_of(const stage& current) const {
  return std::string(side_) + " interceptor " + std::to_string(current.position + 1) + " of " +
         std::to_string(length_);
}

void interceptor_chain::report_hang(const stage& current) {
  fail_and_log(code::deadline_exceeded, name_of(current) + " was still waiting at the deadline, " +
                                            (current.has_proceeded_ ? "after" : "before") +
                                            " proceed(); limit its waits with with_timeout()");
}

void interceptor_chain::report_exception(const stage& current) {
  try {
    throw;
  } catch (const operation_cancelled&) {
    // A caller that times out cancels its request, which interrupts the wait just before `detect_hang` would.
    if (has_caller_timed_out()) return report_hang(current);
    fail_as_intended(std::current_exception());
  } catch (const application_error&) {
    fail_as_intended(std::current_exception());
  } catch (const call_failed&) {
    fail_as_intended(std::current_exception());
  } catch (const kj::Exception& message_error) {
    fail_and_log(code::internal, name_of(current) + " could not read or write a message: " +
                                     wire::describe_exception(message_error));
  } catch (...) {
    fail_and_log(code::internal, name_of(current) + " " + describe_current_exception());
  }
}

}  // namespace troupe
