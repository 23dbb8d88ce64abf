#include "http/port/request_server.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <kj/common.h>

#include <troupe/combinators.hpp>
#include <troupe/detail/api/exception_message.hpp>
#include <troupe/timer.hpp>

#include "base/escape.hpp"
#include "base/json_writer.hpp"
#include "base/url.hpp"
#include "http/port/client_address.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"

namespace troupe::http {

namespace {

/// How long a shutdown waits for clients to react: to a GOAWAY, or by reading the last responses.
constexpr duration client_grace_period = 1s;
constexpr std::size_t max_waiting_unauthenticated_bytes = 128u << 20;
/// A connection with more new requests than this yields to the others, unless its client is known.
constexpr std::size_t max_modest_requests = 32;

limits http_limits_of(const gateway::options& config) {
  return {.max_header_bytes = config.max_header_bytes,
          // The streams of a connection must not make its calls wait in the client.
          .max_concurrent_streams = static_cast<std::uint32_t>(config.max_streams + config.max_streams / 8 +
                                                               config.max_calls + 100),
          .header_timeout = config.header_timeout,
          .idle_timeout = config.idle_timeout,
          .write_timeout = config.write_timeout,
          .max_connection_age = config.max_connection_age};
}

}  // namespace

class request_server::connection final : public connection_handler {
 public:
  connection(request_server& owner, connection_id id, const endpoint& peer)
      : owner_(owner),
        charge_(owner.port_.connections, id, peer, owner.pools_,
                [&owner, id] { owner.close_connection(id); }),
        info_{charge_, id, peer, ""} {
    info_.accepted_at = runtime::now();
    owner_.connections_.emplace(id, &info_);
  }
  ~connection() override {
    if (!has_sent_request_ && setup_wait_ > 0s)
      owner_.on_timeout(unknown_sender, setup_wait_, first_input_at_, {});
    owner_.port_.metrics.count_closed(close_reason_.value_or(end_reason::internal));
    owner_.connections_.erase(info_.id);
    --owner_.connection_count_;
    owner_.port_.connections.remove(info_.id);
  }

  connection_info& info() { return info_; }

  bool refuses_stream(std::size_t pending) override {
    const auto now = info_.waiting_since;  // saves reading the clock
    const auto waiting = info_.waiting_requests[info_.sender] + pending;
    // Eviction runs only after the loop has read from all connections.
    if (pending >= max_modest_requests &&
        owner_.pools_.unauthenticated->would_overflow(pending * call_overhead))
      return true;
    if (!owner_.queues_[info_.sender].rejects_arrival(waiting, info_.last_timeout, now)) return false;
    owner_.log_overload(now);
    return true;
  }
  bool defers_input(std::size_t pending) const override {
    return info_.waiting_requests[info_.sender] + pending > max_modest_requests &&
           (owner_.queues_[info_.sender].size() + pending) * call_overhead >
               owner_.pools_.unauthenticated->limit() / 3;
  }
  std::unique_ptr<exchange_handler> on_request(exchange& new_exchange) override;
  std::string describe_rejection(unsigned status, std::string_view reason) override {
    const auto status_code = status == 431 ? code::resource_exhausted : code::invalid_argument;
    return error_reply(error{status_code, std::string(reason)}).body;
  }
  void on_unhandled_request(unsigned status, end_reason reason) override {
    request_outcome outcome;
    outcome.settle(status, cause_of(reason));
    owner_.record(outcome, info_.peer, "-", info_.input_arrived_at);
  }
  void on_closing(end_reason reason) override { close_reason_ = close_reason_.value_or(reason); }
  /// A session that is destroyed assumes that its client has left, even if the server has closed the
  /// connection.
  end_reason cause_of(end_reason reported) const {
    const bool is_guess = reported == end_reason::client_left && close_reason_ != end_reason::completed;
    return is_guess ? close_reason_.value_or(reported) : reported;
  }

