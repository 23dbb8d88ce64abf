#include "membership/sync_streams.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/hash.hpp>
#include <troupe/detail/wire/stream.hpp>

#include "membership/codec/gossip_codec.hpp"
#include "runtime/clock.hpp"
#include "wire/control_frame_builder.hpp"
#include "wire/hello.hpp"

namespace troupe::membership {

namespace {

constexpr duration handshake_timeout = std::chrono::seconds(3);
constexpr duration sync_timeout = std::chrono::seconds(10);
constexpr duration ping_timeout = std::chrono::seconds(1);
constexpr std::size_t max_outbound_syncs = 8;
constexpr std::size_t max_outbound_pings = 16;
constexpr std::size_t max_inbound_syncs = 1024;

/// Checks a message against the sender's certificate. A node may send only under its own id, and a sender
/// that is not a node may read the member list but not change it. Errors: permission_denied.
result<void> authorize_message(const principal& sender, const membership::sync_message& message) {
  const bool is_node = sender.kind == principal_kind::node;
  const auto sender_id = is_node ? node_id_of(sender.cluster, sender.name) : node_id();
  if (message.from.node && message.from.node != sender_id)
    return {code::permission_denied,
            to_string(sender) + " may not send membership messages on behalf of another node"};
  if (!is_node && (!message.updates.empty() || !message.tombstones.empty()))
    return {code::permission_denied,
            to_string(sender) + " may not change cluster membership because it is not a node"};
  return {};
}

/// Builds the error for a peer that closed the connection without responding. After the handshake, a likely
/// cause is that the peer requires encryption and this node sent plaintext.
error no_response_error(bool is_established, const std::string& reason) {
  return {code::unavailable, !is_established
                                 ? reason
                                 : "the peer stopped responding after the handshake (" + reason +
                                       "); it may require encrypted gossip; if so, give this node the "
                                       "cluster key with the 'keyring' option"};
}

}  // namespace

sync_streams::sync_streams(const runtime::node_context& shared, security::gossip_encryption& encryption,
                           const std::uint64_t& cluster, delegate& handler)
    : shared_(shared),
      encryption_(encryption),
      cluster_hash_(cluster),
      delegate_(handler),
      loop_(shared.engine.loop()) {}

// --- Outbound streams ------------------------------------------------------------------------------

void sync_streams::start_sync(endpoint address) {
  // An unresponsive seed node is retried every second. Allow only one pending handshake per address, so that
  // the retries cannot use up `max_outbound_syncs`.
  const auto is_pending = [&](const auto& entry) {
    return !entry.second.ping_target.node && !entry.second.is_established && entry.second.address == address;
  };
  if (std::none_of(outbound_.begin(), outbound_.end(), is_pending)) dial(address, {}, handshake_timeout);
}

void sync_streams::start_ping(identity target, endpoint address) { dial(address, target, ping_timeout); }

void sync_streams::dial(endpoint address, identity ping_target, duration timeout) {
  if (is_closed_) return;
  const bool is_ping = static_cast<bool>(ping_target.node);
  const bool is_at_limit = is_ping ? pings_in_flight_ >= max_outbound_pings
                                   : outbound_.size() - pings_in_flight_ >= max_outbound_syncs;
  auto connection =
      is_at_limit ? result<std::unique_ptr<net::connection>>(
                        code::resource_exhausted, "too many membership exchanges or pings are in flight")
                  : shared_.connector_for(loop_).dial(address, *this);
  if (!connection) {
    ++(is_ping ? counters_.failed_pings : counters_.failed_syncs);
    shared_.log->debug("cannot open a gossip connection to {}: {}", to_string(address),
                       connection.error().message);
    if (is_ping) return delegate_.on_ping_result(ping_target, delegate::ping_result::failed);
    delegate_.on_sync_not_started();
    if (!is_at_limit) delegate_.on_sync_failed(address, connection.error());
    return;
  }
  const auto stream_id = ++last_stream_id_;
  auto& stream = outbound_[stream_id];
  pings_in_flight_ += is_ping ? 1 : 0;
  stream.address = address;
  stream.ping_target = ping_target;
  stream.deadline = runtime::now() + timeout;
  stream.connection = std::move(*connection);
  stream.connection->tag = stream_id;
  stream.connection->start();
}

void sync_streams::on_open(net::connection& connection) {
  (void)connection.send(wire::control_frame_builder(shared_.make_hello()),
                        net::connection::when_full::append);
}

void sync_streams::on_frames(net::connection& connection, std::vector<wire::frame>& frames) {
  auto& stream = outbound_.at(connection.tag);
  for (auto& frame : frames) {
    if (const auto status = read_frame(stream, std::move(frame)); !status)
      connection.close(status.error().message);
    if (connection.state() != net::connection::phase::open) break;
  }
  delegate_.flush_actions();
}

result<void> sync_streams::read_frame(outbound_stream& stream, wire::frame frame) {
  const auto parsed = wire::open(std::move(frame), shared_.connection_limits.frames);
  if (!parsed) return parsed.error();
  const auto& message = **parsed;
  if (!stream.is_established) return read_welcome(stream, message), result<void>{};
  if (message.kind() != wire::frame_kind::item) return {};
  const auto payload = wire::read_sync(message);
  if (!payload) return payload.error();
  handle_message(stream, *payload);
  return {};
}

void sync_streams::read_welcome(outbound_stream& stream, const wire::message& response) {
  const auto welcome = wire::read_welcome(response);
  const auto negotiated =
      welcome ? wire::negotiate(*welcome, shared_.make_hello(), stream.connection->peer_identity())
              : welcome.error();
  if (!negotiated) {
    stream.rejection = negotiated.error();
    return stream.connection->close("the peer rejected this node: " + negotiated.error().message);
  }
  stream.is_established = true;
  delegate_.on_handshake(welcome->cluster);
  stream.encryption = encryption_.make_outbound_stream(welcome->from);
  stream.encryption.is_plaintext = stream.connection->authentication() == net::peer_auth::none;
  if (stream.ping_target.node) {
    if (welcome->from != stream.ping_target)
      return stream.connection->close("a different process is listening at this address");
    (void)send(stream, delegate_.make_ping(stream.ping_target));
    return;
  }
  stream.deadline = runtime::now() + sync_timeout;
  membership::sync_message opening;
  stream.session.emplace(delegate_.begin_sync(stream.address, opening));
  (void)send(stream, opening);
}

bool sync_streams::send(outbound_stream& stream, const membership::sync_message& message) {
  const auto bytes = encryption_.encrypt(stream.encryption, membership::encode(message, cluster_hash_));
  auto& connection = *stream.connection;  // Remains valid even if closing it destroys `stream`.
  if (bytes.empty()) {
    connection.close("no cluster key is available to encrypt the message");
    return false;
  }
  (void)connection.send(wire::sync_frame(bytes), net::connection::when_full::append);
  return connection.state() == net::connection::phase::open;
}

result<membership::sync_message> sync_streams::decode_message(
    security::gossip_encryption::stream_state& encryption, std::span<const std::byte> bytes,
    std::vector<std::byte>& final_message) {
  const auto plaintext = encryption_.decrypt(encryption, bytes, final_message);
  if (!plaintext) return plaintext.error();
  return membership::decode_sync(*plaintext, cluster_hash_);
}

void sync_streams::handle_message(outbound_stream& stream, std::span<const std::byte> bytes) {
  std::vector<std::byte> final_message;
  const auto message = decode_message(stream.encryption, bytes, final_message);
  if (!message) {
    ++counters_.malformed_messages;
    stream.rejection = message.error();
    return stream.connection->close(message.error().message);
  }
  if (stream.ping_target.node) {
    stream.succeeded = message->kind == membership::sync_kind::pong && message->from == stream.ping_target;
    if (stream.succeeded) delegate_.on_ping_result(stream.ping_target, delegate::ping_result::acked);
    return stream.connection->close(stream.succeeded ? "ping acknowledged"
                                                     : "a different process is listening at this address");
  }
  const auto response = delegate_.receive_sync(*stream.session, *message);
  if (!response) {
    ++counters_.malformed_messages;
    return stream.connection->close(response.error().message);
  }
  if (*response && !send(stream, **response)) return;
  if (!stream.session->is_done()) return;
  stream.succeeded = !stream.session->was_rejected();
  stream.is_peer_busy = !stream.succeeded;
  stream.connection->close(stream.succeeded ? "sync complete"
                                            : "the peer is busy with other membership exchanges");
}

void sync_streams::on_closed(net::connection& connection, const std::string& reason) {
  auto entry = outbound_.extract(connection.tag);
  auto& stream = entry.mapped();
  const bool is_ping = static_cast<bool>(stream.ping_target.node);
  pings_in_flight_ -= is_ping ? 1 : 0;
  loop_.dispose(std::move(stream.connection));
  const auto rejection = connection.rejection();
  const bool should_try_next_key =
      encryption_.finish_stream(stream.encryption) || rejection == net::auth_rejection::this_credential;
  if (!stream.succeeded) {
    ++(is_ping ? counters_.failed_pings : counters_.failed_syncs);
    shared_.log->debug("{} with {} failed: {}", is_ping ? "TCP fallback ping" : "sync",
                       to_string(stream.address), reason);
  }
  if (stream.session)
    delegate_.end_sync(*stream.session);
  else if (!is_ping && !stream.succeeded)
    delegate_.on_sync_not_started();
  if (is_ping && !stream.succeeded)
    delegate_.on_ping_result(stream.ping_target, delegate::ping_result::failed);
  if (should_try_next_key && !is_ping)
    start_sync(stream.address);
  else if (!is_ping && !stream.succeeded && !stream.is_peer_busy)
    delegate_.on_sync_failed(
        stream.address, rejection == net::auth_rejection::all_credentials
                            ? error{code::unauthenticated, reason}
                            : stream.rejection.value_or(no_response_error(stream.is_established, reason)));
  delegate_.flush_actions();
}

// --- Inbound streams -------------------------------------------------------------------------------

void sync_streams::on_inbound_message(std::uint64_t stream_id, const std::optional<principal>& peer,
                                      std::span<const std::byte> message, const responder& respond) {
  if (!inbound_.contains(stream_id) && inbound_.size() >= max_inbound_syncs) {
    ++counters_.rejected;
    return respond({}, "the limit of " + std::to_string(max_inbound_syncs) +
                           " concurrent inbound membership exchanges is reached");
  }
  auto& inbound = inbound_[stream_id];
  if (!inbound.session) {
    auto session = delegate_.serve_sync();
    if (!session) {
      inbound_.erase(stream_id);
      return respond({}, session.error().message);
    }
    inbound.session.emplace(std::move(*session));
    inbound.encryption = encryption_.make_inbound_stream();
    if (peer && peer->kind != principal_kind::node) inbound.session->client_id = hash_of(to_string(*peer));
    // A client (a peer that is not a node) has presented a certificate, so it need not encrypt its messages
    // with the cluster key.
    inbound.encryption.allows_plaintext = inbound.session->client_id.has_value();
    inbound.deadline = runtime::now() + sync_timeout;
  }
  std::vector<std::byte> final_message;
  auto request = decode_message(inbound.encryption, message, final_message);
  if (const auto authorized = request && peer ? authorize_message(*peer, *request) : result<void>();
      !authorized)
    request = authorized.error();
  auto response = request ? delegate_.receive_sync(*inbound.session, *request)
                          : result<std::optional<membership::sync_message>>(request.error());
  if (!response) {
    ++counters_.malformed_messages;
    respond(std::move(final_message), response.error().message);
  } else if (*response) {
    auto bytes = encryption_.encrypt(inbound.encryption, membership::encode(**response, cluster_hash_));
    respond(std::move(bytes), {});
  }
  delegate_.flush_actions();
}

void sync_streams::end_inbound(inbound_stream& stream) {
  if (stream.session) delegate_.end_sync(*stream.session);
}

void sync_streams::on_inbound_closed(std::uint64_t stream_id) {
  auto entry = inbound_.extract(stream_id);
  if (!entry) return;
  end_inbound(entry.mapped());
  delegate_.flush_actions();
}

// --- Timeouts and shutdown -------------------------------------------------------------------------

void sync_streams::tick(time_point now) {
  std::vector<net::connection*> overdue;
  for (auto& [stream_id, stream] : outbound_)
    if (now >= stream.deadline) overdue.push_back(stream.connection.get());
  for (auto* connection : overdue) connection->close("timed out");
  for (auto next = inbound_.begin(); next != inbound_.end();) {
    const auto entry = next++;
    if (now < entry->second.deadline) continue;
    end_inbound(entry->second);
    inbound_.erase(entry);
  }
}

time_point sync_streams::next_deadline() const {
  auto next = never;
  for (const auto& [stream_id, stream] : outbound_) next = std::min(next, stream.deadline);
  for (const auto& [stream_id, stream] : inbound_) next = std::min(next, stream.deadline);
  return next;
}

void sync_streams::close_all(const std::string& reason) {
  is_closed_ = true;  // Set first, because closing a connection may trigger a retry.
  std::vector<net::connection*> connections;
  for (auto& [stream_id, stream] : outbound_) connections.push_back(stream.connection.get());
  for (auto* connection : connections) connection->close(reason);
}

void sync_streams::append_counters(event_counts& counts) const {
  counts.insert(counts.end(), {{"gossip_malformed_syncs", counters_.malformed_messages},
                               {"gossip_rejected_sync_connections", counters_.rejected},
                               {"gossip_failed_syncs", counters_.failed_syncs},
                               {"gossip_failed_tcp_fallback_pings", counters_.failed_pings}});
}

}  // namespace troupe::membership
