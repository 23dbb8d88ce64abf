#include "server/ingress.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "net/unix_socket.hpp"
#include "runtime/clock.hpp"
#include "wire/call.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"
#include "wire/stream.hpp"

namespace troupe::server {

using when_full = net::connection::when_full;

namespace {

/// Builds the identity of a peer. `certified` is the identity in the peer's certificate, or null if it has
/// none. A client with a certificate gets its name from there, because the name that it sends is not
/// verified.
sender make_sender(const identity& id, const std::string& name, const principal* certified, bool has_key) {
  using authentication = security::peer::authentication;
  if (certified == nullptr)
    return {.id = id, .name = name, .peer = {has_key ? authentication::shared_key : authentication::none}};
  return {.id = id,
          .name = certified->kind == principal_kind::node ? name : short_name(*certified),
          .peer_identity = *certified,
          .peer = {authentication::certified, short_name(*certified)}};
}

/// The limit on partially received bytes from a peer that authenticated with a retired cluster key. Such a
/// peer may only exchange membership state, through which it obtains the current key.
constexpr std::size_t max_retired_key_bytes = 1u << 20;
constexpr const char* retired_key_message =
    "the peer uses a retired cluster key, which only allows it to fetch the current key";
constexpr const char* missing_key_message =
    "this cluster requires a cluster key: set the 'keyring' option or TROUPE_KEYRING, or run the program "
    "in the directory where troupe up was run";

}  // namespace

ingress::ingress(const runtime::node_context& shared, net::event_loop& loop, const server::options& options,
                 connection_registry& registry, const service_table& services, request_dispatcher& dispatcher,
                 collaborators callbacks)
    : shared_(shared),
      options_(options),
      registry_(registry),
      services_(services),
      dispatcher_(dispatcher),
      callbacks_(std::move(callbacks)),
      loop_(loop),
      local_requests_(std::make_shared<runtime::inbox<wire::frame>>()),
      log_error_(shared.log, "connections") {
  auto local_sender =
      make_sender(shared.self, shared.name,
                  shared.certificate_principal ? &*shared.certificate_principal : nullptr, true);
  local_sender.peer.is_local = true;
  // Handlers can produce responses faster than this loop delivers them, so they need backpressure here too.
  local_sender.budget = registry.make_budget();
  local_session_.caller = std::make_shared<const sender>(std::move(local_sender));
}

// --- Connection lifecycle ------------------------------------------------------------------------------

void ingress::start(std::function<void()> wake) { local_requests_->open(std::move(wake)); }

void ingress::start_accepting() {
  for (const auto& listener : listeners_) listener->start();
}

void ingress::stop_accepting() {
  accepting_ = false;
  for (const auto& listener : listeners_) listener->stop();
}

void ingress::close(const std::string& reason) {
  local_requests_->close();
  std::vector<net::connection*> open_connections;
  for (auto& [id, peer] : connections_) open_connections.push_back(peer.connection.get());
  for (auto* connection : open_connections) connection->close(reason);
  for (auto& listener : std::exchange(listeners_, {})) loop_.dispose(std::move(listener));
}

error ingress::connection_limit_error() const {
  return {code::resource_exhausted, "node " + shared_.name + " has reached its limit of " +
                                        std::to_string(options_.max_connections) +
                                        " inbound connections (server.max_connections)"};
}

void ingress::on_open(net::connection& connection) {
  if (connections_.at(connection.tag).is_over_limit) reject(connection, connection_limit_error());
}

void ingress::reject(net::connection& connection, const error& reason) {
  connection.send(wire::handshake_frame(wire::rejection{reason}), when_full::append);
  connection.close("the connection was rejected");
}

void ingress::on_closed(net::connection& connection, const std::string& reason) {
  ++counters_.closed;
  auto entry = connections_.extract(connection.tag);
  auto& peer = entry.mapped();
  set_partial_bytes(peer, 0);
  if (peer.session.caller == nullptr) ++counters_.incomplete_handshakes;
  if (connection.failed_to_open()) {
    ++counters_.failed_handshakes;
    log_error_("the handshake with " + to_string(peer.address) + " failed: " + reason);
  } else if (connection.had_framing_error() && peer.session.caller != nullptr) {
    log_error_("closed the connection from " + peer.session.caller->name + ": " + reason);
  } else if (connection.auth_expiry() <= runtime::wall_time() / 1s) {
    ++counters_.credentials_ended;
    // A client's subscription to the member list ends like this in every rotation, and is simply reopened.
    if (peer.sync == inbound_connection::sync::none)
      log_error_("closed the connection from " + connection.peer_name + " at " + to_string(peer.address) +
                 ": " + connection.auth_expiry_reason());
  }
  registry_.remove(connection.tag, peer.usage.name, peer.address);
  dispatcher_.on_session_closed(peer.session);
  if (peer.sync != inbound_connection::sync::none) callbacks_.on_sync_closed(connection.tag);
  if (accepting_)
    shared_.log->debug("connection from {} at {} closed: {}",
                       peer.session.caller ? peer.session.caller->name : "an unidentified peer",
                       to_string(peer.address), reason);
  loop_.dispose(std::move(peer.connection));
}

/// Records the memory that the connection's partially received frames use, and applies backpressure if
/// needed. Admission control does not count this memory, because it sees only complete requests.
void ingress::on_partial_input(net::connection& connection, std::size_t bytes) {
  auto& peer = connections_.at(connection.tag);
  const auto largest_before = set_partial_bytes(peer, bytes);
  apply_backpressure(peer);
  // When memory is short, only the connection with the largest partially received message keeps reading. If
  // this connection has just become that one, pause the previous one now. Otherwise the two could keep
  // overtaking each other, and neither would ever be paused.
  for (const auto overtaken : largest_before)
    if (overtaken != 0) run_on_connection(overtaken, &ingress::apply_backpressure);
  if (connection.authentication() == net::peer_auth::retired_key && bytes > max_retired_key_bytes)
    connection.close(retired_key_message);
}

void ingress::close_expired_connections(time_point now) {
  const auto wall_now = static_cast<std::int64_t>(runtime::wall_seconds());
  std::vector<std::pair<net::connection*, const char*>> expired;
  for (auto& [id, peer] : connections_) {
    // Any received bytes count as activity, because a large message can take a long time to complete.
    if (const auto bytes = peer.connection->delivered_bytes(); bytes != peer.received_bytes) {
      peer.received_bytes = bytes;
      peer.last_activity = now;
    }
    if (check_write_timeout(peer, now)) {
      log_error_("closed the connection from " + to_string(peer.address) +
                 ": the peer read none of its responses for " + format_duration(options_.write_timeout));
      expired.emplace_back(peer.connection.get(), "the write timeout expired");
    } else if (peer.session.caller == nullptr && now - peer.accepted > options_.handshake_timeout) {
      expired.emplace_back(peer.connection.get(), "the handshake timed out");
    } else if (now - peer.last_activity > options_.idle_timeout) {
      expired.emplace_back(peer.connection.get(),
                           "the idle timeout expired: nothing was received, not even a ping");
    } else if (peer.connection->auth_expiry() <= wall_now) {
      expired.emplace_back(peer.connection.get(), peer.connection->auth_expiry_reason());
    }
  }
  for (const auto& [connection, reason] : expired) connection->close(reason);
  close_blocking_connection();
}

void ingress::release_overdue_slots(time_point now) {
  dispatcher_.release_overdue_slots(local_session_.requests, now);
  for (auto& [id, peer] : connections_) dispatcher_.release_overdue_slots(peer.session.requests, now);
  dispatcher_.release_overdue_slots(dispatcher_.orphans(), now);
}

void ingress::send_go_away(const std::string& reason) {
  for (auto& [id, peer] : connections_)
    if (peer.session.caller != nullptr)
      peer.connection->send(wire::encode(wire::go_away{reason}), when_full::append);
}

std::size_t ingress::count_unflushed_connections() const {
  return static_cast<std::size_t>(std::ranges::count_if(connections_, [](const auto& entry) {
    return entry.second.session.caller != nullptr && entry.second.connection->queued_bytes() > 0;
  }));
}

// --- Frames --------------------------------------------------------------------------------------------

void ingress::on_frames(net::connection& connection, std::vector<wire::frame>& frames) {
  const auto id = connection.tag;
  auto& peer = connections_.at(id);
  peer.last_activity = runtime::now();
  using clocks = arrival_times::clocks;
  peer.arrivals.begin_batch(frames.size(), peer.last_activity, runtime::wall_age(connection.arrival_time()),
                            connection.shares_clock() ? clocks::shared : clocks::separate);
  const runtime::wake_batch wake_after_last_frame;
  for (auto& frame : frames) {
    peer.arrivals.next_frame();
    const auto status = read_frame(id, peer, std::move(frame));
    if (!status) {
      ++counters_.bad_frames;
      log_error_("closed the connection from " + to_string(peer.address) + ": " + status.error().message);
      connection.close(status.error().message);
    }
    if (connection.state() != net::connection::phase::open) return;
  }
  apply_backpressure(peer);
}

result<void> ingress::read_frame(connection_id id, inbound_connection& peer, wire::frame&& frame) {
  using enum wire::frame_kind;
  const auto kind = wire::peek_header(frame.words).kind;
  const bool is_established = peer.session.caller != nullptr;
  if (is_established && kind != sync && kind != ping &&
      peer.connection->authentication() == net::peer_auth::retired_key)
    return error{code::unauthenticated, retired_key_message};
  if (is_established && kind != sync && kind != ping && kind != load_query)
    return read_call_frame(std::move(frame), peer.session, &peer.arrivals, peer.last_activity);
  const auto opened = wire::open(std::move(frame), shared_.connection_limits.frames);
  if (!opened) return opened.error();
  const auto& message = **opened;
  if (!is_established) return read_hello(id, peer, message);
  if (kind == sync) return read_sync(id, peer, message);
  if (kind == load_query)
    read_load_query(peer, message, peer.last_activity);
  else
    peer.connection->send(wire::encode(wire::pong{wire::read_ping(message).number}), when_full::append);
  return {};
}

result<void> ingress::read_call_frame(wire::frame&& frame, client_session& session, arrival_times* arrivals,
                                      time_point now) {
  // A service may store what it receives and return it inside other structs, so callers get fewer levels.
  auto limits = shared_.connection_limits.frames;
  limits.max_nesting_depth -= limits.max_nesting_depth / 4;
  if (wire::peek_header(frame.words).kind == wire::frame_kind::request) {
    auto opened = wire::open<incoming_request>(std::move(frame), limits, now);
    if (!opened) return opened.error();
    auto& request = **opened;
    if (arrivals != nullptr) request.head.arrived = arrivals->estimate(request.head.attempt.sent_micros);
    auto* const service = find_service(services_, request.head.service_key);
    dispatcher_.on_request(std::move(*opened), session, service);
    return {};
  }
  auto opened = wire::open(std::move(frame), limits);
  if (!opened) return opened.error();
  const attempt_id attempt{(*opened)->common().id};
  switch ((*opened)->kind()) {
    case wire::frame_kind::item:
      return session.add_item(attempt, std::move(*opened));
    case wire::frame_kind::credit:
      session.add_credit(wire::read_credit(**opened));
      return {};
    case wire::frame_kind::cancel:
      // If a large response to this attempt is still being sent, stop sending it. Otherwise cancel the
      // request or its stream.
      if (session.connection != nullptr) {
        if (session.connection->cancel_chunked(attempt.value)) return {};
        session.connection->drop_stream(attempt.value);
      }
      dispatcher_.cancel(session, attempt);
      return {};
    default:
      return error{code::invalid_argument,
                   "received a frame that only the accepting side of a connection may send"};
  }
}

result<void> ingress::read_hello(connection_id id, inbound_connection& peer, const wire::message& message) {
  if (message.kind() != wire::frame_kind::hello || message.bytes() > wire::max_hello_bytes)
    return error{code::invalid_argument, "the peer's first frame is not a valid hello frame"};
  const auto hello = wire::read_hello(message);
  if (!hello) return hello.error();
  const auto local_hello = shared_.make_hello();
  // Keep a reference to the connection itself, because a failed send closes it and destroys `peer`.
  auto& connection = *peer.connection;
  // An unauthenticated peer must not learn anything about the cluster, not even its name.
  const bool is_unauthenticated = shared_.is_encrypted && connection.authentication() == net::peer_auth::none;
  const auto features = is_unauthenticated
                            ? result<wire::feature_set>(code::unauthenticated, missing_key_message)
                            : wire::negotiate(*hello, local_hello, connection.peer_identity());
  const auto budget = features ? add_peer(peer, hello->from.node) : features.error();
  if (!budget) {
    ++counters_.rejected_handshakes;
    log_error_("rejected the handshake from " + to_string(peer.address) + ": " + budget.error().message);
    reject(connection, budget.error());
    return {};
  }
  // A loopback connection counts as authenticated, so that a cluster without a key works on one machine.
  const bool has_key = connection.authentication() != net::peer_auth::none || connection.peer().is_loopback();
  auto caller = make_sender(hello->from, hello->name, connection.peer_identity(), has_key);
  caller.budget = *budget;
  caller.address = peer.address;
  peer.session.caller = std::make_shared<const sender>(std::move(caller));
  peer.session.max_message_size = hello->max_message_size;
  connection.complete_handshake(hello->frame_kinds);
  connection.peer_name = hello->name;
  shared_.log->debug("accepted connection {} from {} at {} with features: {}", id, hello->name,
                     to_string(peer.address), to_string(*features));
  auto welcome = wire::make_welcome(local_hello);
  welcome.max_message_size = shared_.connection_limits.frames.max_message_size;
  connection.send(wire::handshake_frame(welcome), when_full::append);
  return {};
}

void ingress::read_local(time_point now) {
  local_requests_->take(local_frames_);
  for (auto& frame : local_frames_)
    if (const auto status = read_call_frame(std::move(frame), local_session_, nullptr, now); !status)
      shared_.log->error("cannot read a frame from this process: {}", status.error().message);
  local_frames_.clear();
}

// Responds to a load query with the service's load report. Query and response are both one small frame, so
// queries cannot amplify traffic. If the output queue is full, the response is dropped, because a caller that
// is not reading has no use for it.
void ingress::read_load_query(inbound_connection& peer, const wire::message& message, time_point now) {
  ++counters_.load_queries;
  const auto query = wire::read_load_query(message);
  auto* const service = find_service(services_, query.service);
  if (service == nullptr || !service->is_serving()) return;
  const auto load = dispatcher_.output().make_load_report(*service, peer.session, now, query.method);
  peer.connection->send(wire::encode(wire::load_response{query.id, load}), when_full::reject);
}

result<void> ingress::read_sync(connection_id id, inbound_connection& peer, const wire::message& message) {
  const auto payload = wire::read_sync(message);
  // During a membership state exchange (sync), the peer must wait for each response before it sends the next
  // message. Otherwise a few small messages could make this node queue many large responses.
  const auto previous_state = std::exchange(peer.sync, inbound_connection::sync::responding);
  if (previous_state == inbound_connection::sync::responding)
    return error{code::invalid_argument,
                 "received a membership exchange message before the response to the previous one was sent"};
  if (previous_state == inbound_connection::sync::none) {
    ++counters_.syncs_served;
    registry_.exclude_from_load(id);
  }
  callbacks_.on_sync_message(id, peer.session.caller->peer_identity, {payload.begin(), payload.end()},
                             [this, id](const std::vector<std::byte>& response, const std::string& reason) {
                               run_on_connection(
                                   id, [response, reason](ingress& target, inbound_connection& requester) {
                                     target.send_sync_response(requester, response, reason);
                                   });
                             });
  return {};
}

void ingress::send_sync_response(inbound_connection& peer, const std::vector<std::byte>& response,
                                 const std::string& reason) {
  peer.sync = inbound_connection::sync::idle;
  auto& connection = *peer.connection;  // Stays valid even if a send destroys `peer`.
  if (!response.empty()) connection.send(wire::encode(wire::sync_bytes{response}), when_full::append);
  if (reason.empty() || connection.state() != net::connection::phase::open) return;
  ++counters_.bad_frames;
  connection.close(reason);
}

// --- Statistics ----------------------------------------------------------------------------------------

void ingress::collect_stats(std::vector<runtime::connection_stats>& stats,
                            runtime::counters& counters) const {
  for (const auto& [id, peer] : connections_)
    stats.push_back(runtime::make_connection_stats(
        *peer.connection, peer.session.caller ? peer.session.caller->name : "", to_string(peer.address),
        peer.session.caller ? "open" : "handshaking"));
  using enum metric_kind;
  counters.insert(
      counters.end(),
      {{counter, "connections_accepted", counters_.accepted, "Inbound connections accepted"},
       {counter, "connections_rejected", counters_.rejected, "Inbound connections closed at once"},
       {counter, "handshakes_failed", counters_.failed_handshakes, "Inbound connections that failed to open"},
       {counter, "handshakes_rejected", counters_.rejected_handshakes, "Handshakes rejected"},
       {counter, "bad_frames", counters_.bad_frames, "Invalid frames received"},
       {counter, "connections_closed", counters_.closed, "Inbound connections closed"},
       {counter, "inbound_credentials_ended", counters_.credentials_ended,
        "Inbound connections closed for expired or revoked credentials"},
       {counter, "handshakes_incomplete", counters_.incomplete_handshakes, "Handshakes never completed"},
       {counter, "gossip_syncs_served", counters_.syncs_served, "Syncs and subscriptions served"},
       {counter, "load_queries", counters_.load_queries, "Queries for a replica's load received"}});
}

// --- Accepting connections -----------------------------------------------------------------------------

void ingress::listen(net::owned_fd listen_socket) {
  add_listener(std::move(listen_socket));
  if (!shared_.connection_limits.unix_sockets) return;
  if (auto unix_socket = net::listen_unix(shared_.address))
    add_listener(std::move(*unix_socket));
  else
    shared_.log->info("cannot listen on a Unix socket, so peers on this machine will use TCP: {}",
                      unix_socket.error().message);
}

void ingress::add_listener(net::owned_fd listen_socket) {
  listeners_.push_back(std::make_unique<net::listener>(
      loop_, std::move(listen_socket),
      [this](net::owned_fd fd, endpoint address) { accept(std::move(fd), address); },
      [this] {
        ++counters_.rejected;
        log_error_("rejected a connection: this process has run out of file descriptors; raise ulimit -n");
      }));
}

void ingress::accept(net::owned_fd fd, endpoint address) {
  ++counters_.accepted;
  const auto assigned = accepting_ ? registry_.add(address) : std::nullopt;
  if (!assigned || assigned->is_over_limit) ++counters_.rejected;
  if (!assigned) return;
  if (assigned->is_over_limit)
    log_error_("rejected a connection from " + to_string(address) + ": " + connection_limit_error().message);
  run_on_loop_of(assigned->id,
                 [socket = std::make_shared<net::owned_fd>(std::move(fd)), address,
                  assigned](ingress& target) { target.adopt(std::move(*socket), address, *assigned); });
  if (assigned->evicted) run_on_connection(*assigned->evicted, &ingress::evict_handshake);
}

void ingress::adopt(net::owned_fd fd, const endpoint& address,
                    const connection_registry::assignment& assigned) {
  if (!accepting_) return registry_.remove(assigned.id, {}, address);
  auto& peer = connections_[assigned.id];
  peer.connection = shared_.connector_for(loop_).adopt(std::move(fd), address, *this);
  peer.connection->tag = assigned.id;
  peer.session.connection = peer.connection.get();
  peer.address = address;
  peer.accepted = peer.last_activity = runtime::now();
  peer.is_over_limit = assigned.is_over_limit;
  peer.connection->start();
}

void ingress::evict_handshake(inbound_connection& peer) {
  if (peer.session.caller != nullptr) return;  // The handshake has completed in the meantime.
  log_error_("closed the connection from " + to_string(peer.address) +
             ": too many handshakes are pending, so this one was dropped");
  peer.connection->close("too many handshakes are pending");
}

void ingress::run_on_loop_of(connection_id id, std::function<void(ingress&)> action) {
  const auto target = registry_.loop_of(id);
  if (target == loop_.index() && loop_.is_current()) return action(*this);
  callbacks_.post_to_loop(target, std::move(action));
}

void ingress::run_on_connection(connection_id id, std::function<void(ingress&, inbound_connection&)> action) {
  run_on_loop_of(id, [id, action = std::move(action)](ingress& target) {
    if (const auto found = target.connections_.find(id); found != target.connections_.end())
      action(target, found->second);
  });
}

// --- Limits for each peer ------------------------------------------------------------------------------

result<std::shared_ptr<peer_budget>> ingress::add_peer(inbound_connection& peer, node_id node) {
  auto name = connection_registry::peer_name(peer.connection->peer_identity(), node, peer.address);
  auto budget = registry_.complete_handshake(peer.connection->tag, name, peer.address);
  if (!budget) return budget;
  peer.usage.name = std::move(name);
  peer.usage.buffers = charge_peer(*budget, &peer_budget::buffers);
  peer.usage.unsent = charge_peer(*budget, &peer_budget::responses);
  return budget;
}

void ingress::on_output_held(net::connection& connection, std::size_t bytes) {
  connections_.at(connection.tag).usage.unsent.resize(bytes);
}

void ingress::on_congestion(net::connection& connection, congestion) {
  apply_backpressure(connections_.at(connection.tag));
}

std::array<connection_id, 2> ingress::set_partial_bytes(inbound_connection& peer, std::size_t bytes) {
  peer.usage.buffers.resize(bytes);
  return registry_.update_partial(peer.connection->tag, peer.usage.name,
                                  std::exchange(peer.partial_bytes, bytes), bytes);
}

bool ingress::waits_for_other_connection(const inbound_connection& peer) const {
  if (peer.partial_bytes == 0 || peer.session.caller == nullptr) return false;
  return registry_.must_wait({peer.partial_bytes, peer.connection->tag}, peer.usage.name);
}

void ingress::close_blocking_connection() {
  constexpr std::uint64_t min_progress_bytes = 4u << 20;
  const auto find_blocking = [this]() -> read_progress {
    const auto found = connections_.find(registry_.blocking_connection());
    if (found == connections_.end()) return {};  // No connection of this loop blocks the others.
    return {found->first, found->second.connection->received_bytes()};
  };
  if (const auto current = find_blocking();
      current.id != 0 && current.id == blocking_.id &&
      current.received_bytes - blocking_.received_bytes < min_progress_bytes) {
    const auto& peer = connections_.at(current.id);
    log_error_("closed the connection from " + to_string(peer.address) +
               ": the peer sent a large message at less than 4 MiB/s while other connections waited for "
               "memory; raise max_memory_bytes to receive more messages at once");
    peer.connection->close("a slow partial message was blocking other connections");
  }
  blocking_ = find_blocking();
}

void ingress::apply_backpressure(inbound_connection& peer) {
  if (!peer.usage.waits_for_budget && peer.session.caller != nullptr &&
      (!peer.session.caller->budget->may_read() || waits_for_other_connection(peer))) {
    peer.usage.waits_for_budget = true;
    dispatcher_.when_readable(peer.session.caller->budget, [this, id = peer.connection->tag] {
      const auto found = connections_.find(id);
      if (found == connections_.end()) return;
      found->second.usage.waits_for_budget = false;
      if (waits_for_other_connection(found->second)) return apply_backpressure(found->second);
      // Read from the connection at least once, even if the peer's memory budget is exhausted again.
      // Otherwise its pings and cancellations might never be read.
      update_reading(found->second);
    });
  }
  update_reading(peer);
}

void ingress::keep_paused_connections_alive(time_point now) {
  if (now < next_keepalive_) return;
  next_keepalive_ = now + 200ms;
  const auto pong = wire::encode(wire::pong{});
  for (auto& [id, peer] : connections_) {
    if (!peer.usage.waits_for_budget || peer.connection->queued_bytes() > 0) continue;
    peer.usage.sent_bytes += pong.frame_bytes();  // A pong must not count as write progress.
    peer.connection->send(pong, net::connection::when_full::append);
  }
}

void ingress::update_reading(inbound_connection& peer) {
  const bool pause = peer.usage.waits_for_budget || peer.connection->is_congested();
  if (pause)
    peer.connection->pause_reading();
  else if (peer.usage.paused)  // A pause by the fault injector must stay.
    peer.connection->resume_reading();
  peer.usage.paused = pause;
}

bool ingress::check_write_timeout(inbound_connection& peer, time_point now) const {
  const auto& connection = *peer.connection;
  auto& limits = peer.usage;
  const bool progressed =
      std::exchange(limits.sent_bytes, connection.sent_bytes()) != connection.sent_bytes();
  // While reading is paused, nothing arrives on the connection, not even pings, so the idle timeout would
  // close it. Count it as active if the peer is still reading responses, or if the pause is caused by a large
  // message on another connection.
  if (limits.paused && (progressed || waits_for_other_connection(peer))) peer.last_activity = now;
  if (connection.queued_bytes() == 0)
    limits.blocked_since = never;
  else if (progressed || limits.blocked_since == never)
    limits.blocked_since = now;
  return limits.blocked_since != never && now - limits.blocked_since >= options_.write_timeout;
}

}  // namespace troupe::server
