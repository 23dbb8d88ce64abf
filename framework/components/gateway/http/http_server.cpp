#include "gateway/http/http_server.hpp"

#include <algorithm>
#include <new>
#include <string>
#include <utility>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/timer.hpp>

#include "actors/clock.hpp"
#include "base/escape.hpp"
#include "base/json_writer.hpp"
#include "base/url.hpp"
#include "gateway/error_filter.hpp"
#include "gateway/http/request_headers.hpp"
#include "http/codec/uri.hpp"

namespace troupe::gateway {

namespace {

http::limits http_limits_of(const options& config) {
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

class http_server::connection final : public http::connection_handler {
 public:
  connection(http_server& owner, connection_id id, const endpoint& peer)
      : owner_(owner), id_(id), info_{owner.port_.connections, id, peer, "", owner.is_draining_} {
    owner_.connections_.emplace(id, &info_);
  }
  ~connection() override {
    owner_.connections_.erase(id_);
    --owner_.connection_count_;
    owner_.port_.connections.remove(id_);
  }

  connection_info& info() { return info_; }

  std::unique_ptr<http::exchange_handler> on_request(http::exchange& new_exchange) override;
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
  void on_tls_failed(const error& reason) override {
    if (reason.code == code::unauthenticated) owner_.port_.certificate->log_rejection(reason);
  }
  void on_input(duration arrival_time) override {
    const auto now = runtime::now();
    info_.input_arrived_at =
        std::max(now - runtime::wall_age(arrival_time), std::exchange(info_.waiting_since, now));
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

  http_server& owner_;
  const connection_id id_;
  connection_info info_;
  task<> certificate_watch_;
};

class http_server::request_handler final : public http::exchange_handler {
 public:
  request_handler(http_server& owner, connection& source, http::exchange& exchange)
      : owner_(owner),
        connection_(source.info()),
        request_(exchange, source.info(),
                 find_client(source.info().peer, exchange.request().headers, owner.trusted_proxies_),
                 owner.port_.limits, owner.config_, owner.tasks_) {
    source.info().uses_http2 = request_.head().version == http::version::http_2;
    if (const auto& head = request_.head(); owner.port_.serves_calls && owner.config_.access_log)
      request_line_ = head.method + " " + std::string(without_query(head.target)) + " " +
                      std::string(to_string(head.version));
    const auto scope = owner_.tasks_.enter();
    task_ = run();
    task_.start();
  }
  ~request_handler() override {
    // A pipelined request has waited for this one, not for the event loop.
    if (!connection_.uses_http2) connection_.input_arrived_at = connection_.waiting_since = runtime::now();
    if (!request_line_.empty())
      owner_.node_.info(format_access_log(request_.client(), request_line_, request_.outcome(),
                                          runtime::now() - request_.arrived_at()));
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
    if (!owner_.tasks_.has_time_left()) {
      const bool has_turn = co_await request_.wait_for_turn();
      if (!has_turn) co_return request_.refuse();
    }
    request_.loop_delay = runtime::now() - request_.arrived_at();
    const auto& config = owner_.config_;
    const auto normalized = http::normalize_path(request_.head().target);
    std::string_view path;
    if (normalized)
      path = remove_path_prefix(*normalized,
                                owner_.port_.serves_calls ? config.path_prefix : std::string_view());
    const auto protocol = select_protocol(request_, path, config);
    if (!normalized) co_return protocol->fail(error{code::not_found, normalized.error().message});
    try {
      co_await owner_.routes_.serve(request_, *protocol, path);
    } catch (const request_failure& failure) {
      protocol->fail(failure);
    } catch (const std::bad_alloc&) {
      const error failure{
          code::resource_exhausted,
          "the gateway ran out of memory, and the call may have been executed; give the process more "
          "memory or lower gateway.max_buffer_bytes"};
      owner_.port_.log_internal_error(failure.message);
      protocol->fail(failure);
    } catch (...) {
      const error failure{code::internal, "the gateway " + describe_current_exception()};
      if (config.error_detail == error_detail_level::full)
        owner_.port_.log_internal_error(escape_log_entry(failure.message));
      protocol->fail(error_filter(config, "", owner_.port_.log_internal_error).apply(failure));
    }
  }

  http_server& owner_;
  connection_info& connection_;
  client_request request_;
  std::string request_line_;  // empty unless the request is logged
  task<> task_;
};

std::unique_ptr<http::exchange_handler> http_server::connection::on_request(http::exchange& new_exchange) {
  return std::make_unique<request_handler>(owner_, *this, new_exchange);
}

http_server::http_server(port_state& port, http_routes& routes, executor& tasks, const options& config,
                         const node_interface& node)
    : port_(port), routes_(routes), tasks_(tasks), config_(config), node_(node) {
  if (port.serves_calls)
    for (const auto& range : config.trusted_proxies)
      trusted_proxies_.push_back(ip_range::parse(range).value());
  server_ = std::make_shared<http::server>(tasks.loop(), http_limits_of(config));
}

http_server::~http_server() = default;

void http_server::serve(accepted_connection accepted) {
  ++connection_count_;
  tasks_.dispatch([this, client = std::make_shared<accepted_connection>(std::move(accepted))] {
    const auto tls = port_.certificate ? port_.certificate->current() : nullptr;
    server_->add_connection(client->id, std::move(client->socket), tls.get(),
                            std::make_unique<connection>(*this, client->id, client->peer));
  });
}

void http_server::close_connection(connection_id id) {
  tasks_.dispatch([this, id] { server_->close_connection(id); });
}

void http_server::drain() {
  if (!std::exchange(is_draining_, true)) server_->drain();
}

bool http_server::has_http2_connections() const {
  return std::ranges::any_of(connections_, [](const auto& entry) { return entry.second->uses_http2; });
}

void http_server::reject_calls() {
  drain();
  for (const auto& entry : connections_) entry.second->rejects_calls = true;
}

}  // namespace troupe::gateway
