#include "router/peer_connections.hpp"

#include <algorithm>
#include <utility>

#include "runtime/clock.hpp"
#include "wire/chunks.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

namespace troupe::router {

namespace {

using when_full = net::connection::when_full;
using keepalive_status = net::keep_alive::status;

// The interval between calls to `check` while any connection exists. It bounds how late a keepalive timeout
// is detected.
constexpr duration check_interval = 50ms;
// If the periodic `check` is late by this much, assume that this process was paused. That time does not
// count toward keepalive timeouts.
constexpr duration local_stall_threshold = 200ms;
constexpr duration connect_timeout = 2s;

bool is_outdated(const net::connection& connection) {
  return connection.credentials() != net::credential_state::current;
}

/// Returns the time until the connection's credentials expire.
duration remaining_validity(const net::connection& connection) {
  constexpr std::int64_t max_expiry = duration::max() / 1s;  // the expiry is INT64_MAX without certificates
  return std::chrono::seconds(std::min(connection.auth_expiry(), max_expiry)) - runtime::wall_time();
}

/// Adds to the `reason` for which a connection has closed. If the peer is the first to end the connection's
/// credentials, it closes the connection without an explanation.
std::string explain_close(const net::connection& connection, const std::string& reason) {
  if (remaining_validity(connection) <= 0s) return connection.auth_expiry_reason();
  if (connection.credentials() == net::credential_state::revoked)
    return reason + "; " + connection.auth_expiry_reason();
  if (!is_outdated(connection)) return reason;
  return reason +
         "; the connection used this node's previous key or certificate, which the peer may have revoked";
}

/// Returns the maximum total size, in bytes, of the partly received messages that a well-behaved peer can
/// have on one connection. The peer interrupts a response only to send one that is smaller than the unsent
/// remainder, so all partial responses add up to less than one maximum-size message. One stream item may be
/// incomplete as well.
std::size_t max_partial_bytes(const wire::frame_limits& limits) {
  return (1 + wire::max_chunked_items) * (limits.max_message_size + wire::max_unchunked_bytes);
}

/// Frees partly received messages whose attempts are no longer in flight, without waiting for more data from
/// the peer.
void discard_abandoned_messages(net::connection& connection, const peer_connections::listener& attempts) {
  connection.filter_partial_messages([&](std::span<const capnp::word> received, std::size_t) {
    const auto attempt = wire::peek_attempt(received);
    return !attempt || attempts.is_in_flight(*attempt, node_id{connection.tag});
  });
}

}  // namespace

// --- Membership ----------------------------------------------------------------------------------------

void peer_connections::update_node(const node_change& change, time_point now) {
  const auto id = change.view.self.node;
  auto& remote = peers_[id];
  const auto has_moved = remote.connection && remote.address != change.address;
  const auto is_gone = change.view.status == node_status::gone;
  // A draining node closes its connections itself, so do not close the connection here when such a node
  // leaves. The membership update that reports the node's exit may arrive before the node's last responses.
  const auto was_draining = remote.view.status == node_status::draining;
  remote.id = id;
  remote.address = change.address;
  remote.view = change.view;
  // Notify the router before closing. Otherwise it would still consider the node usable and redial at once.
  listener_.on_node_change(change.view, now);
  if (remote.connection && (has_moved || (is_gone && !was_draining)))
    remote.connection->close(is_gone ? "the node is no longer a cluster member"
                                     : "the node's address has changed");
  if (is_gone && !remote.connection) peers_.erase(id);
}

peer_connections::node_label peer_connections::label_of(node_id node) const {
  if (node == context_.self.node()) return {context_.name, "local"};
  const auto found = peers_.find(node);
  if (found == peers_.end()) return {to_hex(node.value), ""};
  return {found->second.view.name, to_string(found->second.address)};
}

// --- Opening and closing connections -------------------------------------------------------------------

void peer_connections::dial(node_id node, time_point now) {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return listener_.on_connection_down(node, "the node's address is unknown", now);
  auto& remote = found->second;
  if (remote.connection) {
    if (remote.is_established) listener_.on_connection_up(node, now);
    return;
  }
  if (const auto dialed = open_connection(remote, remote.connection, now); !dialed)
    return listener_.on_connection_down(node, dialed.error().message, now);
  dialed_peers_.insert(node);
  next_check_ = std::min(next_check_, now + check_interval);
}

result<void> peer_connections::open_connection(peer& remote, std::unique_ptr<net::connection>& slot,
                                               time_point now) {
  remote.dial_deadline = now + connect_timeout;
  auto dialed = context_.connector_for(loop_).dial(remote.address, *this);
  if (!dialed) return dialed.error();
  slot = std::move(*dialed);
  slot->tag = remote.id.value;
  slot->start();
  return {};
}

void peer_connections::disconnect(node_id node, const std::string& reason) {
  const auto found = peers_.find(node);
  if (found != peers_.end() && found->second.connection) found->second.connection->close(reason);
}

std::optional<peer_connections::established_connection> peer_connections::find(node_id node,
                                                                               attempt_id attempt) {
  const auto found = peers_.find(node);
  if (found == peers_.end() || !found->second.is_established || !found->second.connection)
    return std::nullopt;
  // The router resends a rejected attempt under the same id, so remove the id from any old connection.
  for (auto& old : found->second.draining) old.attempts.erase(attempt);
  return established_connection{found->second.connection.get(), found->second.features,
                                found->second.max_message_size};
}

net::connection* peer_connections::connection_for(node_id node, attempt_id attempt) {
  const auto found = peers_.find(node);
  if (found == peers_.end() || !found->second.is_established) return nullptr;
  for (const auto& old : found->second.draining)
    if (old.attempts.contains(attempt)) return old.connection.get();
  return found->second.connection.get();
}

void peer_connections::close_all(const std::string& reason) {
  for (auto& [id, remote] : peers_)
    if (remote.connection) remote.connection->close(reason);
}

void peer_connections::on_open(net::connection& connection) {
  // After a key rotation, the old (retired) cluster key is accepted only so that gossip can deliver the new
  // keys. It must not be used for calls.
  if (connection.authentication() == net::peer_auth::retired_key)
    return connection.close(
        "the only cluster key shared with the peer is retired, so it cannot be used for calls");
  (void)connection.send(wire::handshake_frame(context_.make_hello()), when_full::append);
}

void peer_connections::on_closed(net::connection& connection, const std::string& reason) {
  auto& remote = peers_.at(node_id{connection.tag});
  const auto now = runtime::now();
  if (remaining_validity(connection) <= 0s) ++expired_connections_;
  if (&connection != remote.connection.get()) return on_secondary_closed(remote, connection, reason, now);
  if (remote.replacement) remote.replacement->close(reason);
  // Take the old, draining connections out of `remote` before closing them, so that their attempts are
  // reported as lost only once, by `on_connection_down`.
  for (auto& old : std::exchange(remote.draining, {})) {
    old.connection->close(reason);
    loop_.dispose(std::move(old.connection));
  }
  context_.log->debug("connection to {} at {} closed: {}", remote.view.name, to_string(remote.address),
                      reason);
  loop_.dispose(std::move(remote.connection));
  remote.is_established = false;
  remote.dial_deadline = never;
  // If the peer rejected only the credential that was offered, redial immediately. The next connection tries
  // another cluster key, or none.
  if (connection.rejection() == net::auth_rejection::this_credential)
    dial(remote.id, now);
  else
    listener_.on_connection_down(remote.id, explain_close(connection, reason), now);
  listener_.on_batch_end();
}

void peer_connections::on_congestion(net::connection& connection, congestion state) {
  if (&connection != peers_.at(node_id{connection.tag}).connection.get()) return;
  listener_.on_congestion(node_id{connection.tag}, state, runtime::now());
}

// --- Frames --------------------------------------------------------------------------------------------

void peer_connections::on_frames(net::connection& connection, std::vector<wire::frame>& frames) {
  auto& remote = peers_.at(node_id{connection.tag});
  const auto now = runtime::now();
  if (&connection == remote.connection.get()) remote.health.keepalive.on_receive(now);
  if (remote.is_established && &connection != remote.replacement.get()) listener_.on_activity(remote.id, now);
  for (auto& frame : frames) {
    const auto handled = &connection == remote.replacement.get()
                             ? switch_to_replacement(remote, std::move(frame), now)
                             : read_frame(remote, std::move(frame), now);
    if (!handled) {
      ++malformed_frames_;
      connection.close(handled.error().message);
    }
    if (connection.state() != net::connection::phase::open) break;
  }
  listener_.on_batch_end();
}

void peer_connections::on_partial_input(net::connection& connection, std::size_t partial_bytes) {
  if (const auto limit = max_partial_bytes(context_.connection_limits.frames); partial_bytes > limit) {
    ++malformed_frames_;
    return connection.close("the peer's incomplete messages exceed " + std::to_string(limit) +
                            " bytes, which violates the wire format");
  }
  const node_id node{connection.tag};
  const auto now = runtime::now();
  connection.filter_partial_messages([&](std::span<const capnp::word> received, std::size_t bytes) {
    const auto attempt = wire::peek_attempt(received);
    return !attempt || listener_.on_partial_message(node, *attempt, bytes, now);
  });
  listener_.on_batch_end();
}

result<void> peer_connections::read_frame(peer& remote, wire::frame&& frame, time_point now) {
  auto opened = wire::open(std::move(frame), context_.connection_limits.frames);
  if (!opened) return opened.error();
  const auto& message = **opened;
  const auto kind = message.kind();
  if (kind == wire::frame_kind::reply && remote.is_established)
    return listener_.on_response(remote.id, std::move(*opened), now);
  if ((kind == wire::frame_kind::item || kind == wire::frame_kind::credit) && remote.is_established)
    return listener_.on_stream_message(remote.id, std::move(*opened));
  if (kind == wire::frame_kind::pong) return listener_.on_pong(remote.id, now), result<void>{};
  if (!remote.is_established) return complete_handshake(remote, message, now), result<void>{};
  if (kind == wire::frame_kind::load_response)
    listener_.on_load_response(remote.id, wire::read_load_response(message), now);
  else if (kind == wire::frame_kind::go_away)
    on_go_away(remote, wire::read_go_away(message), now);
  else
    return error{code::invalid_argument,
                 "the peer sent a frame that only the client side of a connection may send"};
  return {};
}

result<std::pair<wire::welcome, wire::feature_set>> peer_connections::validate_welcome(
    const peer& remote, const net::connection& connection, const wire::message& message) const {
  auto welcome = wire::read_welcome(message);
  const auto negotiated = welcome
                              ? wire::negotiate(*welcome, context_.make_hello(), connection.peer_identity())
                              : welcome.error();
  if (!negotiated) return error{negotiated.error().code, "handshake rejected: " + negotiated.error().message};
  if (welcome->from.node != remote.id)
    return error{code::failed_precondition,
                 "a different node, " + welcome->name + ", is listening at " + to_string(remote.address)};
  return std::pair(std::move(*welcome), *negotiated);
}

void peer_connections::complete_handshake(peer& remote, const wire::message& message, time_point now) {
  const auto negotiated = validate_welcome(remote, *remote.connection, message);
  if (!negotiated) return remote.connection->close(negotiated.error().message);
  const auto& [welcome, features] = *negotiated;
  remote.is_established = true;
  remote.instance = welcome.from;
  remote.features = features;
  remote.max_message_size = welcome.max_message_size;
  remote.connection->complete_handshake(welcome.frame_kinds);
  remote.dial_deadline = never;
  remote.renewal = link_renewal(remaining_validity(*remote.connection), random_.between(.9, 1));
  context_.log->debug("connected to {} at {} with features {}", welcome.name, to_string(remote.address),
                      to_string(features));
  remote.health = {.keepalive = net::keep_alive(context_.keepalive, now)};
  listener_.on_connection_up(remote.id, now);
}

void peer_connections::on_go_away(peer& remote, wire::go_away notice, time_point now) {
  if (remote.view.status == node_status::gone) return;  // a newer membership update arrived first
  context_.log->info("node {} is draining and accepts no new calls: {}", remote.view.name, notice.reason);
  remote.view.status = node_status::draining;
  listener_.on_node_change(remote.view, now);
}

// --- Replacing a connection ----------------------------------------------------------------------------

void peer_connections::check_replacement(peer& remote, time_point now, close_list& to_close) {
  if (remote.replacement) {
    if (now >= remote.dial_deadline)
      to_close.emplace_back(remote.replacement.get(), "timed out while connecting to the node");
    return;
  }
  if (remote.health.keepalive.is_unresponsive()) {
    // The peer may be healthy, for example if a firewall has lost the state of this connection.
    if (remote.dial_deadline != never && now < remote.dial_deadline) return;
  } else {
    const auto validity = remaining_validity(*remote.connection);
    if (!remote.renewal.is_due(validity, is_outdated(*remote.connection), now)) return;
    remote.renewal.on_dial(validity, now);
  }
  if (const auto dialed = open_connection(remote, remote.replacement, now); !dialed)
    context_.log->debug("could not replace the connection to {}: {}", remote.view.name,
                        dialed.error().message);
}

result<void> peer_connections::switch_to_replacement(peer& remote, wire::frame welcome, time_point now) {
  const auto opened = wire::open(std::move(welcome), context_.connection_limits.frames);
  if (!opened) return opened.error();
  const auto negotiated = validate_welcome(remote, *remote.replacement, **opened);
  if (!negotiated) return remote.replacement->close(negotiated.error().message), result<void>{};
  // The router keeps using the protocol features of the old connection, so the new one must have the same.
  if (negotiated->second != remote.features)
    return remote.replacement->close(
               "the peer's protocol features differ from those of the existing connection"),
           result<void>{};
  const bool is_silent = remote.health.keepalive.is_unresponsive();
  if (!is_silent && !is_outdated(*remote.connection) &&
      remote.replacement->auth_expiry() <= remote.connection->auth_expiry())
    return remote.replacement->close("the certificate has not been renewed yet"), result<void>{};
  remote.replacement->complete_handshake(negotiated->first.frame_kinds);
  std::set<attempt_id> attempts;
  for (const auto attempt : listener_.attempts_on(remote.id))
    if (connection_for(remote.id, attempt) == remote.connection.get()) attempts.insert(attempt);
  const bool was_congested = remote.connection->is_congested();
  const auto time_left = remaining_validity(*remote.connection);
  remote.draining.push_back({std::exchange(remote.connection, std::move(remote.replacement)), remote.health,
                             attempts, is_silent ? now + context_.keepalive.timeout : never});
  remote.dial_deadline = never;
  remote.instance = negotiated->first.from;
  remote.max_message_size = negotiated->first.max_message_size;
  remote.health = {.keepalive = net::keep_alive(context_.keepalive, now)};
  remote.renewal = link_renewal(remaining_validity(*remote.connection), random_.between(.9, 1));
  listener_.on_pong(remote.id, now);
  // A silent connection stays open in case it recovers, but streams that can be resumed leave it at once.
  listener_.on_connection_replaced(remote.id, attempts, is_silent ? duration::zero() : time_left, now);
  if (was_congested) listener_.on_congestion(remote.id, congestion::cleared, now);
  return {};
}

void peer_connections::check_draining(peer& remote, duration local_pause, time_point now,
                                      close_list& to_close) {
  for (auto& [connection, health, attempts, stranded_at] : remote.draining) {
    while (!attempts.empty() && !listener_.is_in_flight(*attempts.begin(), remote.id))
      attempts.erase(attempts.begin());
    discard_abandoned_messages(*connection, listener_);
    health.update(*connection, local_pause, now);
    const auto status = health.keepalive.check(now);
    if (now >= stranded_at) {
      stranded_at = never;
      if (status == keepalive_status::unresponsive) listener_.on_attempts_stranded(remote.id, attempts, now);
    }
    if (attempts.empty())
      to_close.emplace_back(connection.get(), "the connection was replaced");
    else if (remaining_validity(*connection) <= 0s)
      to_close.emplace_back(connection.get(), connection->auth_expiry_reason());
    else if (status == keepalive_status::dead)
      to_close.emplace_back(connection.get(), "the node was unresponsive for too long");
    else if (status == keepalive_status::send_ping)
      (void)connection->send(wire::encode(wire::ping{}), when_full::append);
  }
}

void peer_connections::on_secondary_closed(peer& remote, const net::connection& connection,
                                           const std::string& reason, time_point now) {
  if (&connection == remote.replacement.get()) {
    context_.log->debug("could not replace the connection to {}: {}", remote.view.name, reason);
    return loop_.dispose(std::move(remote.replacement));
  }
  const auto found = std::ranges::find_if(
      remote.draining, [&](const draining_connection& old) { return old.connection.get() == &connection; });
  if (found == remote.draining.end()) return;
  auto closed = std::move(*found);
  remote.draining.erase(found);
  loop_.dispose(std::move(closed.connection));
  if (closed.attempts.empty()) return;
  listener_.on_attempts_lost(remote.id, closed.attempts, explain_close(connection, reason), now);
  listener_.on_batch_end();
}

// --- Periodic checks and keepalive ---------------------------------------------------------------------

void peer_connections::check(time_point now) {
  const bool was_paused = now - next_check_ > local_stall_threshold;
  const auto local_pause = was_paused ? now - next_check_ + check_interval : duration::zero();
  next_check_ = never;
  std::erase_if(dialed_peers_, [this](node_id id) {
    const auto found = peers_.find(id);
    if (found == peers_.end()) return true;
    if (found->second.connection) return false;
    if (found->second.view.status == node_status::gone) peers_.erase(found);
    return true;
  });
  close_list to_close;
  std::vector<identity> alive_peers;
  for (const auto id : dialed_peers_) {
    auto& remote = peers_.at(id);
    if (!remote.connection) continue;
    next_check_ = now + check_interval;
    if (remaining_validity(*remote.connection) <= 0s) {
      to_close.emplace_back(remote.connection.get(), remote.connection->auth_expiry_reason());
      continue;
    }
    if (!remote.is_established) {
      if (now >= remote.dial_deadline)
        to_close.emplace_back(remote.connection.get(), "timed out while connecting to the node");
      continue;
    }
    discard_abandoned_messages(*remote.connection, listener_);
    check_replacement(remote, now, to_close);
    check_draining(remote, local_pause, now, to_close);
    if (remote.health.update(*remote.connection, local_pause, now)) alive_peers.push_back(remote.instance);
    check_keepalive(remote, now, to_close);
  }
  for (const auto& [connection, reason] : to_close) connection->close(reason);
  if (on_peers_alive_ && !alive_peers.empty()) on_peers_alive_(std::move(alive_peers));
}

bool peer_connections::liveness::update(const net::connection& connection, duration local_pause,
                                        time_point now) {
  // Progress on a large message in either direction shows that the peer is alive. Sent bytes count only while
  // more are queued, because the kernel accepts a short write even if the peer is frozen.
  const auto received = connection.delivered_bytes();
  const auto sent = connection.sent_bytes();
  const auto is_uploading = connection.queued_bytes() > 0 && sent != sent_bytes;
  const auto has_received = received != received_bytes;
  keepalive.on_local_pause(local_pause);
  if (is_uploading || has_received) keepalive.on_receive(now);
  received_bytes = received;
  sent_bytes = sent;
  return has_received && local_pause == duration::zero();
}

void peer_connections::ping(node_id node, time_point now) {
  if (const auto target = find(node))
    (void)target->connection->send(wire::encode(wire::ping{to_micros(now.time_since_epoch())}),
                                   when_full::append);
}

void peer_connections::check_keepalive(peer& remote, time_point now, close_list& to_close) {
  const auto stretch =
      context_.keepalive.idle_stretch(std::min(dialed_peers_.size(), listener_.count_equal_peers(remote.id)));
  const auto status = remote.health.keepalive.check(now, stretch * random_.between(.6, 1));
  if (status == keepalive_status::send_ping) {
    ping(remote.id, now);
    listener_.on_keepalive_ping(remote.id, now);
  } else if (status == keepalive_status::became_unresponsive) {
    ++keepalive_timeouts_;
    context_.log->warn("node {} at {} is unresponsive; routing calls to other replicas", remote.view.name,
                       to_string(remote.address));
    listener_.on_unresponsive(remote.id, now);
  } else if (status == keepalive_status::dead) {
    to_close.emplace_back(remote.connection.get(), "the node was unresponsive for too long");
  }
}

// --- Statistics ----------------------------------------------------------------------------------------

void peer_connections::collect_stats(std::vector<runtime::connection_stats>& connection_list,
                                     runtime::counters& counters) const {
  for (const auto& [id, remote] : peers_) {
    if (!remote.connection) continue;
    const auto* state = !remote.is_established                      ? "connecting"
                        : remote.health.keepalive.is_unresponsive() ? "unresponsive"
                                                                    : "open";
    connection_list.push_back(runtime::make_connection_stats(*remote.connection, remote.view.name,
                                                             to_string(remote.address), state));
    for (const auto& old : remote.draining)
      connection_list.push_back(runtime::make_connection_stats(*old.connection, remote.view.name,
                                                               to_string(remote.address), "draining"));
  }
  using enum metric_kind;
  counters.insert(
      counters.end(),
      {{counter, "malformed_responses", malformed_frames_, "Responses that could not be decoded"},
       {counter, "outbound_credentials_ended", expired_connections_,
        "Outbound connections closed for expired or revoked credentials"},
       {counter, "keepalive_timeouts", keepalive_timeouts_, "Keepalive pings without a response"}});
}

}  // namespace troupe::router