  void on_tls_established(const tls_server_session& tls) override {
    if (!tls.peer()) return;
    info_.certificate_principal = short_name(tls.peer()->identity);
    constexpr std::int64_t max_expiry = duration::max() / 2s;  // A certificate may last until the year 9999.
    const std::chrono::seconds expiry(std::min(tls.peer()->expires, max_expiry));
    info_.certificate = {tls.peer()->trust_anchor, time_point(expiry - runtime::wall_clock_offset())};
    const auto scope = owner_.tasks_.enter();
    certificate_watch_ = close_when_untrusted(*info_.certificate);
    certificate_watch_.start();
  }
  std::size_t handler_count() const override { return info_.handlers; }
  void on_memory(connection_memory used) override { charge_.set_memory(used); }
  void on_tls_deferred() override { owner_.port_.do_handshakes_wait = true; }
  void on_tls_failed(const error& reason) override {
    if (reason.code == code::unauthenticated) owner_.port_.certificate->log_rejection(reason);
  }
  void on_input(duration arrival_time) override {
    const auto now = runtime::now();
    info_.input_arrived_at =
        std::max(now - runtime::wall_age(arrival_time), std::exchange(info_.waiting_since, now));
    if (has_sent_request_) return;
    // TLS handshakes alone can overload the loop, so that no client gets as far as its request.
    first_input_at_ = std::min(first_input_at_, info_.input_arrived_at);
    setup_wait_ += now - info_.input_arrived_at;
  }

 private:
  /// Asks the client to reconnect when its certificate expires or its CA is revoked, and closes the
  /// connection soon afterwards. Until then, calls in flight can complete and streams receive their errors.
  task<> close_when_untrusted(const client_certificate& certificate) {
    const auto& authorities = owner_.port_.certificate->client_authorities();
    (void)co_await with_timeout(certificate.expires_at - runtime::now(),
                                authorities.wait_until_revoked(certificate.trust_anchor))
        .result();
    on_closing(end_reason::unauthenticated);
    owner_.tasks_.queue()->post([weak_server = std::weak_ptr(owner_.server_), id = info_.id] {
      if (const auto server = weak_server.lock()) server->drain_connection(id);
    });
    co_await sleep(2 * client_grace_period);
    // Closing the connection destroys this task, so it must happen afterwards.
    owner_.tasks_.queue()->post([weak_server = std::weak_ptr(owner_.server_), id = info_.id] {
      if (const auto server = weak_server.lock()) server->close_connection(id, end_reason::unauthenticated);
    });
  }

  request_server& owner_;
  connection_charge charge_;
  connection_info info_;
  std::optional<end_reason> close_reason_;
  bool has_sent_request_ = false;
  time_point first_input_at_ = never;
  duration setup_wait_{0};  // the total wait for the loop before the first request
  task<> certificate_watch_;
};

class request_server::request_handler final : public exchange_handler {
 public:
  request_handler(request_server& owner, connection& source, http::exchange& exchange)
      : owner_(owner),
        source_(source),
        connection_(source.info()),
        request_(exchange, source.info(),
                 find_client(source.info().peer, exchange.request().headers, owner.trusted_proxies_),
                 owner.port_.limits, owner.tasks_) {
    request_.sender = connection_.sender;
    request_.read_at = connection_.waiting_since;
    source.info().uses_http2 = request_.head().version == version::http_2;
    if (const auto& head = request_.head(); owner.port_.config.access_log)
      request_line_ = head.method + " " + std::string(without_query(head.target)) + " " +
                      std::string(to_string(head.version));
    const auto scope = owner_.tasks_.enter();
    ++connection_.handlers;
    task_ = run();
    task_.start();
    request_.count_buffers();
  }

