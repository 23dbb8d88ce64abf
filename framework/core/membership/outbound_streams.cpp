#include "membership/outbound_streams.hpp"

#include <algorithm>
#include <utility>

#include "membership/codec/gossip_codec.hpp"
#include "membership/swim/member_feed.hpp"
#include "membership/swim/seeds.hpp"
#include "runtime/clock.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

namespace troupe::membership {

namespace {

constexpr duration handshake_timeout = std::chrono::seconds(3);
constexpr duration address_check_timeout = std::chrono::seconds(5);
constexpr duration subscription_timeout = 3 * member_feed::heartbeat_interval;
constexpr duration ping_timeout = std::chrono::seconds(1);
/// Includes the syncs that are still connecting. All seeds fit, so that dead ones cannot crowd out a live
/// one.
constexpr std::size_t max_outbound_syncs = seeds::max_seeds + 16;
constexpr std::size_t max_established_syncs = 8;
constexpr std::size_t max_outbound_pings = 16;

/// Builds the error for a connection that closed early. If the peer completed the handshake but sent nothing
/// more, a likely cause is that the peer does not accept the way in which this node encrypted its message.
error no_response_error(bool is_silent_after_handshake, const std::string& reason) {
  return {code::unavailable, !is_silent_after_handshake
                                 ? reason
                                 : "the peer stopped responding after the handshake (" + reason +
                                       "); it may require another cluster key; if so, set this node's "
                                       "'keyring' option to the current keyring file"};
}

}  // namespace

outbound_streams::outbound_streams(const runtime::node_context& shared, swim& protocol, actions& out,
                                   security::gossip_encryption& encryption, const std::uint64_t& cluster,
                                   delegate& handler)
    : shared_(shared),
      swim_(protocol),
      actions_(out),
      encryption_(encryption),
      cluster_hash_(cluster),
      delegate_(handler),
      loop_(shared.engine.loop()) {}

// --- Opening streams -------------------------------------------------------------------------------

void outbound_streams::start_sync(endpoint address) {
  // An unresponsive seed node is retried every second. Allow only one unanswered sync per address, so that
  // the retries cannot use up `max_outbound_syncs`.
  for (const auto& [stream_id, stream] : outbound_)
    if (stream.kind == purpose::sync && !stream.has_responded && stream.address == address) return;
  if (count(purpose::sync) < max_outbound_syncs) return dial(purpose::sync, address);
  ++failures_.syncs;
  swim_.sync_failed();
}

void outbound_streams::start_ping(identity target, endpoint address) {
  if (count(purpose::ping) < max_outbound_pings) return dial(purpose::ping, address, target);
  ++failures_.pings;
  delegate_.on_ping_result(target, false);
}

bool outbound_streams::set_subscriptions(const std::set<endpoint>& addresses) {
  auto missing = addresses;
  std::vector<net::connection*> unwanted;
  for (auto& [stream_id, stream] : outbound_) {
    if (stream.kind != purpose::subscription || missing.erase(stream.address) > 0) continue;
    stream.succeeded = true;
    unwanted.push_back(stream.connection.get());
  }
  for (auto* connection : unwanted) connection->close("the subscription is no longer needed");
  if (missing.empty() || is_closed_) return true;
  dial(purpose::subscription, *missing.begin());
  return false;
}

std::size_t outbound_streams::count(purpose kind) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(outbound_, [kind](const auto& entry) { return entry.second.kind == kind; }));
}

void outbound_streams::dial(purpose kind, endpoint address, identity ping_target) {
  if (is_closed_) return;
  outbound_stream stream{.kind = kind, .address = address, .ping_target = ping_target};
  auto connection = shared_.connector_for(loop_).dial(address, *this);
  if (!connection) {
    if (kind == purpose::sync) swim_.sync_failed();
    return report_failure(stream, connection.error());
  }
  stream.deadline = runtime::now() + (kind == purpose::ping            ? ping_timeout
                                      : kind == purpose::address_check ? address_check_timeout
                                                                       : handshake_timeout);
  stream.connection = std::move(*connection);
  stream.connection->tag = ++last_stream_id_;
  outbound_.emplace(last_stream_id_, std::move(stream)).first->second.connection->start();
}

// --- Messages --------------------------------------------------------------------------------------

