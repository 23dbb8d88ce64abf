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

constexpr duration welcome_within = std::chrono::seconds(3);
constexpr duration sync_within = std::chrono::seconds(10);
constexpr duration ping_within = std::chrono::seconds(1);
constexpr std::size_t syncs_max = 8;
constexpr std::size_t pings_max = 16;
constexpr std::size_t served_max = 1024;

/// Whoever has a certificate speaks for itself; a client is no member, and only looks on. Errors:
/// permission_denied.
result<void> may_say(const principal& who, const membership::sync_message& what) {
  const bool is_node = who.kind == principal_kind::node;
  const auto own = is_node ? node_id_of(who.cluster, who.name) : node_id();
  if (what.from.node && what.from.node != own)
    return {code::permission_denied, to_string(who) + " may not speak for another node in membership"};
  if (!is_node && (!what.facts.empty() || !what.tombstones.empty()))
    return {code::permission_denied, to_string(who) + " is no node, and may not change who is a member"};
  return {};
}

/// Who has a key and gets what is not sealed hangs up.
error silence(bool after_welcome, const std::string& why) {
  return {code::unavailable, !after_welcome ? why
                                            : "it said welcome, and then no more (" + why +
                                                  "): if its gossip is sealed, this node needs the key, as "
                                                  "the option keyring"};
}

}  // namespace

sync_streams::sync_streams(const runtime::node_context& shared, security::gossip_encryption& seal,
                           const std::uint64_t& cluster, party& whose)
    : shared_(shared), seal_(seal), cluster_(cluster), party_(whose), loop_(shared.engine.loop()) {}

// --- Dialled ---------------------------------------------------------------------------------------

void sync_streams::dial(endpoint with) {
  // A seed that does not answer is asked again every second: it must not take all the places.
  const auto asked = [&](const auto& entry) {
    return !entry.second.pinged.node && !entry.second.welcomed && entry.second.with == with;
  };
  if (std::none_of(dialled_.begin(), dialled_.end(), asked)) begin(with, {}, welcome_within);
}

void sync_streams::ping(identity who, endpoint at) { begin(at, who, ping_within); }

void sync_streams::begin(endpoint with, identity pinged, duration within) {
  if (is_over_) return;
  const bool is_ping = static_cast<bool>(pinged.node);
  const bool full = is_ping ? pings_ >= pings_max : dialled_.size() - pings_ >= syncs_max;
  auto connecting = full ? result<std::unique_ptr<net::connection>>(code::resource_exhausted,
                                                                    "too many of its kind are under way")
                         : shared_.connector.dial(with, *this);
  if (!connecting) {
    ++(is_ping ? counted_.failed_pings : counted_.failed);
    shared_.log->debug("no stream to {}: {}", to_string(with), connecting.error().message);
    if (is_ping) return party_.stream_pinged(pinged, party::answered::no);
    party_.exchange_failed();
    if (!full) party_.sync_refused(with, connecting.error());
    return;
  }
  const auto number = ++last_number_;
  auto& on = dialled_[number];
  pings_ += is_ping ? 1 : 0;
  on.with = with;
  on.pinged = pinged;
  on.limit = runtime::now() + within;
  on.connection = std::move(*connecting);
  on.connection->tag = number;
  on.connection->start();
}

void sync_streams::on_open(net::connection& which) {
  (void)which.send(wire::control_frame_builder(shared_.introduction()), net::connection::when_full::append);
}

void sync_streams::on_frames(net::connection& which, std::vector<wire::frame>& frames) {
  auto& on = dialled_.at(which.tag);
  for (auto& frame : frames) {
    if (const auto read = read_frame(on, std::move(frame)); !read) which.close(read.error().message);
    if (which.state() != net::connection::phase::open) break;
  }
  party_.settle();
}

