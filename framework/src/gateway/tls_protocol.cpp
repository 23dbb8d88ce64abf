#include "gateway/tls_protocol.hpp"

#include <stdexcept>
#include <utility>

#include "gateway/tls_stream.hpp"
#include "net/os_interface.hpp"

namespace troupe::gateway {

namespace {

constexpr auto tls_handshake_timeout = 10 * kj::SECONDS;

}  // namespace

tls_protocol::tls_protocol(const options& config, const node_interface& node, kj::Timer& timer,
                           kj::Own<protocol> inner)
    : files_{config.certificate, config.certificate_key, config.client_ca},
      node_(node),
      timer_(timer),
      inner_(kj::mv(inner)),
      loaded_version_(security::version_of(files_)) {
  if (!files_.authority.empty() && node_.cluster.empty())
    throw std::runtime_error(
        "gateway.client_ca needs the cluster's name to verify client certificates; set the option 'cluster'");
  auto loaded = net::tls_server_config::read(files_, node_.cluster);
  if (!loaded) throw std::runtime_error(loaded.error().message);
  tls_ = std::move(*loaded);
}

void tls_protocol::reload_if_changed() {
  if (timer_.now() < next_check_) return;
  next_check_ = timer_.now() + 1 * kj::SECONDS;
  auto version = security::version_of(files_);
  if (version == loaded_version_) return;
  auto loaded = net::tls_server_config::read(files_, node_.cluster);
  if (loaded) {
    tls_ = std::move(*loaded);
    loaded_version_ = std::move(version);
    reload_error_.clear();
  } else if (std::exchange(reload_error_, loaded.error().message) != loaded.error().message) {
    node_.warn("cannot reload the gateway's certificate, so the previous one stays in use: " + reload_error_);
  }
}

void tls_protocol::log_rejection(const error& reason) {
  if (timer_.now() < next_warning_) return;
  next_warning_ = timer_.now() + 10 * kj::SECONDS;
  node_.warn("the gateway rejected a client certificate: " + reason.message);
}

kj::Promise<void> tls_protocol::wait_until_untrusted(std::int64_t expiry, std::string trust_anchor) {
  reload_if_changed();
  const auto now = net::os_interface::current().wall_time(net::os_interface::clock_precision::exact) / 1s;
  if (now >= expiry || !tls_.trusts(trust_anchor)) return kj::READY_NOW;
  return timer_.afterDelay(1 * kj::SECONDS).then([this, expiry, trust_anchor = std::move(trust_anchor)] {
    return wait_until_untrusted(expiry, trust_anchor);
  });
}

kj::Promise<void> tls_protocol::serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                                      const std::string&) {
  reload_if_changed();
  auto stream = kj::heap<tls_stream>(kj::mv(connection), tls_);
  auto handshake = timer_.timeoutAfter(tls_handshake_timeout, stream->handshake());
  return handshake.then([this, client,
                         stream = kj::mv(stream)](const result<void>& outcome) mutable -> kj::Promise<void> {
    if (!outcome) {
      if (outcome.error().code == code::unauthenticated) log_rejection(outcome.error());
      return kj::READY_NOW;
    }
    const auto peer = stream->peer();
    if (!peer) return inner_->serve(kj::mv(stream), client, "");
    auto untrusted = wait_until_untrusted(peer->expires, stream->trust_anchor());
    return inner_->serve(kj::mv(stream), client, short_name(peer->identity)).exclusiveJoin(kj::mv(untrusted));
  });
}

}  // namespace troupe::gateway
