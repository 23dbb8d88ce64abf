#include "http/port/request_server.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <kj/common.h>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/timer.hpp>

#include "actors/clock.hpp"
#include "base/escape.hpp"
#include "base/json_writer.hpp"
#include "base/url.hpp"
#include "http/port/forwarded_for.hpp"

namespace troupe::http {

namespace {

/// How long a shutdown waits for clients to react: to a GOAWAY, or by reading the last responses.
constexpr duration client_grace_period = 1s;

limits http_limits_of(const gateway::options& config) {
  return {.max_header_bytes = config.max_header_bytes,
          .max_concurrent_streams = config.max_concurrent_streams,
          .header_timeout = config.header_timeout,
          .idle_timeout = config.idle_timeout,
          .write_timeout = config.write_timeout,
          .max_connection_age = config.max_connection_age};
}

/// The line omits the query, which may hold the call's parameters.
std::string format_access_log(const endpoint& client, const std::string& request_line,
                              const request_outcome& outcome, duration elapsed) {
  constexpr unsigned client_closed_request = 499;  // as in nginx
  return "access: client=" + format_ip_address(client) +
         " principal=" + json_string(outcome.principal.empty() ? "-" : outcome.principal) +
         " request=" + json_string(request_line) +
         " status=" + std::to_string(outcome.status == 0 ? client_closed_request : outcome.status) +
         " code=" + to_string(outcome.has_ended ? outcome.error_code : code::cancelled) +
         " bytes=" + std::to_string(outcome.body_bytes) +
         " duration_us=" + std::to_string(to_micros(elapsed));
}

}  // namespace

class request_server::connection final : public connection_handler {
 public:
  connection(request_server& owner, connection_id id, const endpoint& peer)
      : owner_(owner), id_(id), info_{owner.port_.connections, id, peer, "", owner.is_draining_} {
    info_.accepted_at = runtime::now();
    owner_.connections_.emplace(id, &info_);
  }
  ~connection() override {
    if (!has_sent_request_ && setup_wait_ > 0s)
      owner_.on_timeout(unknown_sender, setup_wait_, first_input_at_, {});
    owner_.connections_.erase(id_);
    --owner_.connection_count_;
    owner_.port_.connections.remove(id_);
  }

  connection_info& info() { return info_; }

  bool refuses_stream(std::size_t pending) override {
    const auto now = info_.waiting_since;  // saves reading the clock
    const auto waiting = info_.waiting_requests[info_.sender()] + pending;
    if (!owner_.queues_[info_.sender()].rejects_arrival(waiting, info_.last_timeout, now)) return false;
    owner_.count_shed_request(now);
    return true;
  }
  std::unique_ptr<exchange_handler> on_request(exchange& new_exchange) override;
  std::string describe_rejection(unsigned status, std::string_view reason) override {
    const auto status_code = status == 431 ? code::resource_exhausted : code::invalid_argument;
    return error_reply(error{status_code, std::string(reason)}).body;
  }

  void on_tls_established(const net::tls_server_session& tls) override {
    if (!tls.peer()) return;
    info_.certificate_principal = short_name(tls.peer()->identity);
    const auto scope = owner_.tasks_.enter();
    certificate_watch_ = close_when_untrusted(tls.peer()->expires, tls.trust_anchor());
    certificate_watch_.start();
  }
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
  /// Closes the connection within two seconds after the client's certificate stops being valid: the wall
  /// clock has reached `expiry` (in seconds since the Unix epoch), or `trust_anchor` has been removed from
  /// `client_ca`.
  task<> close_when_untrusted(std::int64_t expiry, std::string trust_anchor) {
    while (runtime::wall_time() / 1s < expiry && owner_.port_.certificate->current()->trusts(trust_anchor))
      co_await sleep(1s);
    // Closing the connection destroys this task, so it must happen afterwards.
    owner_.tasks_.queue()->post([weak_server = std::weak_ptr(owner_.server_), id = id_] {
      if (const auto server = weak_server.lock()) server->close_connection(id);
    });
  }