result<void> sync_streams::read_frame(dialled& on, wire::frame what) {
  const auto opened = wire::open(std::move(what), shared_.links.frames);
  if (!opened) return opened.error();
  const auto& message = **opened;
  if (!on.welcomed) return read_welcome(on, message), result<void>{};
  if (message.kind() != wire::frame_kind::item) return {};
  const auto said = wire::read_sync(message);
  if (!said) return said.error();
  take(on, *said);
  return {};
}

void sync_streams::read_welcome(dialled& on, const wire::message& answer) {
  const auto said = wire::read_welcome(answer);
  const auto agreed =
      said ? wire::agree(*said, shared_.introduction(), on.connection->named()) : said.error();
  if (!agreed) {
    on.why = agreed.error();
    return on.connection->close("it refused this node: " + agreed.error().message);
  }
  on.welcomed = true;
  party_.welcomed(said->cluster);
  on.sealed = seal_.dial(said->from);
  on.sealed.is_plain = on.connection->proven() == net::proof::none;
  if (on.pinged.node) {
    if (said->from != on.pinged) return on.connection->close("another process answers there");
    if (!agreed->has(wire::feature::sync_pings)) return on.connection->close("it proves no presence");
    (void)send(on, party_.ask_presence(on.pinged));
    return;
  }
  on.limit = runtime::now() + sync_within;
  membership::sync_message opening;
  on.session.emplace(party_.begin_sync(on.with, opening));
  (void)send(on, opening);
}

bool sync_streams::send(dialled& on, const membership::sync_message& what) {
  const auto bytes = seal_.seal(on.sealed, membership::encode(what, cluster_));
  auto& connection = *on.connection;  // outlives its record
  if (bytes.empty()) {
    connection.close("there is no key to seal it with");
    return false;
  }
  (void)connection.send(wire::sync_frame(bytes), net::connection::when_full::append);
  return connection.state() == net::connection::phase::open;
}

result<membership::sync_message> sync_streams::open(security::gossip_encryption::stream& sealed,
                                                    std::span<const std::byte> bytes,
                                                    std::vector<std::byte>& last_words) {
  const auto opened = seal_.open(sealed, bytes, last_words);
  if (!opened) return opened.error();
  auto what = membership::decode_sync(*opened, cluster_);
  const bool proves =
      what && (what->kind == membership::sync_kind::ping || what->kind == membership::sync_kind::pong);
  if (proves && !shared_.features.has(wire::feature::sync_pings))
    return error{code::unimplemented, "this node neither asks for presence nor proves it"};
  return what;
}

void sync_streams::take(dialled& on, std::span<const std::byte> bytes) {
  std::vector<std::byte> last_words;
  const auto what = open(on.sealed, bytes, last_words);
  if (!what) {
    ++counted_.bad_messages;
    on.why = what.error();
    return on.connection->close(what.error().message);
  }
  if (on.pinged.node) {
    on.done = what->kind == membership::sync_kind::pong && what->from == on.pinged;
    if (on.done) party_.stream_pinged(on.pinged, party::answered::yes);
    return on.connection->close(on.done ? "it is there" : "another process answers there");
  }
  const auto answer = party_.receive_sync(*on.session, *what);
  if (!answer) {
    ++counted_.bad_messages;
    return on.connection->close(answer.error().message);
  }
  if (*answer && !send(on, **answer)) return;
  if (!on.session->done()) return;
  on.done = !on.session->refused();
  on.is_busy = !on.done;
  on.connection->close(on.done ? "the sync is done" : "it is busy with other syncs");
}

