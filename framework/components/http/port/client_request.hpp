// One HTTP request and its response, as the coroutine that serves it sees them. It turns the callbacks of
// `http::exchange` into waits, adds the CORS and security headers, and holds what the request counts against
// the port's limits until the response has been sent.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <troupe/endpoint.hpp>
#include <troupe/offload.hpp>
#include <troupe/task.hpp>

#include "http/codec/exchange.hpp"
#include "http/port/client_limits.hpp"
#include "http/port/connection_charge.hpp"
#include "http/port/executor.hpp"
#include "http/port/reply.hpp"
#include "http/port/request_outcome.hpp"

namespace troupe::http {

/// Converting or compressing a typical message of this size takes well under a millisecond.
inline constexpr std::size_t max_bytes_on_event_loop = 32u << 10;

/// Adds the content type, and the headers that restrict what browsers and caches do with the content.
void add_content_headers(header_list& headers, const char* content_type);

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

/// What a connection's previous request has shown about its client.
enum sender_kind : std::uint8_t {
  unknown_sender,
  authenticated_sender,
  unauthenticated_sender,
  sender_kinds
};

struct client_certificate {
  std::string trust_anchor;  // see `net::certified_peer`
  time_point expires_at;
};

/// What the server knows about a connection.
struct connection_info {
  connection_charge& charge;
  connection_id id;
  endpoint peer;
  std::string certificate_principal;  // empty without a verified client certificate
  /// Set at the end of a drain. Until then, calls are served, because the client may not have seen GOAWAY
  /// yet.
  bool rejects_calls = false;
  bool uses_http2 = false;
  sender_kind sender = unknown_sender;  // It stays unknown if a trusted proxy forwards the requests.
  /// When the most recently read bytes reached this machine. A busy event loop reads them much later.
  time_point input_arrived_at{};
  /// Since when the connection has been ready for its next input. It bounds the next `input_arrived_at`.
  time_point waiting_since{};
  std::array<std::size_t, sender_kinds> waiting_requests{};  // for each `loop_queue`
  std::optional<duration> last_timeout{};                    // as stated in the latest call
  time_point accepted_at{};
  bool has_made_call = false;
  std::size_t handlers = 0;  // the requests in flight
  std::optional<client_certificate> certificate{};
};

/// Must be used on an `executor`.
class client_request {
 public:
  /// `client` is the request's origin, which differs from the connection's peer behind a trusted proxy. The
  /// references must outlive this object.
  client_request(http::exchange& exchange, connection_info& connection, const endpoint& client,
                 client_limits& limits, executor& tasks);
  client_request(const client_request&) = delete;
  ~client_request() { release_quota(); }

  const request_head& head() const { return exchange_.request(); }
  std::string_view header(std::string_view name) const { return head().headers.get(name); }
  /// Returns true for GET and HEAD.
  bool is_read() const { return head().method == "GET" || head().method == "HEAD"; }
  connection_info& connection() const { return connection_; }
  const endpoint& client() const { return client_; }
  time_point arrived_at() const { return arrived_at_; }
  request_outcome& outcome() { return outcome_; }
  /// Records why the request is about to fail, unless a reason has been recorded. Without this call, the
  /// reason follows from the error code.
  void blame(end_reason reason) {
    if (outcome_.reason == end_reason::completed) outcome_.reason = reason;
  }
  /// See `executor::yield_if_busy`.
  executor::yield_awaiter yield_if_busy();

  /// Charges the request to `principal` instead of the account for unauthenticated peers. Call it before
  /// anything that uses `account`. Errors: `resource_exhausted` if the client keeps its share of the
  /// connections busy.
  result<void> charge_to(std::string_view principal);
  client_account& account();
  /// Moves a complete request from its eviction pool to its client's quota for calls or streams. `bytes` is
  /// the memory that it needs without its headers. Call it at most once. Errors: `resource_exhausted`.
  result<void> admit(request_kind kind, std::size_t bytes = 0);
  bool is_admitted_call() const { return is_admitted_call_; }
  /// Makes a graceful shutdown wait for this request.
  void delay_shutdown() { tracked_ = limits_.track_call(); }

