// Runs one request or call through its interceptors (the chain of responsibility pattern). This class has the
// rules that the server and the client share: the order, and what happens if an interceptor throws, hangs or
// returns without an outcome. Not thread-safe: a chain runs on one actor.
//
// Each interceptor has a `stage`. The stage, and not the interceptor's coroutine, owns the rest of the chain.
// An interceptor that stops waiting for `proceed` therefore cannot destroy a running handler.
#pragma once

#include <cstddef>
#include <exception>
#include <string>
#include <string_view>

#include <troupe/context.hpp>
#include <troupe/result.hpp>
#include <troupe/synchronization.hpp>
#include <troupe/task.hpp>
#include <troupe/time.hpp>

namespace troupe {

class interceptor_chain {
 public:
  class stage {
   public:
    stage(interceptor_chain& chain, std::size_t index) : position(index), chain_(chain) { idle_.set(); }

    /// Implements `intercepted_rpc::proceed`.
    task<code> proceed();

    const std::size_t position;  // starts at 0

   private:
    friend class interceptor_chain;

    /// Finishes once the time limit has passed and the interceptor is suspended outside `proceed`.
    task<> detect_hang();

    interceptor_chain& chain_;
    bool has_proceeded_ = false;
    async_event idle_;  // set unless the interceptor is waiting in `proceed`
    task<> rest_;       // the later interceptors and the target
  };

  interceptor_chain(const interceptor_chain&) = delete;
  interceptor_chain& operator=(const interceptor_chain&) = delete;

 protected:
  /// `side` is a literal for messages, such as "server". `ctx` must outlive this object.
  interceptor_chain(context& ctx, std::string_view side, std::size_t length)
      : ctx_(ctx), time_limit_(ctx.deadline()), side_(side), length_(length) {}
  ~interceptor_chain() = default;

  /// Runs the interceptors from `position` on, and then the target.
  task<> run_from(std::size_t position);

  virtual task<> run_interceptor(stage& current) = 0;
  /// Runs what the interceptors wrap: the handler, or the call.
  virtual task<> run_target() = 0;
  /// Returns true once the outcome is decided, so that the rest of the chain must not run.
  virtual bool has_outcome() const = 0;
  virtual code status() const = 0;
  /// Returns true if the caller has stopped waiting because of its timeout.
  virtual bool has_caller_timed_out() const = 0;
  /// Sets the outcome from an `application_error` or a `call_failed`.
  virtual void fail_as_intended(const std::exception_ptr& exception) = 0;
  /// Sets the outcome to an error that a faulty interceptor has caused, and logs it.
  virtual void fail_and_log(code code, const std::string& message) = 0;

  context& ctx_;
  /// No interceptor may wait beyond this time. It is the deadline, until the end of a stream extends it.
  time_point time_limit_;

 private:
  class running_task_awaiter;

  std::string name_of(const stage& current) const;
  void report_hang(const stage& current);
  /// REQUIRES: called from a `catch` block.
  void report_exception(const stage& current);

  std::string_view side_;
  std::size_t length_;
};

}  // namespace troupe
