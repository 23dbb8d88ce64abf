// One HTTP request and its response, as the gateway's coroutines see them. It turns the callbacks of
// `http::exchange` into waits, adds the CORS and security headers, and holds what the request counts against
// the gateway's limits until the response has been sent.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/endpoint.hpp>
#include <troupe/task.hpp>

#include "gateway/call_limits.hpp"
#include "gateway/executor.hpp"
#include "gateway/http/reply.hpp"
#include "gateway/memory_budget.hpp"
#include "http/codec/exchange.hpp"

namespace troupe::gateway {

/// Resumes the one coroutine that waits for it, if there is one.
class notification {
 public:
  class awaiter {
   public:
    explicit awaiter(notification& source) : source_(source) {}
    awaiter(awaiter&&) noexcept = default;
    ~awaiter() {
      if (waiter_ && source_.waiter_ == waiter_) source_.waiter_ = nullptr;
    }
    bool await_ready() const noexcept { return false; }
    void await_suspend(std::coroutine_handle<> waiter) { source_.waiter_ = waiter_ = waiter; }
    void await_resume() noexcept { waiter_ = nullptr; }

   private:
    notification& source_;
    std::coroutine_handle<> waiter_;
  };

  awaiter wait() { return awaiter(*this); }
  void notify() {
    if (waiter_) std::exchange(waiter_, nullptr).resume();
  }

 private:
  std::coroutine_handle<> waiter_;
};

/// What the gateway knows about a connection.
struct connection_info {
  endpoint peer;
  std::string
      certificate_principal;  // the principal in a verified client certificate; empty if there is none
  /// Set for a connection that was opened during a drain, and for all connections once the gateway stops.
  /// Until then, older connections are served, because their clients may not have received GOAWAY yet.
  bool rejects_calls = false;
  bool uses_http2 = false;
};

/// What the access log records about a request, apart from its head.
struct request_outcome {
  unsigned status = 0;  // 0 until the response has started
  code error_code = code::ok;
  bool has_ended = false;
  std::size_t body_bytes = 0;
  std::string principal;
};

/// Must be used on an `executor`.
class client_request {
 public:
  /// `client` is the request's origin, which differs from the connection's peer behind a trusted proxy. The
  /// references must outlive this object.
  client_request(http::exchange& exchange, const connection_info& connection, const endpoint& client,
                 std::shared_ptr<memory_budget> budget, executor& tasks);

  const http::request_head& head() const { return exchange_.request(); }
  std::string_view header(std::string_view name) const { return head().headers.get(name); }
  /// Returns true for GET and HEAD.
  bool is_read() const { return head().method == "GET" || head().method == "HEAD"; }
  const connection_info& connection() const { return connection_; }
  const endpoint& client() const { return client_; }
  /// The key of the client in the gateway's limits.
  const client_address& address() const { return address_; }
  time_point arrived_at() const { return arrived_at_; }
  request_outcome& outcome() { return outcome_; }
  /// See `executor::yield_if_busy`.
  executor::yield_awaiter yield_if_busy() { return tasks_.yield_if_busy(); }

  /// The request's memory reservation. It covers first the body, then the decoded parameters, and finally the
  /// response.
  const std::shared_ptr<reservation>& memory() const { return memory_; }
  std::shared_ptr<reservation> new_reservation() const {
    return std::make_shared<reservation>(budget_, address_);
  }
  /// Replaces `memory()` with an empty reservation. A job on the worker pool may still need the previous one.
  void renew_memory() { memory_ = new_reservation(); }
  /// Holds `granted` until the response has been sent, in place of the previous permit.
  void hold_permit(permit granted) { permit_ = std::move(granted); }

  /// Gives access to the request body; see `body_reader`.
  http::exchange& exchange() { return exchange_; }
  notification body_arrived, output_sent;

  /// Lets a page of `origin` read the response.
  void allow_origin(std::string_view origin, bool allows_cookies);
  /// Sends a complete response, or status 429 if its body does not fit in the client's memory budget.
  void send(reply content, http::header_list headers = {});
  /// Like `send`, but compresses the body if the client accepts that.
  task<> compress_and_send(reply content);

  /// Starts a response of unknown length, with status 200.
  void start_stream(http::header_list headers);
  bool has_response_started() const { return outcome_.status != 0; }
  void write(std::string data);
  /// Applies backpressure: if more than a few small messages are queued, waits until they have been sent.
  task<> wait_for_output();
  std::size_t unsent_bytes() const { return exchange_.unsent_bytes(); }
  void finish(http::header_list trailers = {});
  /// Ends the response so that the client sees it as incomplete.
  void abort();

 private:
  void add_cors_headers(http::header_list& headers) const;
  void on_response_ended();

  http::exchange& exchange_;
  executor& tasks_;
  const connection_info& connection_;
  const endpoint client_;
  const client_address address_;
  const time_point arrived_at_;
  const std::shared_ptr<memory_budget> budget_;
  std::shared_ptr<reservation> memory_;
  permit permit_;
  std::string allowed_origin_;  // empty if no other site's page may read the response
  bool allows_cookies_ = false;
  request_outcome outcome_;
};

}  // namespace troupe::gateway