void sync_streams::on_closed(net::connection& which, const std::string& why) {
  auto node = dialled_.extract(which.tag);
  auto& ended = node.mapped();
  const bool is_ping = static_cast<bool>(ended.pinged.node);
  pings_ -= is_ping ? 1 : 0;
  loop_.dispose(std::move(ended.connection));
  const auto refused = which.refused();
  const bool other_key = seal_.ended(ended.sealed) || refused == net::refusal::of_this_key;
  if (!ended.done) {
    ++(is_ping ? counted_.failed_pings : counted_.failed);
    shared_.log->debug("the {} with {} failed: {}", is_ping ? "stream ping" : "sync", to_string(ended.with),
                       why);
  }
  if (ended.session)
    party_.end_sync(*ended.session);
  else if (!is_ping && !ended.done)
    party_.exchange_failed();
  if (is_ping && !ended.done) party_.stream_pinged(ended.pinged, party::answered::no);
  if (other_key && !is_ping)
    dial(ended.with);
  else if (!is_ping && !ended.done && !ended.is_busy)
    party_.sync_refused(ended.with, refused == net::refusal::of_all
                                        ? error{code::unauthenticated, why}
                                        : ended.why.value_or(silence(ended.welcomed, why)));
  party_.settle();
}

// --- Served ----------------------------------------------------------------------------------------

void sync_streams::serve(std::uint64_t stream, const std::optional<principal>& shown,
                         std::span<const std::byte> message, const reply& say) {
  if (!served_.contains(stream) && served_.size() >= served_max) {
    ++counted_.rejected;
    return say({}, std::to_string(served_max) + " syncs are under way here, and there may be no more");
  }
  auto& on = served_[stream];
  if (!on.session) {
    auto session = party_.serve_sync();
    if (!session) {
      served_.erase(stream);
      return say({}, session.error().message);
    }
    on.session.emplace(std::move(*session));
    on.sealed = seal_.serve();
    if (shown && shown->kind != principal_kind::node) on.session->outsider = hash_of(to_string(*shown));
    on.sealed.may_be_plain = on.session->outsider.has_value();  // nodes have the key
    on.limit = runtime::now() + sync_within;
  }
  std::vector<std::byte> last_words;
  auto what = open(on.sealed, message, last_words);
  if (const auto may = what && shown ? may_say(*shown, *what) : result<void>(); !may) what = may.error();
  auto next = what ? party_.receive_sync(*on.session, *what)
                   : result<std::optional<membership::sync_message>>(what.error());
  if (!next) {
    ++counted_.bad_messages;
    say(std::move(last_words), next.error().message);
  } else if (*next) {
    auto bytes = seal_.seal(on.sealed, membership::encode(**next, cluster_));
    say(std::move(bytes), {});
  }
  party_.settle();
}

void sync_streams::end(served& on) {
  if (on.session) party_.end_sync(*on.session);
}

void sync_streams::cut(std::uint64_t stream) {
  auto node = served_.extract(stream);
  if (!node) return;
  end(node.mapped());
  party_.settle();
}

// --- Ends ------------------------------------------------------------------------------------------

void sync_streams::tick(time_point now) {
  std::vector<net::connection*> overdue;
  for (auto& [number, on] : dialled_)
    if (now >= on.limit) overdue.push_back(on.connection.get());
  for (auto* connection : overdue) connection->close("it took too long");
  for (auto next = served_.begin(); next != served_.end();) {
    const auto entry = next++;
    if (now < entry->second.limit) continue;
    end(entry->second);
    served_.erase(entry);
  }
}

time_point sync_streams::next_deadline() const {
  auto next = never;
  for (const auto& [number, on] : dialled_) next = std::min(next, on.limit);
  for (const auto& [number, on] : served_) next = std::min(next, on.limit);
  return next;
}

void sync_streams::close_all(const std::string& why) {
  is_over_ = true;  // whoever hears of an end may want the next one
  std::vector<net::connection*> open;
  for (auto& [number, on] : dialled_) open.push_back(on.connection.get());
  for (auto* connection : open) connection->close(why);
}

void sync_streams::count(event_counts& into) const {
  into.insert(into.end(), {{"gossip_malformed_syncs", counted_.bad_messages},
                           {"gossip_rejected_sync_connections", counted_.rejected},
                           {"gossip_failed_syncs", counted_.failed},
                           {"gossip_failed_tcp_fallback_pings", counted_.failed_pings}});
}

}  // namespace troupe::membership