  /// Counts `bytes` more of a message that the handler is assembling, until `release_input`. Above
  /// `max_small_message_bytes`, an authenticated client must also reserve the message in `memory`.
  void hold_input(std::size_t bytes) {
    input_bytes_ += bytes;
    count_buffers();
  }
  void release_input() {
    input_bytes_ = 0;
    count_buffers();
  }
  /// Must be called when the exchange's buffers have changed.
  void count_buffers();
  eviction_pool::member& waiting_memory() { return waiting_; }

  /// The request's memory. It covers first the body, then the decoded parameters, and finally the response.
  const memory_ptr& memory();
  const runtime::budget_ptr& node_memory() const { return limits_.node_memory(); }
  memory_ptr new_memory() { return std::make_shared<permit>(account().memory); }
  /// Lets go of `memory()`, which the router or a job on the worker pool may still be using.
  void renew_memory() { memory_ = nullptr; }

  /// Runs `work` on the client's share of the worker pool. Once it has started, it may outlive the request,
  /// so it must own what it uses, including the permit for its memory.
  template <class Work>
  task<std::invoke_result_t<Work&>> run_on_pool(Work work) {
    auto granted = co_await account().pool_jobs.acquire();
    auto granted_by_port = co_await limits_.pool_jobs().acquire();
    co_return co_await on_pool(
        [](Work& job, async_semaphore::permit&, async_semaphore::permit&) { return job(); }, std::move(work),
        std::move(granted), std::move(granted_by_port));
  }
  /// Returns the result of `work`, which processes `bytes` of data. Large inputs go to `run_on_pool`.
  template <class Work>
  task<std::invoke_result_t<Work&>> convert(std::size_t bytes, Work work) {
    if (bytes <= max_bytes_on_event_loop) co_return work();
    co_return co_await run_on_pool(std::move(work));
  }

  /// Gives access to the request body; see `body_reader`.
  http::exchange& exchange() { return exchange_; }
  notification body_arrived, output_sent;
  /// When the request was read from its socket, and when it got its turn on the event loop.
  time_point read_at{}, started_at = never;
  sender_kind sender = unknown_sender;  // as of `read_at`

  /// Lets a page of `origin` read the response.
  void allow_origin(std::string_view origin, bool allows_cookies);
  /// Sends a complete response, or status 429 if its body does not fit in the client's memory budget.
  void send(reply content, header_list headers = {});
  void fail(const error& failure) { send(error_reply(failure)); }
  /// Like `send`, but compresses the body if the client accepts that.
  task<> compress_and_send(reply content);

  /// Starts a response of unknown length, with status 200.
  void start_stream(header_list headers);
  bool has_response_started() const { return outcome_.status != 0; }
  void write(std::string data);
  /// Applies backpressure: if more than a few small messages are queued, waits until they have been sent.
  task<> wait_for_output();
  std::size_t unsent_bytes() const { return exchange_.unsent_bytes(); }
  void finish(header_list trailers = {});
  /// Ends the response so that the client sees it as incomplete.
  void abort();

 private:
  bool is_unauthenticated() const { return !account_ || account_->is_unauthenticated; }
  void remember_sender();
  result<void> claim_connection(request_kind kind);
  void release_quota();
  error reject(end_reason reason);
  void add_cors_headers(header_list& headers) const;
  void on_response_ended();

  http::exchange& exchange_;
  executor& tasks_;
  connection_info& connection_;
  const endpoint client_;
  const time_point arrived_at_;
  client_limits& limits_;
  account_ptr account_;  // null until it is needed
  memory_ptr memory_;    // likewise
  permit slot_, admitted_memory_, tracked_;
  bool is_admitted_call_ = false;
  eviction_pool::member waiting_;
  const std::size_t head_bytes_;
  std::size_t input_bytes_ = 0;
  bool has_claim_ = false;
  bool is_output_reserved_ = false;  // in `memory_`
  std::string allowed_origin_;       // empty if no other site's page may read the response
  bool allows_cookies_ = false;
  request_outcome outcome_;
};

}  // namespace troupe::http
