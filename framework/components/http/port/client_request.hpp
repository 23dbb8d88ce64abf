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
#include "http/port/connection_table.hpp"
#include "http/port/executor.hpp"
#include "http/port/message_memory.hpp"
#include "http/port/reply.hpp"

namespace troupe::http {

/// Converting or compressing a typical message of this size takes well under a millisecond.
inline constexpr std::size_t max_bytes_on_event_loop = 32u << 10;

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

/// Marks a connection as busy, and counts it against the share of one client, until it is destroyed.
class connection_claim {
 public:
  connection_claim(connection_table& table, connection_id id, permit share)
      : table_(table), id_(id), share_(std::move(share)) {
    table_.begin_request(id_);
  }
  connection_claim(const connection_claim&) = delete;
  ~connection_claim();

 private:
  connection_table& table_;
  const connection_id id_;
  const permit share_;
};

/// What a connection's previous request has shown about its client.
enum sender_kind : std::uint8_t {
  unknown_sender,
  authenticated_sender,
  unauthenticated_sender,
  sender_kinds
};

/// What the server knows about a connection.
struct connection_info {
  connection_table& table;
  connection_id id;
  endpoint peer;
  std::string
      certificate_principal;  // the principal in a verified client certificate; empty if there is none
  /// Set for a connection that was opened during a drain, and for all connections once the port closes.
  /// Until then, older connections are served, because their clients may not have received GOAWAY yet.
  bool rejects_calls = false;
  bool uses_http2 = false;
  /// Admits one request at a time that is not a call, so that a full pool cannot block health probes or hide
  /// why a request was rejected.
  runtime::budget_ptr own_slot = std::make_shared<runtime::budget>(1);
  /// The requests in flight that are charged to a client share this claim.
  std::weak_ptr<connection_claim> claim = {};
  /// The account of the latest admitted request. It stays null if a trusted proxy forwards the requests.
  account_ptr last_account = nullptr;
  /// When the most recently read bytes reached this machine. A busy event loop reads them much later.
  time_point input_arrived_at{};
  /// Since when the connection has been ready for its next input. It bounds the next `input_arrived_at`.
  time_point waiting_since{};
  std::array<std::size_t, sender_kinds> waiting_requests{};  // for each `loop_queue`
  std::optional<duration> last_timeout{};                    // as stated in the latest call
  time_point accepted_at{};
  bool has_made_call = false;

  sender_kind sender() const {
    if (!last_account) return unknown_sender;
    return last_account->is_unauthenticated ? unauthenticated_sender : authenticated_sender;
  }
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
  client_request(http::exchange& exchange, connection_info& connection, const endpoint& client,
                 client_limits& limits, const gateway::options& config, executor& tasks);

  const request_head& head() const { return exchange_.request(); }
  std::string_view header(std::string_view name) const { return head().headers.get(name); }
  /// Returns true for GET and HEAD.
  bool is_read() const { return head().method == "GET" || head().method == "HEAD"; }
  connection_info& connection() const { return connection_; }
  const endpoint& client() const { return client_; }
  time_point arrived_at() const { return arrived_at_; }
  request_outcome& outcome() { return outcome_; }
  /// See `executor::yield_if_busy`.
  executor::yield_awaiter yield_if_busy() { return yield_as(account()); }
  /// Waits until the event loop has time for this new request. Its sender is not known yet, so the wait is
  /// charged like the connection's previous request. Returns false if too many requests are waiting.
  task<bool> wait_for_turn();

  /// Charges the request to `principal` instead of the pool for unauthenticated requests. Call it before
  /// `admit` and `memory`. Errors: `resource_exhausted` if the client keeps its share of the connections
  /// busy.
  result<void> charge_to(std::string_view principal);
  client_account& account();
  /// Takes a slot in the request's account. Errors: `resource_exhausted`.
  result<permit> acquire(slot kind);
  /// Like `acquire`, but holds the slot until the response has been sent, in place of the previous one. From
  /// now on, an unauthenticated request has `tuning::unauthenticated_timeout`. A stream or watch instead has
  /// that time for each `wait_for_output`, and for the end of its response.
  result<void> admit(slot kind);
  bool is_admitted() const { return slot_.size() > 0; }

  /// The request's memory. It covers first the body, then the decoded parameters, and finally the response.
  const memory_ptr& memory();
  memory_ptr new_memory() { return std::make_shared<permit>(account().memory); }
  /// Lets go of `memory()`, which the router or a job on the worker pool may still be using.
  void renew_memory() { memory_ = nullptr; }

  /// Runs `work` on the client's share of the worker pool. Once it has started, it may outlive the request,
  /// so it must own what it uses, including the permit for its memory.
  template <class Work>
  task<std::invoke_result_t<Work&>> run_on_pool(Work work) {
    auto granted = co_await account().pool_jobs.acquire();
    co_return co_await on_pool([](Work& job, async_semaphore::permit&) { return job(); }, std::move(work),
                               std::move(granted));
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
  /// Sends status 429 for a request that has no slot. It has no body, which would stay in memory for as long
  /// as the client withholds flow-control credit.
  void refuse() { send({.status = 429, .body = ""}); }
  /// Sends `failure` as JSON, or refuses the request if it has no slot and cannot get one.
  void fail(const error& failure);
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
  executor::yield_awaiter yield_as(const client_account& payer);
  void add_cors_headers(header_list& headers) const;
  void on_response_ended();
  /// Does nothing if the request is authenticated, or already has a deadline.
  void start_deadline();
  void clear_deadline();

  http::exchange& exchange_;
  executor& tasks_;
  connection_info& connection_;
  const endpoint client_;
  const time_point arrived_at_;
  client_limits& limits_;
  const gateway::options& config_;
  account_ptr account_;  // null until it is needed
  memory_ptr memory_;    // likewise
  permit slot_;
  std::shared_ptr<connection_claim> claim_;
  bool has_deadline_ = false;
  std::string allowed_origin_;  // empty if no other site's page may read the response
  bool allows_cookies_ = false;
  request_outcome outcome_;
};

}  // namespace troupe::http