void outbound_streams::on_open(net::connection& connection) {
  (void)connection.send(wire::handshake_frame(shared_.make_hello()), net::connection::when_full::append);
}

void outbound_streams::on_frames(net::connection& connection, std::vector<wire::frame>& frames) {
  auto& stream = outbound_.at(connection.tag);
  for (auto& frame : frames) {
    if (const auto status = read_frame(stream, std::move(frame)); !status)
      connection.close(status.error().message);
    if (connection.state() != net::connection::phase::open) break;
  }
  delegate_.flush_actions();
}

result<void> outbound_streams::read_frame(outbound_stream& stream, wire::frame frame) {
  if (stream.connection->auth_expiry() <= runtime::wall_time() / 1s)
    return {code::unauthenticated, stream.connection->auth_expiry_reason()};
  const auto parsed = wire::open(std::move(frame), shared_.connection_limits.frames);
  if (!parsed) return parsed.error();
  const auto& message = **parsed;
  if (!stream.is_established) return read_welcome(stream, message), result<void>{};
  if (message.kind() == wire::frame_kind::sync) handle_message(stream, wire::read_sync(message));
  return {};
}

void outbound_streams::read_welcome(outbound_stream& stream, const wire::message& response) {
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
  stream.encryption = encryption_.make_outbound_stream(welcome->from, stream.address);
  stream.encryption.is_plaintext = stream.connection->authentication() == net::peer_auth::none;
  stream.encryption.is_certified_client = stream.connection->peer_identity() != nullptr &&
                                          shared_.certificate_principal &&
                                          shared_.certificate_principal->kind != principal_kind::node;
  if (stream.kind == purpose::subscription) return request_members(stream);
  if (stream.ping_target.node) {
    // A node pings its own name to look for another process, so it must not take its own response for proof.
    if (welcome->from != stream.ping_target || welcome->from == shared_.self)
      return stream.connection->close("a different process is listening at this address");
    // A joining node that lacks the primary key could not read gossip, and no peer would send it that key.
    if (const auto* key = encryption_.keys().primary();
        key != nullptr && stream.kind == purpose::address_check && !encryption_.exchanges_keyrings())
      stream.encryption.used_key = key->id;
    (void)send(stream, swim_.make_tcp_ping(stream.ping_target));
    return;
  }
  const auto is_syncing = [](const auto& entry) { return entry.second.session.has_value(); };
  stream.is_busy =
      std::cmp_greater_equal(std::ranges::count_if(outbound_, is_syncing), max_established_syncs);
  if (stream.is_busy) return stream.connection->close("enough other membership exchanges are in flight");
  stream.deadline = runtime::now() + sync_timeout;
  sync_message opening;
  stream.session.emplace(swim_.begin_sync(stream.address, opening));
  (void)send(stream, opening);
}

bool outbound_streams::send(outbound_stream& stream, const sync_message& message) {
  const auto bytes = encryption_.encrypt(stream.encryption, encode(message, cluster_hash_));
  auto& connection = *stream.connection;  // Remains valid even if closing it destroys `stream`.
  if (bytes.empty()) {
    connection.close("no cluster key is available to encrypt the message");
    return false;
  }
  (void)connection.send(wire::encode(wire::sync_bytes{bytes}), net::connection::when_full::append);
  return connection.state() == net::connection::phase::open;
}

void outbound_streams::request_members(outbound_stream& stream) {
  stream.deadline = runtime::now() + subscription_timeout;
  (void)send(stream, {.kind = sync_kind::subscribe});
}

void outbound_streams::handle_message(outbound_stream& stream, std::span<const std::byte> bytes) {
  stream.has_responded = true;
  std::vector<std::byte> unused_response;
  const auto plaintext = encryption_.decrypt(stream.encryption, bytes, unused_response);
  const auto message = plaintext ? decode_sync(*plaintext, cluster_hash_) : plaintext.error();
  if (!message) {
    ++failures_.malformed_messages;
    stream.rejection = message.error();
    return stream.connection->close(message.error().message);
  }
  if (stream.ping_target.node) {
    stream.succeeded = message->kind == sync_kind::pong && message->from == stream.ping_target;
    if (stream.succeeded) report_ping(stream, true);
    return stream.connection->close(stream.succeeded ? "ping acknowledged"
                                                     : "a different process is listening at this address");
  }
  if (stream.kind == purpose::sync) return continue_sync(stream, *message);
  if (message->kind != sync_kind::list && message->kind != sync_kind::changes) {
    ++failures_.malformed_messages;
    return stream.connection->close("the peer responded to a subscription with another kind of message");
  }
  delegate_.on_member_list(stream.address, *message);
  request_members(stream);
}