  void on_ended(unsigned status, end_reason reason) override {
    --connection_.handlers;
    const auto sender =
        connection_.sender == unauthenticated_sender ? unauthenticated_sender : request_.sender;
    if (!request_.has_response_started() || request_.outcome().error_code == code::deadline_exceeded)
      owner_.on_timeout(sender, std::min(request_.started_at, runtime::now()) - request_.arrived_at(),
                        request_.arrived_at(), connection_.last_timeout);
    else
      owner_.queues_[sender].on_response();
    // A pipelined request has waited for this one, not for the event loop.
    if (!connection_.uses_http2) connection_.input_arrived_at = connection_.waiting_since = runtime::now();
    reason = source_.cause_of(reason);
    if (status == 0 && reason == end_reason::client_left && runtime::now() >= request_.outcome().timeout_from)
      request_.outcome().error_code = code::deadline_exceeded;
    request_.outcome().settle(status, reason);
    owner_.record(request_.outcome(), request_.client(), request_line_, request_.arrived_at());
  }

  void on_readable() override {
    const auto scope = owner_.tasks_.enter();
    request_.body_arrived.notify();
    request_.count_buffers();
  }
  void on_writable() override {
    const auto scope = owner_.tasks_.enter();
    request_.count_buffers();
    request_.output_sent.notify();
  }

 private:
  task<> run() {
    auto& queue = owner_.queues_[request_.sender];
    if (!owner_.tasks_.has_time_left()) {
      queue.push(connection_.waiting_requests[request_.sender]);
      KJ_DEFER(queue.pop(connection_.waiting_requests[request_.sender]));
      // The credentials have not been read yet, so the connection's previous request decides.
      const auto lane = request_.sender == authenticated_sender ? executor::lane::authenticated
                        : connection_.waiting_requests[request_.sender] <= max_modest_requests
                            ? executor::lane::unauthenticated
                            : executor::lane::flood;
      co_await owner_.tasks_.yield_if_busy(lane);
    }
    request_.started_at = runtime::now();
    queue.on_start(request_.started_at - request_.arrived_at(), connection_.last_timeout,
                   request_.started_at);
    try {
      co_await owner_.serve_request_(request_);
    } catch (...) {
      owner_.port_.log_internal_error(escape_log_entry("a request " + describe_current_exception()));
      if (request_.has_response_started()) co_return request_.abort();
      request_.fail({code::internal, "internal error"});
    }
  }

