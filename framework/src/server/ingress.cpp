#include "server/ingress.hpp"

#include <algorithm>
#include <utility>

#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/stream.hpp>

#include "net/process.hpp"
#include "net/unix_socket.hpp"
#include "runtime/clock.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

namespace troupe::server {

using when_full = net::connection::when_full;

namespace {

/// `certified` is null without a certificate. A client with a certificate is named after its principal,
/// because the name in its hello is not verified.
sender sender_of(const identity& self, const std::string& name, const principal* certified, bool has_key) {
  using authentication = security::peer::authentication;
  if (certified == nullptr)
    return {
        .self = self, .name = name, .peer = {has_key ? authentication::shared_key : authentication::none}};
  return {.self = self,
          .name = certified->kind == principal_kind::node ? name : short_name(*certified),
          .shown = *certified,
          .peer = {authentication::certified, short_name(*certified)}};
}

/// What arrived is not only as long as a request, but has room for its answer: an item waits as it is.
result<void> take_item(const client_session& from, attempt_id of, const wire::message& message,
                       const wire::frame_limits& limits) {
  auto item = wire::open(message.whole(), limits);
  return item ? from.send(of, std::move(*item)) : item.error();
}

result<void> take_credit(const client_session& from, const wire::message& message) {
  const auto said = wire::read_credit(message);
  if (!said) return said.error();
  from.credit(*said);
  return {};
}

/// Beyond the links that there may be: they are told so, and go.
constexpr std::size_t farewells_max = 64;
/// Of a sync with whom a node with a retired key learns the new one.
constexpr std::size_t retired_bytes_max = 1u << 20;
constexpr const char* key_is_retired = "its key is retired, and opens nothing but the way to the new one";

}  // namespace

ingress::ingress(const runtime::node_context& shared, const server_options& options, net::owned_fd listening,
                 const service_table& services, request_dispatcher& desk, collaborators others)
    : shared_(shared),
      options_(options),
      services_(services),
      dispatcher_(desk),
      others_(std::move(others)),
      loop_(shared.engine.loop()),
      // Or they would keep those out that could say who they are.
      handshakes_(std::min(options.max_pending_handshakes, net::descriptors_max() / 4)),
      peers_(options, shared.links.frames.max_message_size),
      local_requests_(std::make_shared<runtime::inbox<wire::frame>>()),
      complain_(shared.log, "links") {
  auto own = sender_of(shared.self, shared.name, shared.certified ? &*shared.certified : nullptr, true);
  own.peer.is_local = true;
  local_.node = std::make_shared<const sender>(std::move(own));
  local_.features = shared.features;
  add_listener(std::move(listening));
  if (!shared.links.unix_sockets) return;
  if (auto near = net::listen_nearby(shared.address))
    add_listener(std::move(*near));
  else
    shared.log->info("others on this machine come by TCP: {}", near.error().message);
}

void ingress::add_listener(net::owned_fd listening) {
  listeners_.push_back(std::make_unique<net::listener>(
      loop_, std::move(listening), [this](net::owned_fd fd, endpoint from) { accept(std::move(fd), from); },
      [this] {
        ++counted_.rejected;
        complain_("one was turned away: this process has no file descriptors left (ulimit -n)");
      }));
}

// --- Links come and go ---------------------------------------------------------------------------------

void ingress::start(std::function<void()> wake) {
  local_requests_->open(std::move(wake));
  for (const auto& each : listeners_) each->start();
}

void ingress::stop_accepting() {
  accepting_ = false;
  for (const auto& each : listeners_) each->stop();
}

void ingress::close(const std::string& why) {
  local_requests_->close();
  std::vector<net::connection*> open;
  for (auto& [number, peer] : connections_) open.push_back(peer.connection.get());
  for (auto* connection : open) connection->close(why);
  for (auto& each : std::exchange(listeners_, {})) loop_.dispose(std::move(each));
}

void ingress::accept(net::owned_fd fd, endpoint from) {
  ++counted_.accepted;
  const bool is_full = connections_.size() >= options_.max_connections;
  if (is_full || !accepting_) ++counted_.rejected;
  if (!accepting_ || connections_.size() >= options_.max_connections + farewells_max) return;
  const auto number = ++last_link_;
  auto& peer = connections_[number];
  peer.connection = shared_.connector.adopt(std::move(fd), from, *this);
  peer.connection->tag = number;
  peer.who.connection = peer.connection.get();
  peer.from = from;
  peer.accepted = peer.heard = runtime::now();
  peer.surplus = is_full;
  if (is_full) complain_("one from " + to_string(from) + " was turned away: " + too_many().message);
  const auto pushed_out = handshakes_.add(number, from);
  peer.connection->start();
  if (!pushed_out) return;
  const auto& oldest = connections_.at(*pushed_out);
  complain_("one from " + to_string(oldest.from) +
            " had to make room: too many have not said hello (server.max_pending_handshakes)");
  oldest.connection->close("it made room for others");
}

error ingress::keyless() {
  return {code::unauthenticated,
          "this cluster is private: give the program its key, as the option keyring or by TROUPE_KEYRING, or "
          "run it in the folder of troupe up"};
}

error ingress::too_many() const {
  return {code::resource_exhausted, "node " + shared_.name + " takes no more: there are " +
                                        std::to_string(options_.max_connections) +
                                        " links already (server.max_connections)"};
}

void ingress::on_open(net::connection& which) {
  if (connections_.at(which.tag).surplus) refuse(which, too_many());
}

/// The peer hears why.
void ingress::refuse(net::connection& connection, const error& why) {
  connection.send(wire::control_frame_builder(wire::refusal{why}), when_full::append);
  connection.close("it was refused");
}

void ingress::on_closed(net::connection& which, const std::string& why) {
  ++counted_.closed;
  auto node = connections_.extract(which.tag);
  auto& peer = node.mapped();
  set_partial_bytes(peer, 0);
  if (peer.who.node == nullptr) ++counted_.incomplete_handshakes;
  if (which.failed_to_open()) {
    ++counted_.failed_handshakes;
    complain_("one from " + to_string(peer.from) + " did not get in: " + why);
  }
  handshakes_.remove(which.tag, peer.from);
  if (peer.who.node != nullptr) peers_.remove_link(peer.limits.name, peer.from);
  dispatcher_.forget(peer.who);
  if (peer.sync != inbound::sync::none) others_.exchange_cut(which.tag);
  if (accepting_)
    shared_.log->debug("link from {} at {} closed: {}", peer.who.node ? peer.who.node->name : "somebody",
                       to_string(peer.from), why);
  loop_.dispose(std::move(peer.connection));
}

/// What is not whole yet no service has let in, and nobody else bounds.
void ingress::on_unfinished(net::connection& which, std::size_t bytes) {
  auto& peer = connections_.at(which.tag);
  const auto largest_before = {partial_.largest(),
                               peer.limits.partial ? peer.limits.partial->largest() : partial_.largest()};
  set_partial_bytes(peer, bytes);
  apply_backpressure(peer);
  // An overtaken link must wait from now on. After one more read it would be the largest again.
  for (const auto& overtaken : largest_before)
    if (overtaken.bytes > 0) apply_backpressure(connections_.at(overtaken.link));
  if (which.proven() == net::proof::retired_key && bytes > retired_bytes_max) which.close(key_is_retired);
}

void ingress::close_overdue(time_point now) {
  const auto today = static_cast<std::int64_t>(runtime::wall_seconds());
  std::vector<std::pair<net::connection*, const char*>> overdue;
  for (auto& [number, peer] : connections_) {
    // A long message in the middle of its transfer is a sign of life as well.
    if (const auto bytes = peer.connection->received_bytes(); bytes != peer.seen_bytes) {
      peer.seen_bytes = bytes;
      peer.heard = now;
    }
    if (check_write_timeout(peer, now)) {
      complain_("closed the link from " + to_string(peer.from) + ": it read none of its responses for " +
                format_duration(options_.write_timeout) + " (server.write_timeout)");
      overdue.emplace_back(peer.connection.get(), "the write timeout expired");
      continue;
    }
    if (peer.who.node == nullptr && now - peer.accepted > options_.handshake_timeout)
      overdue.emplace_back(peer.connection.get(), "it did not say hello in time");
    else if (now - peer.heard > options_.idle_timeout)
      overdue.emplace_back(peer.connection.get(), "nothing was heard from it, not even a ping");
    else if (peer.connection->proof_ends() <= today)
      overdue.emplace_back(peer.connection.get(), "its certificate has ended");
    else if (now - peer.accepted > shared_.links.max_connection_age + wire::time_allowed_max)
      overdue.emplace_back(peer.connection.get(), "it is too old, and its caller has made no other one");
  }
  for (const auto& [connection, why] : overdue) connection->close(why);
  close_blocking_link();
  peers_.prune();
}

void ingress::look_at_requests(time_point now) {
  dispatcher_.free_overdue(local_, now);
  for (auto& [number, peer] : connections_) dispatcher_.free_overdue(peer.who, now);
  dispatcher_.free_overdue(now);
}

void ingress::say_go_away(const std::string& why) {
  for (auto& [number, peer] : connections_)
    if (peer.who.node != nullptr)
      peer.connection->send(wire::control_frame_builder(wire::go_away{why}), when_full::append);
}

std::size_t ingress::still_sending() const {
  return static_cast<std::size_t>(
      std::count_if(connections_.begin(), connections_.end(), [](const auto& each) {
        return each.second.who.node != nullptr && each.second.connection->queued_bytes() > 0;
      }));
}

// --- Frames --------------------------------------------------------------------------------------------

void ingress::on_frames(net::connection& which, std::vector<wire::frame>& frames) {
  const auto number = which.tag;
  auto& peer = connections_.at(number);
  peer.heard = runtime::now();
  using clocks = arrival_times::clocks;
  peer.arrivals.read(frames.size(), peer.heard, runtime::wall_age(which.arrived()),
                     which.shares_clock() ? clocks::shared : clocks::apart);
  for (auto& frame : frames) {
    peer.arrivals.next();
    const auto read = read_frame(number, peer, std::move(frame));
    if (!read) {
      ++counted_.bad_frames;
      complain_("closed the one from " + to_string(peer.from) + ": " + read.error().message);
      which.close(read.error().message);
    }
    if (which.state() != net::connection::phase::open) return;
  }
  apply_backpressure(peer);
}

result<void> ingress::read_frame(link_number number, inbound& peer, wire::frame what) {
  auto opened = wire::open<incoming_request>(std::move(what), shared_.links.frames, peer.heard);
  if (!opened) return opened.error();
  const auto& message = (*opened)->message();
  if (peer.who.node == nullptr) return read_hello(number, peer, message);
  if (peer.connection->proven() == net::proof::retired_key && message.kind() != wire::frame_kind::item &&
      message.kind() != wire::frame_kind::ping)
    return error{code::unauthenticated, key_is_retired};
  switch (message.kind()) {
    case wire::frame_kind::request:
      (*opened)->arrived(peer.arrivals.of((*opened)->sent()));
      take_request(std::move(*opened), peer.who);
      return {};
    case wire::frame_kind::cancel:
      // Of one that is answered already the answer may still be leaving.
      if (const auto which = wire::read_cancel(message).attempt; !peer.connection->withdraw(which.value)) {
        peer.connection->drop_stream(which.value);
        dispatcher_.cancel(peer.who, which);
      }
      return {};
    case wire::frame_kind::credit:
      return take_credit(peer.who, message);
    case wire::frame_kind::item:
      return read_item(number, peer, message);
    case wire::frame_kind::ping:
      peer.connection->send(wire::control_frame_builder(wire::pong{wire::read_ping(message).number}),
                            when_full::append);
      return {};
    case wire::frame_kind::load_query:
      return tell_load(peer, message, peer.heard);
    default:
      return error{code::invalid_argument, "a frame that only the accepting side may send"};
  }
}

result<void> ingress::read_hello(link_number number, inbound& peer, const wire::message& message) {
  if (message.kind() != wire::frame_kind::hello || message.bytes() > wire::hello_bytes_max)
    return error{code::invalid_argument, "the peer did not begin with a hello"};
  const auto hello = wire::read_hello(message);
  if (!hello) return hello.error();
  const auto own = shared_.introduction();
  auto& connection = *peer.connection;  // outlives its record, which goes away where sending closes it
  // A stranger does not even hear whose cluster it is.
  const bool is_stranger = shared_.is_private && connection.proven() == net::proof::none;
  const auto agreed =
      is_stranger ? result<wire::feature_set>(keyless()) : wire::agree(*hello, own, connection.named());
  const auto budget = agreed ? add_peer(peer, hello->from.node) : agreed.error();
  if (!budget) {
    ++counted_.rejected_handshakes;
    complain_("refused a hello from " + to_string(peer.from) + ": " + budget.error().message);
    refuse(connection, budget.error());
    return {};
  }
  // A node without a key trusts its own machine instead.
  const bool has_key = connection.proven() != net::proof::none || connection.peer().is_loopback();
  auto introduced = sender_of(hello->from, hello->name, connection.named(), has_key);
  introduced.budget = *budget;
  peer.who.node = std::make_shared<const sender>(std::move(introduced));
  peer.who.features = *agreed;
  handshakes_.remove(number, peer.from);
  connection.introduced(*agreed);
  connection.peer_name = hello->name;
  shared_.log->debug("link {} from {} at {} with {}", number, hello->name, to_string(peer.from),
                     to_string(*agreed));
  connection.send(wire::control_frame_builder(wire::welcome_of(own)), when_full::append);
  return {};
}

void ingress::read_local(time_point now) {
  local_requests_->take(local_frames_);
  for (auto& frame : local_frames_) {
    auto opened = wire::open<incoming_request>(std::move(frame), shared_.links.frames, now);
    if (!opened)
      shared_.log->error("a local request: {}", opened.error().message);
    else if ((*opened)->message().kind() == wire::frame_kind::cancel)
      dispatcher_.cancel(local_, wire::read_cancel((*opened)->message()).attempt);
    else if ((*opened)->message().kind() == wire::frame_kind::credit)
      (void)take_credit(local_, (*opened)->message());
    else if ((*opened)->message().kind() == wire::frame_kind::item)
      (void)take_item(local_, wire::read_item((*opened)->message()).value().of, (*opened)->message(),
                      shared_.links.frames);
    else
      take_request(std::move(*opened), local_);
  }
  local_frames_.clear();
}

void ingress::take_request(std::unique_ptr<incoming_request> request, client_session& from) {
  auto* const service = find_service(services_, request->method().service);
  dispatcher_.on_request(std::move(request), from, service);
}

// One short frame for one short frame, so asking makes nobody's work multiply. An answer that the link has no
// room for is of no use to a caller that does not read: it is dropped.
result<void> ingress::tell_load(inbound& peer, const wire::message& message, time_point now) {
  if (!peer.who.features.has(wire::feature::load_queries))
    return error{code::invalid_argument, "a load query on a link without load_queries"};
  const auto query = wire::read_load_query(message);
  if (!query) return query.error();
  ++counted_.load_queries;
  auto* const asked = find_service(services_, query->service);
  if (asked == nullptr || asked->core.life().now() != admission::lifecycle::phase::serving) return {};
  peer.connection->send(wire::control_frame_builder(
                            wire::load_answer{asked->spec.name, dispatcher_.load_of(*asked, peer.who, now)}),
                        when_full::refuse);
  return {};
}

result<void> ingress::read_item(link_number number, inbound& peer, const wire::message& message) {
  const auto said = wire::read_item(message);
  if (!said) return said.error();
  if (!said->of) return read_sync(number, peer, message);
  if (peer.connection->proven() == net::proof::retired_key)
    return error{code::unauthenticated, key_is_retired};
  return take_item(peer.who, said->of, message, shared_.links.frames);
}

result<void> ingress::read_sync(link_number number, inbound& peer, const wire::message& message) {
  const auto said = wire::read_sync(message);
  if (!said) return said.error();
  // In turns: what is asked for is short, the answer may be long.
  const auto before = std::exchange(peer.sync, inbound::sync::answering);
  if (before == inbound::sync::answering)
    return error{code::invalid_argument, "a sync's message before the answer to the one before"};
  counted_.syncs_served += before == inbound::sync::none ? 1 : 0;
  others_.exchange(number, peer.who.node->shown, {said->begin(), said->end()},
                   [this, number](const std::vector<std::byte>& answer, const std::string& why) {
                     answer_sync(number, answer, why);
                   });
  return {};
}

void ingress::answer_sync(link_number number, const std::vector<std::byte>& answer, const std::string& why) {
  const auto found = connections_.find(number);
  if (found == connections_.end()) return;
  found->second.sync = inbound::sync::idle;
  auto& connection = *found->second.connection;  // outlives its record
  if (!answer.empty()) connection.send(wire::sync_frame(answer), when_full::append);
  if (why.empty() || connection.state() != net::connection::phase::open) return;
  ++counted_.bad_frames;
  connection.close(why);
}

// --- What is told of it --------------------------------------------------------------------------------

void ingress::collect_stats(std::vector<runtime::connection_stats>& links, runtime::counters& counted) const {
  for (const auto& [number, peer] : connections_)
    links.push_back(runtime::report_of(*peer.connection, peer.who.node ? peer.who.node->name : "",
                                       to_string(peer.from), peer.who.node ? "open" : "handshaking"));
  counted.insert(counted.end(), {{"connections_accepted", counted_.accepted},
                                 {"connections_rejected", counted_.rejected},
                                 {"handshakes_failed", counted_.failed_handshakes},
                                 {"handshakes_rejected", counted_.rejected_handshakes},
                                 {"bad_frames", counted_.bad_frames},
                                 {"connections_closed", counted_.closed},
                                 {"handshakes_incomplete", counted_.incomplete_handshakes},
                                 {"gossip_syncs_served", counted_.syncs_served},
                                 {"load_queries", counted_.load_queries}});
}

}  // namespace troupe::server