void outbound_streams::continue_sync(outbound_stream& stream, const sync_message& message) {
  const auto response = swim_.receive_sync(*stream.session, message, runtime::now(), actions_);
  if (!response) {
    ++failures_.malformed_messages;
    return stream.connection->close(response.error().message);
  }
  if (*response && !send(stream, **response)) return;
  if (!stream.session->is_done()) return;
  stream.succeeded = !stream.session->was_rejected();
  stream.is_busy = !stream.succeeded;
  if (stream.succeeded) delegate_.on_sync_settled(stream.address, message.member_count > 0);
  stream.connection->close(stream.succeeded ? "sync complete"
                                            : "the peer has declined the membership exchange");
}

// --- Closing streams -------------------------------------------------------------------------------

void outbound_streams::on_closed(net::connection& connection, const std::string& reason) {
  auto entry = outbound_.extract(connection.tag);
  auto& stream = entry.mapped();
  loop_.dispose(std::move(stream.connection));
  if (stream.kind == purpose::subscription && stream.succeeded) return;
  const auto rejection = connection.rejection();
  const bool should_try_next_key =
      encryption_.finish_stream(stream.encryption) || rejection == net::auth_rejection::this_credential;
  if (stream.session)
    swim_.end_sync(*stream.session);
  else if (stream.kind == purpose::sync)
    swim_.sync_failed();
  if (should_try_next_key && stream.kind != purpose::ping)
    dial(stream.kind, stream.address, stream.ping_target);
  else if (stream.is_busy)
    ++failures_.syncs;
  else if (!stream.succeeded)
    report_failure(stream, rejection == net::auth_rejection::all_credentials
                               ? error{code::unauthenticated, reason}
                               : stream.rejection.value_or(no_response_error(
                                     stream.is_established && !stream.has_responded, reason)));
  delegate_.flush_actions();
}

void outbound_streams::report_ping(const outbound_stream& stream, bool is_acked) {
  if (stream.kind == purpose::address_check)
    return delegate_.on_address_checked(stream.ping_target, is_acked);
  delegate_.on_ping_result(stream.ping_target, is_acked);
}

void outbound_streams::report_failure(const outbound_stream& stream, const error& reason) {
  shared_.log->debug("a membership connection to {} failed: {}", to_string(stream.address), reason.message);
  ++(stream.kind == purpose::ping ? failures_.pings : failures_.syncs);
  const bool is_unanswered = stream.encryption.last_sent && !stream.has_responded;
  if (is_unanswered && stream.kind == purpose::address_check)
    return delegate_.on_key_missing(stream.ping_target);
  if (stream.ping_target.node) return report_ping(stream, false);
  if (reason.code == code::unauthenticated || (is_unanswered && stream.kind == purpose::sync))
    delegate_.on_rejected(stream.address, reason);
  if (stream.kind == purpose::sync && !stream.is_slow) delegate_.on_sync_settled(stream.address, false);
  if (stream.kind == purpose::sync) return delegate_.on_sync_failed(stream.address, reason);
  delegate_.on_subscription_ended(stream.address, reason);
}

void outbound_streams::close_expired(time_point now, const std::string& reason) {
  std::vector<net::connection*> overdue;
  for (auto& [stream_id, stream] : outbound_) {
    if (now < stream.deadline) continue;
    // A socket waits to become writable until the peer's kernel has accepted the connection.
    stream.is_slow = stream.is_established || !stream.connection->watched_events().writable;
    overdue.push_back(stream.connection.get());
  }
  for (auto* connection : overdue) connection->close(reason);
}

time_point outbound_streams::next_deadline() const {
  auto next = never;
  for (const auto& [stream_id, stream] : outbound_) next = std::min(next, stream.deadline);
  return next;
}

void outbound_streams::close_all(const std::string& reason) {
  is_closed_ = true;  // Set first, because closing a connection may trigger a retry.
  close_expired(never, reason);
}

}  // namespace troupe::membership