  request_server& owner_;
  const connection& source_;
  connection_info& connection_;
  client_request request_;
  std::string request_line_;  // for the access log, without the query, which may hold parameters
  task<> task_;
};

std::unique_ptr<exchange_handler> request_server::connection::on_request(exchange& new_exchange) {
  has_sent_request_ = true;
  return std::make_unique<request_handler>(owner_, *this, new_exchange);
}

request_server::request_server(port_state& port, executor& tasks, routes serve_request)
    : port_(port),
      tasks_(tasks),
      serve_request_(std::move(serve_request)),
      queues_(sender_kinds,
              loop_queue({port.config.max_calls, http_limits_of(port.config).max_concurrent_streams},
                         std::bind_front(&net::event_loop::busy_time, &tasks.loop()),
                         runtime::wall_time() - runtime::now().time_since_epoch())) {
  for (const auto& range : port.config.trusted_proxies)
    trusted_proxies_.push_back(ip_range::parse(range).value());
  server_ = std::make_shared<server>(tasks.loop(), http_limits_of(port.config));
  pools_ = {make_pool(port.waiting_for_unauthenticated, max_waiting_unauthenticated_bytes),
            make_pool(port.waiting_for_clients, SIZE_MAX)};
}

std::shared_ptr<eviction_pool> request_server::make_pool(runtime::budget_ptr memory, std::size_t max_bytes) {
  const auto evict = [this, weak_server = std::weak_ptr(server_)] {
    if (weak_server.expired()) return;
    if (const auto count = pools_.unauthenticated->evict() + pools_.clients->evict(); count > 0)
      log_eviction_("evicted " + std::to_string(count) +
                    " stalled requests or idle connections to free memory; if "
                    "their clients are legitimate, raise max_memory_bytes or add gateways");
  };
  return std::make_shared<eviction_pool>(std::move(memory), max_bytes, port_.node.shared->engine.loop_count(),
                                         [queue = tasks_.queue(), evict] { queue->post(evict); });
}

void request_server::serve(accepted_connection accepted) {
  ++connection_count_;
  tasks_.dispatch([this, client = std::make_shared<accepted_connection>(std::move(accepted))] {
    const auto tls = port_.certificate ? port_.certificate->current() : nullptr;
    server_->add_connection(client->id, std::move(client->socket), tls.get(),
                            std::make_unique<connection>(*this, client->id, client->peer));
  });
}

void request_server::close_connection(connection_id id) {
  tasks_.dispatch([this, id] { server_->close_connection(id, end_reason::evicted); });
}

result<void> request_server::check_wait(client_request& request, std::optional<duration> timeout) {
  auto& source = request.connection();
  source.last_timeout = timeout;
  // The client's timer has started earlier, so a gRPC client cancels just before the gateway's deadline.
  if (timeout) request.outcome().timeout_from = request.arrived_at() + *timeout / 10 * 9;
  const bool is_first = !std::exchange(source.has_made_call, true);
  // HTTP/2 limits the wait for a turn by refusing streams, which is cheaper.
  const auto now = request.started_at;
  const auto waited =
      (source.uses_http2 ? request.read_at : now) - std::max(request.arrived_at(), source.accepted_at);
  const auto excess = queues_[request.sender].excess_wait(waited, timeout, now);
  if (excess == 0s) return {};
  if (!request.account().is_unauthenticated) port_.throttled_until = now + excess;
  if (is_first) return {};  // Most of its cost has been paid.
  server_->drain_connection(source.id);
  request.blame(end_reason::overloaded);
  log_overload(now);
  return error{code::resource_exhausted,
               "the gateway is overloaded; the call was not executed, so retry it later"};
}

void request_server::on_timeout(sender_kind sender, duration waited, time_point arrived_at,
                                std::optional<duration> timeout) {
  const auto now = runtime::now();
  if (!queues_[sender].on_timeout(waited, now - arrived_at, timeout, now) || sender == unauthenticated_sender)
    return;
  port_.throttled_until = std::max(port_.throttled_until.load(), now);
  log_overload(now);
}

void request_server::record(const request_outcome& outcome, const endpoint& client,
                            std::string_view request_line, time_point arrived_at) {
  counters_.count(outcome);
  if (!port_.config.access_log) return;
  port_.node.shared->log->info(
      "access: client={} principal={} request={} status={} code={} bytes={} duration_us={} reason={}",
      format_ip_address(client), json_string(outcome.principal.empty() ? "-" : outcome.principal),
      json_string(request_line), outcome.status, to_string(outcome.error_code), outcome.body_bytes,
      to_micros(runtime::now() - arrived_at), name_of(outcome.reason));
}

void request_server::log_overload(time_point now) {
  if (now < next_overload_log_) return;
  next_overload_log_ = now + 10s;
  port_.node.shared->log->warn(port_.name +
                               ": the event loop is overloaded, so calls and new connections are shed; add "
                               "gateways, or raise event_loops");
}

void request_server::drain(std::function<void()> on_drained) {
  server_->drain();
  // A connection closes once its client has seen the GOAWAY, or a response with `Connection: close`. Until
  // then, more requests may be on their way.
  tasks_.spawn(wait_for_clients([this] { return !connections_.empty(); }, std::move(on_drained)));
}

void request_server::close(std::function<void()> on_closed) {
  server_->drain();
  for (const auto& entry : connections_) entry.second->rejects_calls = true;
  tasks_.spawn(wait_for_clients([this] { return server_->has_unsent_output(); }, std::move(on_closed)));
}

task<> request_server::wait_for_clients(std::function<bool()> is_busy, std::function<void()> on_done) const {
  const auto grace_end = runtime::now() + client_grace_period;
  co_await sleep(1ms);  // lets the loop read the requests on sockets that it has only just received
  while (!port_.limits.is_idle() || (is_busy() && runtime::now() < grace_end)) co_await sleep(1ms);
  on_done();
}

}  // namespace troupe::http
