#include "upstream.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <functional>
#include <utility>

#include <sys/un.h>

#include <troupe/node.hpp>
#include <troupe/offload.hpp>

#include "net/clock.hpp"

namespace troupe::attach {

namespace {

/// Health checks normally cause input once per second, so a longer silence starts a probe.
constexpr duration probe_after = 1250ms;
/// How long a server may be unresponsive before its non-idempotent calls fail too. They cannot be retried, so
/// they lose nothing by waiting.
constexpr duration lost_after = 30s;
constexpr duration spare_connection_timeout = 5s;

result<std::vector<net::socket_address>> look_up(const std::string& address) {
  std::vector<net::socket_address> found;
  if (address.starts_with(unix_prefix)) {
    sockaddr_un name{.sun_family = AF_UNIX, .sun_path = {}};
    if (address.copy(name.sun_path, sizeof name.sun_path, unix_prefix.size()) == sizeof name.sun_path)
      return error{code::invalid_argument, "the path is too long for a Unix socket"};
    std::memcpy(&found.emplace_back(net::socket_address{.size = sizeof name}).storage, &name, sizeof name);
    return found;
  }
  const auto endpoints = net::resolve(address);
  if (!endpoints) return endpoints.error();
  for (const auto& location : *endpoints) found.push_back(net::to_socket_address(location));
  return found;
}

result<http::tls_client_config> read_tls_files(const options& config) {
  return http::tls_client_config::read(config.server_ca, {config.client_certificate, config.client_key});
}

}  // namespace

upstream::upstream(const options& config, const runtime::node_context& node)
    : scheme(config.server_tls ? "https" : "http"),
      authority(!config.server_name.empty()               ? config.server_name
                : config.address.starts_with(unix_prefix) ? "localhost"
                                                          : config.address),
      max_message_bytes(node.connection_limits.frames.max_message_size),
      memory(node.memory),
      response_memory(make_memory_share(memory, runtime::memory_percent::attached_responses)),
      window_memory(make_memory_share(memory, runtime::memory_percent::attached_windows)),
      unary_memory(make_memory_share(memory, runtime::memory_percent::attached_calls)),
      stream_memory(make_memory_share(memory, runtime::memory_percent::attached_streams)),
      config_(config),
      loop_(node.engine.loop()) {
  if (!config.server_tls) return;
  auto tls = read_tls_files(config);
  if (!tls) throw start_error(tls.error());
  tls_ = *std::move(tls);
}

task<> upstream::resolve() {
  auto found = co_await on_thread(look_up, config_.address);
  if (found)
    addresses_ = *std::move(found);
  else if (addresses_.empty())
    on_dial_failed(found.error().message);
  if (!tls_ || net::now() < tls_read_at_ + 1s) co_return;
  auto tls = co_await on_thread(read_tls_files, std::cref(config_));
  if (tls) tls_ = *std::move(tls);
  tls_read_at_ = net::now();
}

http::http2_client_session* upstream::find_session() const {
  for (const auto& connection : connections_)
    if (connection->session.has_room()) return &connection->session;
  return nullptr;
}

bool upstream::is_connected() const {
  return std::ranges::any_of(connections_,
                             [](const auto& connection) { return connection->session.is_usable(); });
}

task<result<http::http2_client_session*>> upstream::connect() {
  for (const auto earlier_failures = failed_dials_;;) {
    if (status.current_phase() == server_status::phase::unresponsive)
      co_return error{code::unavailable, status.problem_of("")};
    if (auto* const session = find_session()) co_return session;
    for (const auto& connection : connections_)
      if (connection->session.is_usable() && connection->session.is_idle())
        co_return error{code::unavailable, "the gRPC server allows no concurrent streams; raise its limit"};
    if (failed_dials_ == earlier_failures) dial();
    if (failed_dials_ != earlier_failures || dialing_ == nullptr)
      co_return error{code::unavailable, dial_failure_};
    co_await changed.wait();
  }
}

void upstream::dial() {
  if (dialing_ != nullptr || addresses_.empty()) return;
  const auto& address = addresses_.front();
  net::owned_fd socket(::socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (socket.get() < 0 || (::connect(socket.get(), address.get(), address.size) != 0 && errno != EINPROGRESS))
    return on_dial_failed(net::describe_errno(errno));
  std::optional<http::tls_client_session> tls;
  if (const auto name = split_host_port(authority); tls_)
    tls.emplace(*tls_, name ? name->host : authority).offer_http2();
  connections_.push_back(std::make_unique<server_connection>(loop_, std::move(socket), std::move(tls),
                                                             std::bind_front(&upstream::on_changed, this)));
  dialing_ = connections_.back().get();
  dialed_at_ = net::now();
}

void upstream::on_dial_failed(const std::string& reason) {
  if (!addresses_.empty()) std::rotate(addresses_.begin(), addresses_.begin() + 1, addresses_.end());
  if (++failed_addresses_ < addresses_.size()) return dial();
  failed_addresses_ = 0;
  ++failed_dials_;
  dial_failure_ = "cannot connect to the gRPC server at " + config_.address + ": " + reason;
  if (!is_connected()) status.on_gone(dial_failure_);
  changed.notify();
}

void upstream::on_changed(server_connection& connection) {
  const auto& reason = connection.session.close_reason();
  const bool was_dialing = dialing_ == &connection,
             was_connected = std::exchange(was_connected_, is_connected());
  if (was_dialing) dialing_ = nullptr;
  if (was_dialing && reason.empty()) failed_addresses_ = 0;
  if (was_connected_ && !was_connected) ++generation_;
  changed.notify();
  if (reason.empty()) return;
  const auto position =
      std::ranges::find(connections_, &connection, [](const auto& owned) { return owned.get(); });
  loop_.dispose(std::move(*position));
  connections_.erase(position);
  if (was_dialing) return on_dial_failed(reason);
  // GOAWAY may only limit the age of a connection. The next dial shows whether the server is stopping.
  if (!was_connected_ && !connection.session.has_received_goaway())
    status.on_gone("the connection to the gRPC server was lost: " + reason);
}

// A health check may wait for a worker thread, so a late response proves nothing. The handshake of a new
// connection needs no worker. Nor does a PING, but gRPC servers disconnect a client that sends more than a
// few.
void upstream::check_connections(time_point now) {
  for (const auto& connection : connections_) last_input_ = std::max(last_input_, connection->last_input);
  if (!connections_.empty() && now - last_input_ > probe_after) dial();
  const auto silence = dialing_ != nullptr ? now - std::max(dialed_at_, last_input_) : duration::zero();
  const bool is_frozen = silence >= config_.unresponsive_after;
  status.on_responsiveness(!is_frozen);
  if (is_frozen)
    for (const auto& connection : connections_)
      connection->session.cancel_idempotent("the server does not respond");
  if (dialing_ != nullptr && now - dialed_at_ >= config_.unresponsive_after + lost_after) {
    while (is_frozen && connections_.size() > 1) connections_.front()->close("the server does not respond");
    dialing_->close("the server does not respond");
  }
  const auto* const preferred = find_session();
  for (auto i = connections_.size(); i-- > 0;)
    if (auto& spare = *connections_[i]; &spare != dialing_ && &spare.session != preferred &&
                                        spare.session.is_idle() &&
                                        now - spare.last_input > spare_connection_timeout)
      spare.close("the connection is no longer needed");
  changed.notify();
}

void upstream::disconnect(const std::string& reason) {
  addresses_.clear();
  dial_failure_ = reason;
  while (!connections_.empty()) connections_.back()->close(reason);
}

void upstream::report_load(load_metrics report) {
  const auto now = net::now();
  if (report.empty() || now < load_reported_at + 100ms) return;
  load = std::move(report);
  load_reported_at = now;
  changed.notify();
}

}  // namespace troupe::attach
