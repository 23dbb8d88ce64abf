#include "router/connection_pool.hpp"

#include <algorithm>
#include <utility>

#include "runtime/clock.hpp"
#include "wire/chunks.hpp"
#include "wire/control_frame_builder.hpp"
#include "wire/hello.hpp"

namespace troupe::router {

namespace {

using when_full = net::connection::when_full;
using verdict = net::keep_alive::status;

// How often links are looked at while there are any: bounds how late silence is noticed.
constexpr duration check_interval = 50ms;
// A check this late means that this process itself did not run: then nobody else is blamed for the silence.
constexpr duration own_stall = 200ms;
constexpr duration connect_within = 2s;
constexpr const char* certificate_expired =
    "a certificate of the connection has expired; renew certificates before they expire";

/// The time until the first certificate of the link expires, on either side.
duration validity_of(const net::connection& link) {
  constexpr std::int64_t latest = duration::max() / 1s;  // a link without certificates reports INT64_MAX
  return std::chrono::seconds(std::min(link.proof_ends(), latest)) - runtime::wall();
}

/// More than a correct sender ever has in progress on a link. It interrupts a reply only for one that is
/// smaller than the remainder, so all partial replies together are smaller than one maximum-size message. In
/// addition, it sends one stream item at a time.
std::size_t partial_bytes_max(const wire::frame_limits& limits) {
  return (1 + wire::chunked_items_max) * (limits.max_message_size + wire::whole_bytes_max);
}

/// Frees the partial messages of attempts that have ended, even if the peer sends nothing more.
void discard_abandoned_messages(net::connection& link, const connection_pool::attempt_owner& attempts) {
  link.filter_partial_messages([&](std::span<const capnp::word> received, std::size_t) {
    const auto attempt = wire::peek_attempt(received);
    return !attempt || attempts.is_in_flight(*attempt, node_id{link.tag});
  });
}

}  // namespace

// --- Nodes ---------------------------------------------------------------------------------------------

void connection_pool::learn(const node_change& what, time_point now) {
  const auto id = what.view.self.node;
  auto& to = peers_[id];
  const auto moved = to.address != what.address;
  const auto gone = what.view.status == router::node_status::gone;
  // One that has drained ends its links itself. The news that it has left may overtake its last answers.
  const auto leaves = to.view.status == router::node_status::draining;
  to.id = id;
  to.name = what.view.name;
  to.address = what.address;
  to.view = what.view;
  // The router first: a link that closes to a node it still counts on would be dialled again at once.
  listener_.on_node_change(what.view, now);
  if (to.connection && (moved || (gone && !leaves)))
    to.connection->close(gone ? "the node is gone" : "the node has moved");
  if (gone && !to.connection) peers_.erase(id);
}

connection_pool::label connection_pool::label_of(node_id node) const {
  if (node == shared_.self.node()) return {shared_.name, "here"};
  const auto known = peers_.find(node);
  if (known == peers_.end()) return {to_hex(node.value), ""};
  return {known->second.name, to_string(known->second.address)};
}

// --- Links come and go ---------------------------------------------------------------------------------

void connection_pool::dial(node_id to, time_point now) {
  const auto found = peers_.find(to);
  if (found == peers_.end()) return listener_.on_link_down(to, "its address is not known", now);
  auto& other = found->second;
  if (other.connection) {
    if (other.welcomed) listener_.on_link_up(to, other.features, now);
    return;
  }
  auto dialled = shared_.connector.dial(other.address, *this);
  if (!dialled) return listener_.on_link_down(to, dialled.error().message, now);
  other.connection = std::move(*dialled);
  other.connection->tag = to.value;
  other.welcomed = false;
  other.dial_limit = now + connect_within;
  other.connection->start();
  next_check_ = std::min(next_check_, now + check_interval);
}

void connection_pool::hang_up(node_id to, const std::string& why) {
  const auto found = peers_.find(to);
  if (found != peers_.end() && found->second.connection) found->second.connection->close(why);
}

std::optional<connection_pool::open_link> connection_pool::find(node_id to) {
  const auto found = peers_.find(to);
  if (found == peers_.end() || !found->second.welcomed || !found->second.connection) return std::nullopt;
  return open_link{found->second.connection.get(), found->second.features};
}

std::optional<connection_pool::open_link> connection_pool::assign(node_id to, attempt_id attempt) {
  const auto found = peers_.find(to);
  if (found == peers_.end() || !found->second.welcomed || !found->second.connection) return std::nullopt;
  // The router reuses the id of an attempt that was rejected.
  for (auto& old : found->second.draining) old.attempts.erase(attempt);
  return open_link{found->second.connection.get(), found->second.features};
}

net::connection* connection_pool::link_of(node_id to, attempt_id attempt) {
  const auto found = peers_.find(to);
  if (found == peers_.end() || !found->second.welcomed) return nullptr;
  for (const auto& old : found->second.draining)
    if (old.attempts.contains(attempt)) return old.connection.get();
  return found->second.connection.get();
}

void connection_pool::close_all(const std::string& why) {
  for (auto& [id, other] : peers_)
    if (other.connection) other.connection->close(why);
}

void connection_pool::on_open(net::connection& which) {
  // That key opens the way to the new ring, which gossip takes.
  if (which.proven() == net::proof::retired_key)
    return which.close("it shares no key with this node but one that is retired");
  (void)which.send(wire::control_frame_builder(shared_.introduction()), when_full::append);
}

void connection_pool::on_closed(net::connection& which, const std::string& why) {
  auto& from = peers_.at(node_id{which.tag});
  const auto now = runtime::now();
  if (&which != from.connection.get()) return drop(from, which, why, now);
  if (from.next) from.next->close(why);
  // Removed first, so that their attempts are reported once, by on_link_down.
  for (auto& old : std::exchange(from.draining, {})) {
    old.connection->close(why);
    shared_.engine.loop().dispose(std::move(old.connection));
  }
  shared_.log->debug("link to {} at {} closed: {}", from.name, to_string(from.address), why);
  shared_.engine.loop().dispose(std::move(from.connection));
  from.welcomed = false;
  from.dial_limit = never;
  if (which.refused() == net::refusal::of_this_key)
    dial(from.id, now);
  else
    listener_.on_link_down(from.id, why, now);
  listener_.on_batch_end(now);
}

void connection_pool::on_congestion(net::connection& which, congestion what) {
  if (&which != peers_.at(node_id{which.tag}).connection.get()) return;
  listener_.on_congestion(node_id{which.tag}, what, runtime::now());
}

// --- Frames --------------------------------------------------------------------------------------------

void connection_pool::on_frames(net::connection& which, std::vector<wire::frame>& frames) {
  auto& from = peers_.at(node_id{which.tag});
  const auto now = runtime::now();
  if (&which == from.connection.get()) from.health.pulse.on_receive(now);
  if (from.welcomed) listener_.on_heard(from.id, now);
  for (auto& frame : frames) {
    const auto read = &which == from.next.get() ? change_over(from, std::move(frame), now)
                                                : read_frame(from, std::move(frame), now);
    if (!read) {
      ++bad_frames_;
      which.close(read.error().message);
    }
    if (which.state() != net::connection::phase::open) break;
  }
  listener_.on_batch_end(now);
}

void connection_pool::on_unfinished(net::connection& which, std::size_t partial_bytes) {
  if (const auto limit = partial_bytes_max(shared_.links.frames); partial_bytes > limit) {
    ++bad_frames_;
    return which.close("the peer's incomplete messages exceed " + std::to_string(limit) +
                       " bytes, which violates the wire format");
  }
  const node_id from{which.tag};
  const auto now = runtime::now();
  which.filter_partial_messages([&](std::span<const capnp::word> received, std::size_t bytes) {
    const auto attempt = wire::peek_attempt(received);
    return !attempt || listener_.on_partial_message(from, *attempt, bytes, now);
  });
  listener_.on_batch_end(now);
}

result<void> connection_pool::read_frame(peer& from, wire::frame what, time_point now) {
  auto opened = wire::open(std::move(what), shared_.links.frames);
  if (!opened) return opened.error();
  const auto& message = **opened;
  const auto kind = message.kind();
  if (kind == wire::frame_kind::reply && from.welcomed)
    return listener_.on_reply(from.id, std::move(*opened), now);
  if ((kind == wire::frame_kind::item || kind == wire::frame_kind::credit) && from.welcomed)
    return listener_.on_stream(from.id, std::move(*opened));
  if (kind == wire::frame_kind::pong) return {};  // hearing it was all
  if (!from.welcomed) return read_welcome(from, message, now), result<void>{};
  if (kind == wire::frame_kind::load_answer && from.features.has(wire::feature::load_queries))
    return read_load_answer(from, message, now);
  if (kind == wire::frame_kind::go_away) return read_go_away(from, message, now);
  return error{code::invalid_argument, "a frame that only the calling side may send"};
}

result<std::pair<wire::welcome, wire::feature_set>> connection_pool::agree(
    const peer& to, const net::connection& on, const wire::message& answer) const {
  auto said = wire::read_welcome(answer);
  const auto agreed = said ? wire::agree(*said, shared_.introduction(), on.named()) : said.error();
  if (!agreed) return error{agreed.error().code, "refused: " + agreed.error().message};
  if (said->from.node != to.id)
    return error{code::failed_precondition,
                 "another node, " + said->name + ", answers at " + to_string(to.address)};
  return std::pair(std::move(*said), *agreed);
}

void connection_pool::read_welcome(peer& from, const wire::message& answer, time_point now) {
  const auto agreed = agree(from, *from.connection, answer);
  if (!agreed) return from.connection->close(agreed.error().message);
  const auto& [said, features] = *agreed;
  from.welcomed = true;
  from.life = said.from;
  from.features = features;
  from.connection->introduced(features);
  from.dial_limit = never;
  from.renewal = router::link_renewal(shared_.links.max_connection_age, validity_of(*from.connection), now);
  shared_.log->debug("link to {} at {} with {}", said.name, to_string(from.address), to_string(features));
  from.health = {.pulse = net::keep_alive(shared_.keep_alive, now)};
  listener_.on_link_up(from.id, from.features, now);
}

result<void> connection_pool::read_load_answer(const peer& from, const wire::message& message,
                                               time_point now) {
  const auto said = wire::read_load_answer(message);
  if (!said) return said.error();
  listener_.on_load(from.id, *said, now);
  return {};
}

result<void> connection_pool::read_go_away(peer& from, const wire::message& message, time_point now) {
  const auto said = wire::read_go_away(message);
  if (!said) return said.error();
  if (from.view.status == router::node_status::gone) return {};  // newer news came first
  shared_.log->info("node {} takes no more calls: {}", from.name, said->why);
  from.view.status = router::node_status::draining;
  listener_.on_node_change(from.view, now);
  return {};
}

// --- Replacing a link ----------------------------------------------------------------------------------

void connection_pool::check_replacement(peer& to, time_point now, closing_list& closing) {
  if (to.next) {
    if (now >= to.dial_limit) closing.emplace_back(to.next.get(), "it did not answer in time");
  } else if (const auto validity = validity_of(*to.connection); to.renewal.is_due(validity, now)) {
    to.renewal.dialled(validity, now);
    dial_replacement(to, now);
  }
}

void connection_pool::dial_replacement(peer& to, time_point now) {
  auto dialled = shared_.connector.dial(to.address, *this);
  if (!dialled)
    return shared_.log->debug("link to {} was not replaced: {}", to.name, dialled.error().message);
  to.next = std::move(*dialled);
  to.next->tag = to.id.value;
  to.dial_limit = now + connect_within;
  to.next->start();
}

result<void> connection_pool::change_over(peer& to, wire::frame welcome, time_point now) {
  const auto opened = wire::open(std::move(welcome), shared_.links.frames);
  if (!opened) return opened.error();
  const auto agreed = agree(to, *to.next, **opened);
  if (!agreed) return to.next->close(agreed.error().message), result<void>{};
  // The router keeps the features that it was told for the old link.
  if (agreed->second != to.features) return to.next->close("its features have changed"), result<void>{};
  if (!to.renewal.is_too_old(now) && to.next->proof_ends() <= to.connection->proof_ends())
    return to.next->close("the certificate has not been renewed yet"), result<void>{};
  to.next->introduced(to.features);
  std::set<attempt_id> attempts;
  for (const auto attempt : attempts_.attempts_on(to.id))
    if (link_of(to.id, attempt) == to.connection.get()) attempts.insert(attempt);
  const bool was_congested = to.connection->congested();
  const auto time_left = std::min(validity_of(*to.connection), shared_.links.max_connection_age);
  to.draining.push_back({std::exchange(to.connection, std::move(to.next)), to.health, attempts});
  to.life = agreed->first.from;
  to.health = {.pulse = net::keep_alive(shared_.keep_alive, now)};
  to.renewal = router::link_renewal(shared_.links.max_connection_age, validity_of(*to.connection), now);
  attempts_.on_link_replaced(attempts, time_left, now);
  if (was_congested) listener_.on_congestion(to.id, congestion::over, now);
  return {};
}

void connection_pool::check_draining(peer& to, bool stalled, time_point now, closing_list& closing) {
  for (auto& [connection, health, attempts] : to.draining) {
    while (!attempts.empty() && !attempts_.is_in_flight(*attempts.begin(), to.id))
      attempts.erase(attempts.begin());
    discard_abandoned_messages(*connection, attempts_);
    health.update(*connection, stalled, now);
    const auto state = health.pulse.check(now);
    if (attempts.empty())
      closing.emplace_back(connection.get(), "it was replaced");
    else if (validity_of(*connection) <= 0s)
      closing.emplace_back(connection.get(), certificate_expired);
    else if (state == verdict::dead)
      closing.emplace_back(connection.get(), "it has been silent for too long");
    else if (state == verdict::send_ping)
      (void)connection->send(wire::control_frame_builder(wire::ping{}), when_full::append);
  }
}

void connection_pool::drop(peer& to, const net::connection& which, const std::string& why, time_point now) {
  if (&which == to.next.get()) {
    shared_.log->debug("link to {} was not replaced: {}", to.name, why);
    return shared_.engine.loop().dispose(std::move(to.next));
  }
  const auto found = std::find_if(to.draining.begin(), to.draining.end(),
                                  [&](const draining_link& old) { return old.connection.get() == &which; });
  if (found == to.draining.end()) return;
  auto closed = std::move(*found);
  to.draining.erase(found);
  // The peer may notice the expiry first, and it closes the link without a reason.
  const std::string reason = validity_of(which) <= 0s
                                 ? "the certificate of the connection expired while this call was still open"
                                 : why;
  shared_.engine.loop().dispose(std::move(closed.connection));
  if (closed.attempts.empty()) return;
  attempts_.on_attempts_lost(to.id, closed.attempts, reason, now);
  listener_.on_batch_end(now);
}

// --- Who still answers ---------------------------------------------------------------------------------

void connection_pool::check(time_point now) {
  const auto stalled = now - last_check_ > check_interval + own_stall;
  last_check_ = now;
  next_check_ = never;
  std::erase_if(peers_, [](const auto& each) {
    return each.second.view.status == router::node_status::gone && !each.second.connection;
  });
  closing_list dead;
  std::vector<identity> heard;
  for (auto& [id, other] : peers_) {
    if (!other.connection) continue;
    next_check_ = now + check_interval;
    if (validity_of(*other.connection) <= 0s) {
      dead.emplace_back(other.connection.get(), certificate_expired);
      continue;
    }
    if (!other.welcomed) {
      if (now >= other.dial_limit) dead.emplace_back(other.connection.get(), "it did not answer in time");
      continue;
    }
    discard_abandoned_messages(*other.connection, attempts_);
    check_replacement(other, now, dead);
    check_draining(other, stalled, now, dead);
    if (other.health.update(*other.connection, stalled, now)) heard.push_back(other.life);
    if (const auto* why = check_pulse(other, now)) dead.emplace_back(other.connection.get(), why);
  }
  for (const auto& [connection, why] : dead) connection->close(why);
  if (heard_ && !heard.empty()) heard_(std::move(heard));
}

bool connection_pool::liveness::update(const net::connection& link, bool stalled, time_point now) {
  // A long message in the middle of its transfer, in either direction, is a sign of life as well. What the
  // kernel takes at once is none: it would take it for a frozen peer too.
  const auto received = link.received_bytes();
  const auto sent = link.sent_bytes();
  const auto uploading = link.queued_bytes() > 0 && sent != sent_bytes;
  const auto spoke = received != received_bytes;
  if (stalled || uploading || spoke) pulse.on_receive(now);
  received_bytes = received;
  sent_bytes = sent;
  return spoke && !stalled;
}

const char* connection_pool::check_pulse(peer& other, time_point now) {
  switch (other.health.pulse.check(now)) {
    case verdict::send_ping:
      (void)other.connection->send(wire::control_frame_builder(wire::ping{to_micros(now.time_since_epoch())}),
                                   when_full::append);
      return nullptr;
    case verdict::became_unresponsive:
      ++keepalive_timeouts_;
      shared_.log->warn("node {} at {} does not answer: calls go elsewhere", other.name,
                        to_string(other.address));
      listener_.on_silence(other.id, now);
      return nullptr;
    case verdict::dead:
      return "it has been silent for too long";
    case verdict::ok:
    case verdict::unresponsive:
      return nullptr;
  }
  return nullptr;
}

// --- What is told of it --------------------------------------------------------------------------------

void connection_pool::collect_stats(std::vector<runtime::connection_stats>& links,
                                    runtime::counters& counted) const {
  for (const auto& [id, other] : peers_) {
    if (!other.connection) continue;
    const auto* state = !other.welcomed                        ? "connecting"
                        : other.health.pulse.is_unresponsive() ? "unresponsive"
                                                               : "open";
    links.push_back(runtime::report_of(*other.connection, other.name, to_string(other.address), state));
    for (const auto& old : other.draining)
      links.push_back(runtime::report_of(*old.connection, other.name, to_string(other.address), "draining"));
  }
  counted.insert(counted.end(),
                 {{"malformed_responses", bad_frames_}, {"keepalive_timeouts", keepalive_timeouts_}});
}

}  // namespace troupe::router