  request_server& owner_;
  const connection_id id_;
  connection_info info_;
  bool has_sent_request_ = false;
  time_point first_input_at_ = never;
  duration setup_wait_{0};  // the total wait for the loop before the first request
  task<> certificate_watch_;
};

class request_server::request_handler final : public exchange_handler {
 public:
  request_handler(request_server& owner, connection& source, http::exchange& exchange)
      : owner_(owner),
        connection_(source.info()),
        request_(exchange, source.info(),
                 find_client(source.info().peer, exchange.request().headers, owner.trusted_proxies_),
                 owner.port_.limits, owner.port_.config, owner.tasks_) {
    request_.sender = connection_.sender();
    request_.read_at = connection_.waiting_since;
    source.info().uses_http2 = request_.head().version == version::http_2;
    if (const auto& head = request_.head(); owner.port_.config.access_log)
      request_line_ = head.method + " " + std::string(without_query(head.target)) + " " +
                      std::string(to_string(head.version));
    const auto scope = owner_.tasks_.enter();
    task_ = run();
    task_.start();
  }
  ~request_handler() override {
    const auto sender =
        connection_.sender() == unauthenticated_sender ? unauthenticated_sender : request_.sender;
    if (!request_.has_response_started() || request_.outcome().error_code == code::deadline_exceeded)
      owner_.on_timeout(sender, std::min(request_.started_at, runtime::now()) - request_.arrived_at(),
                        request_.arrived_at(), connection_.last_timeout);
    else
      owner_.queues_[sender].on_response();
    // A pipelined request has waited for this one, not for the event loop.
    if (!connection_.uses_http2) connection_.input_arrived_at = connection_.waiting_since = runtime::now();
    if (!request_line_.empty())
      owner_.port_.node.shared->log->info(format_access_log(
          request_.client(), request_line_, request_.outcome(), runtime::now() - request_.arrived_at()));
  }

  void on_readable() override {
    const auto scope = owner_.tasks_.enter();
    request_.body_arrived.notify();
  }
  void on_writable() override {
    const auto scope = owner_.tasks_.enter();
    request_.output_sent.notify();
  }

 private:
  task<> run() {
    auto& queue = owner_.queues_[request_.sender];
    if (!owner_.tasks_.has_time_left()) {
      queue.push(connection_.waiting_requests[request_.sender]);
      KJ_DEFER(queue.pop(connection_.waiting_requests[request_.sender]));
      const bool has_turn = co_await request_.wait_for_turn();
      if (!has_turn) {
        queue.on_full(connection_.last_timeout, runtime::now());
        owner_.count_shed_request(runtime::now());
        co_return request_.refuse();
      }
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
  connection_info& connection_;
  client_request request_;
  std::string request_line_;  // empty unless the request is logged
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
      queues_(sender_kinds, loop_queue({port.config.max_calls, port.config.max_concurrent_streams},
                                       std::bind_front(&net::event_loop::busy_time, &tasks.loop()),
                                       runtime::wall_time() - runtime::now().time_since_epoch())) {
  for (const auto& range : port.config.trusted_proxies)
    trusted_proxies_.push_back(ip_range::parse(range).value());
  server_ = std::make_shared<server>(tasks.loop(), http_limits_of(port.config));
}

request_server::~request_server() = default;

void request_server::serve(accepted_connection accepted) {
  ++connection_count_;
  tasks_.dispatch([this, client = std::make_shared<accepted_connection>(std::move(accepted))] {
    const auto tls = port_.certificate ? port_.certificate->current() : nullptr;
    server_->add_connection(client->id, std::move(client->socket), tls.get(),
                            std::make_unique<connection>(*this, client->id, client->peer));
  });
}

void request_server::close_connection(connection_id id) {
  tasks_.dispatch([this, id] { server_->close_connection(id); });
}

result<void> request_server::check_wait(client_request& request, std::optional<duration> timeout) {
  auto& source = request.connection();
  source.last_timeout = timeout;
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
  count_shed_request(now);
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

void request_server::count_shed_request(time_point now) {
  ++*port_.shed_requests;
  log_overload(now);
}

void request_server::log_overload(time_point now) {
  if (now < next_overload_log_) return;
  next_overload_log_ = now + 10s;
  port_.node.shared->log->warn(port_.name +
                               ": the event loop is overloaded, so calls and new connections are shed; add "
                               "gateways, or raise event_loops");
}

void request_server::drain(std::function<void()> on_drained) {
  if (!std::exchange(is_draining_, true)) server_->drain();
  // An HTTP/2 connection closes once its client has seen the GOAWAY. Until then, more requests may be on
  // their way.
  const auto has_http2_connections = [this] {
    return std::ranges::any_of(connections_, [](const auto& entry) { return entry.second->uses_http2; });
  };
  tasks_.spawn(wait_for_clients(has_http2_connections, std::move(on_drained)));
}

void request_server::close(std::function<void()> on_closed) {
  if (!std::exchange(is_draining_, true)) server_->drain();
  for (const auto& entry : connections_) entry.second->rejects_calls = true;
  tasks_.spawn(wait_for_clients([this] { return server_->has_unsent_output(); }, std::move(on_closed)));
}

task<> request_server::wait_for_clients(std::function<bool()> is_busy, std::function<void()> on_done) {
  const auto grace_end = runtime::now() + client_grace_period;
  co_await sleep(1ms);  // lets the loop read the requests on sockets that it has only just received
  while (!port_.limits.is_idle() || (is_busy() && runtime::now() < grace_end)) co_await sleep(1ms);
  on_done();
}

}  // namespace troupe::http
