// An open-loop load generator. It starts calls at a fixed rate without waiting for responses, as independent
// users do. A closed loop would slow down with the server and under-report its latency (coordinated
// omission).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include <troupe/base/time.hpp>

#include "recorder.hpp"

namespace troupe::load {

class steady_load {
 public:
  /// Reports the outcome of one call: `code::ok`, or the error code and the full error message.
  using done_callback = std::function<void(troupe::code, const std::string&)>;
  /// A function that starts the call with the sequence number `number`. It must arrange for the
  /// `done_callback` to be invoked exactly once, from any thread.
  using call_starter = std::function<void(std::uint64_t number, done_callback)>;

  /// Starts sending calls from a new thread. `per_second` must be between 1 and 1,000,000.
  steady_load(double per_second, call_starter start_call);
  /// Stops sending, and waits up to 10 seconds for the calls in flight.
  ~steady_load();

  void stop_sending();
  /// Waits until all calls have completed. Returns false if `timeout` expires first.
  bool wait_until_drained(duration timeout) const;

  const recorder& records() const { return *records_; }
  std::uint64_t sent() const { return sent_.load(); }

 private:
  void run();

  double per_second_;
  call_starter start_call_;
  std::shared_ptr<recorder> records_;
  std::atomic<std::uint64_t> sent_{0};
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

/// Returns a callback for a call's `then` that passes the call's status code and error message to `on_done`,
/// and discards the response.
inline auto report_outcome(steady_load::done_callback on_done) {
  return [on_done = std::move(on_done)](const auto& reply) {
    if (reply) return on_done(code::ok, "");
    on_done(reply.error().code, reply.error().explain());
  };
}

}  // namespace troupe::load
