#include <algorithm>
#include <utility>

#include <troupe/actor/clock.hpp>
#include <troupe/calling/egress.hpp>
#include <troupe/wire/hello.hpp>
#include <troupe/wire/short_frame.hpp>

namespace troupe::calling {

namespace {

using when_full = transport::link::when_full;
using verdict = transport::keep_alive::verdict;

// How often links are looked at while there are any: bounds how late silence is noticed.
constexpr duration check_interval = 50ms;
// A check this late means that this process itself did not run: then nobody else is blamed for the silence.
constexpr duration own_stall = 200ms;
constexpr duration connect_within = 2s;
// After a link that should have taken another one's place, and did not come about.
constexpr duration renew_again = 1min;

}  // namespace

// --- Nodes ---------------------------------------------------------------------------------------------

void egress::learn(const node_change& what, time_point now) {
  const auto id = what.view.self.node;
  auto& to = peers_[id];
  const auto moved = to.address != what.address;
  const auto gone = what.view.status == routing::node_status::gone;
  // One that has drained ends its links itself. The news that it has left may overtake its last answers.
  const auto leaves = to.view.status == routing::node_status::draining;
  to.id = id;
  to.name = what.view.name;
  to.address = what.address;
  to.view = what.view;
  // The router first: a link that closes to a node it still counts on would be dialled again at once.
  told_.on_node_change(what.view, now);
  if (to.connection && (moved || (gone && !leaves)))
    to.connection->close(gone ? "the node is gone" : "the node has moved");
  if (gone && !to.connection) peers_.erase(id);
}

egress::label egress::label_of(node_id node) const {
  if (node == shared_.self.node()) return {shared_.name, "here"};
  const auto known = peers_.find(node);
  if (known == peers_.end()) return {to_hex(node.value), ""};
  return {known->second.name, to_string(known->second.address)};
}

// --- Links come and go ---------------------------------------------------------------------------------

void egress::dial(node_id to, time_point now) {
  const auto found = peers_.find(to);
  if (found == peers_.end()) return told_.on_link_down(to, "its address is not known", now);
  auto& other = found->second;
  if (other.connection) {
    if (other.welcomed) told_.on_link_up(to, other.features, now);
    return;
  }
  auto dialled = shared_.connector.dial(other.address, *this);
  if (!dialled) return told_.on_link_down(to, dialled.error().text, now);
  other.connection = std::move(*dialled);
  other.connection->tag = to.value;
  other.welcomed = false;
  other.dial_limit = now + connect_within;
  other.connection->start();
  next_check_ = std::min(next_check_, now + check_interval);
}

void egress::hang_up(node_id to, const std::string& why) {
  const auto found = peers_.find(to);
  if (found != peers_.end() && found->second.connection) found->second.connection->close(why);
}

std::optional<egress::open_link> egress::find(node_id to) {
  const auto found = peers_.find(to);
  if (found == peers_.end() || !found->second.welcomed || !found->second.connection) return std::nullopt;
  return open_link{found->second.connection.get(), found->second.features};
}

void egress::close_all(const std::string& why) {
  for (auto& [id, other] : peers_)
    if (other.connection) other.connection->close(why);
}

void egress::on_open(transport::link& which) {
  // That key opens the way to the new ring, which gossip takes.
  if (which.proven() == transport::proof::retired_key)
    return which.close("it shares no key with this node but one that is retired");
  (void)which.send(wire::short_frame(shared_.introduction()), when_full::append);
}

void egress::on_closed(transport::link& which, const std::string& why) {
  auto& from = peers_.at(node_id{which.tag});
  const auto now = actor::now();
  if (&which != from.connection.get()) return drop(from, which);
  from.change_limit = never;
  for (auto* const other : {from.next.get(), from.former.get()})
    if (other != nullptr) other->close(why);
  shared_.log->debug("link to {} at {} closed: {}", from.name, to_string(from.address), why);
  shared_.engine.loop().dispose(std::move(from.connection));
  from.welcomed = false;
  from.dial_limit = never;
  if (which.refused() == transport::refusal::of_this_key)
    dial(from.id, now);
  else
    told_.on_link_down(from.id, why, now);
  told_.on_told(now);
}

void egress::on_congestion(transport::link& which, congestion what) {
  if (&which != peers_.at(node_id{which.tag}).connection.get()) return;
  told_.on_congestion(node_id{which.tag}, what, actor::now());
}

// --- Frames --------------------------------------------------------------------------------------------

void egress::on_frames(transport::link& which, std::vector<wire::frame>& frames) {
  auto& from = peers_.at(node_id{which.tag});
  const auto now = actor::now();
  (&which == from.former.get() ? from.former_pulse : from.pulse).heard(now);
  if (from.welcomed) told_.on_heard(from.id, now);
  for (auto& frame : frames) {
    const auto read = &which == from.next.get() ? change_over(from, std::move(frame), now)
                                                : read_frame(from, std::move(frame), now);
    if (!read) {
      ++bad_frames_;
      which.close(read.error().text);
    }
    if (which.now() != transport::link::phase::open) break;
  }
  told_.on_told(now);
}

result<void> egress::read_frame(peer& from, wire::frame what, time_point now) {
  auto opened = wire::open(std::move(what), shared_.links.frames);
  if (!opened) return opened.error();
  const auto& message = **opened;
  const auto kind = message.kind();
  if (kind == wire::frame_kind::reply && from.welcomed)
    return told_.on_reply(from.id, std::move(*opened), now);
  if ((kind == wire::frame_kind::item || kind == wire::frame_kind::credit) && from.welcomed)
    return told_.on_stream(from.id, std::move(*opened));
  if (kind == wire::frame_kind::pong) return {};  // hearing it was all
  if (!from.welcomed) return read_welcome(from, message, now), result<void>{};
  if (kind == wire::frame_kind::load_answer && from.features.has(wire::feature::load_queries))
    return read_load_answer(from, message, now);
  if (kind == wire::frame_kind::go_away) return read_go_away(from, message, now);
  return error{code::invalid_argument, "a frame that only the calling side may send"};
}

result<std::pair<wire::welcome, wire::feature_set>> egress::agree(const peer& to, const transport::link& on,
                                                                  const wire::message& answer) const {
  auto said = wire::read_welcome(answer);
  const auto agreed = said ? wire::agree(*said, shared_.introduction(), on.named()) : said.error();
  if (!agreed) return error{agreed.error().code, "refused: " + agreed.error().text};
  if (said->from.node != to.id)
    return error{code::failed_precondition,
                 "another node, " + said->name + ", answers at " + to_string(to.address)};
  return std::pair(std::move(*said), *agreed);
}

void egress::read_welcome(peer& from, const wire::message& answer, time_point now) {
  const auto agreed = agree(from, *from.connection, answer);
  if (!agreed) return from.connection->close(agreed.error().text);
  const auto& [said, features] = *agreed;
  from.welcomed = true;
  from.life = said.from;
  from.features = features;
  from.connection->introduced(features);
  from.dial_limit = never;
  from.renew_at = now + shared_.links.age_max;
  shared_.log->debug("link to {} at {} with {}", said.name, to_string(from.address), to_string(features));
  from.pulse = transport::keep_alive(shared_.keep_alive, now);
  told_.on_link_up(from.id, from.features, now);
}

result<void> egress::read_load_answer(const peer& from, const wire::message& message, time_point now) {
  const auto said = wire::read_load_answer(message);
  if (!said) return said.error();
  told_.on_load(from.id, *said, now);
  return {};
}

result<void> egress::read_go_away(peer& from, const wire::message& message, time_point now) {
  const auto said = wire::read_go_away(message);
  if (!said) return said.error();
  if (from.view.status == routing::node_status::gone) return {};  // newer news came first
  shared_.log->info("node {} takes no more calls: {}", from.name, said->why);
  from.view.status = routing::node_status::draining;
  told_.on_node_change(from.view, now);
  return {};
}

// --- Another link in an old one's place ----------------------------------------------------------------

void egress::renew(peer& to, time_point now) {
  to.renew_at = now + renew_again;
  auto dialled = shared_.connector.dial(to.address, *this);
  if (!dialled) return;
  to.next = std::move(*dialled);
  to.next->tag = to.id.value;
  to.change_limit = now + connect_within;
  to.next->start();
}

result<void> egress::change_over(peer& to, wire::frame welcome, time_point now) {
  const auto opened = wire::open(std::move(welcome), shared_.links.frames);
  if (!opened) return opened.error();
  const auto agreed = agree(to, *to.next, **opened);
  if (!agreed) return to.next->close(agreed.error().text), result<void>{};
  // What the router knows of the old link has to be true of the new one.
  const auto last = told_.last_deadline(to.id);
  if (agreed->first.from != to.life || agreed->second != to.features || to.connection->congested() ||
      last == never)
    return to.next->close("it is not the time to change links"), result<void>{};
  to.next->introduced(agreed->second);
  to.former = std::exchange(to.connection, std::move(to.next));
  to.former_pulse = to.pulse;
  to.change_limit = last;
  to.renew_at = now + shared_.links.age_max;
  return {};
}

void egress::check_change(peer& to, time_point now) {
  if (!to.next && !to.former && now >= to.renew_at) renew(to, now);
  if (now >= to.change_limit) {
    to.change_limit = never;
    (to.former ? to.former : to.next)->close(to.former ? "another one has its place" : "it took too long");
  } else if (to.former && to.former_pulse.check(now) == verdict::ping) {
    (void)to.former->send(wire::short_frame(wire::ping{}), when_full::append);
  }
}

void egress::drop(peer& to, const transport::link& which) {
  const bool was_former = &which == to.former.get();
  const bool is_expected = std::exchange(to.change_limit, never) == never;
  shared_.engine.loop().dispose(std::move(was_former ? to.former : to.next));
  // Calls were under way on it: what becomes of them is the same as where the only link is lost.
  if (was_former && !is_expected) to.connection->close("a link to it was lost");
}

// --- Who still answers ---------------------------------------------------------------------------------

void egress::check(time_point now) {
  const auto stalled = now - last_check_ > check_interval + own_stall;
  last_check_ = now;
  next_check_ = never;
  std::erase_if(peers_, [](const auto& each) {
    return each.second.view.status == routing::node_status::gone && !each.second.connection;
  });
  std::vector<std::pair<transport::link*, const char*>> dead;
  std::vector<identity> heard;
  const auto today = static_cast<std::int64_t>(actor::wall_seconds());
  for (auto& [id, other] : peers_) {
    if (!other.connection) continue;
    next_check_ = now + check_interval;
    if (other.connection->proof_ends() <= today) {
      dead.emplace_back(other.connection.get(), "its certificate has ended");
      continue;
    }
    if (!other.welcomed) {
      if (now >= other.dial_limit) dead.emplace_back(other.connection.get(), "it did not answer in time");
      continue;
    }
    check_change(other, now);
    if (note_life(other, stalled, now)) heard.push_back(other.life);
    if (const auto* why = check_pulse(other, now)) dead.emplace_back(other.connection.get(), why);
  }
  for (const auto& [connection, why] : dead) connection->close(why);
  if (heard_ && !heard.empty()) heard_(std::move(heard));
}

bool egress::note_life(peer& other, bool stalled, time_point now) {
  // A long message in the middle of its transfer, in either direction, is a sign of life as well. What the
  // kernel takes at once is none: it would take it for a frozen peer too.
  const auto received = other.connection->received_bytes();
  const auto sent = other.connection->sent_bytes();
  const auto uploading = other.connection->queued_bytes() > 0 && sent != other.sent_bytes;
  const auto spoke = received != other.received_bytes;
  if (stalled || uploading || spoke) other.pulse.heard(now);
  other.received_bytes = received;
  other.sent_bytes = sent;
  return spoke && !stalled;
}

const char* egress::check_pulse(peer& other, time_point now) {
  switch (other.pulse.check(now)) {
    case verdict::ping:
      (void)other.connection->send(wire::short_frame(wire::ping{to_micros(now.time_since_epoch())}),
                                   when_full::append);
      return nullptr;
    case verdict::fell_silent:
      ++fell_silent_;
      shared_.log->warn("node {} at {} does not answer: calls go elsewhere", other.name,
                        to_string(other.address));
      told_.on_silence(other.id, now);
      return nullptr;
    case verdict::dead:
      return "it has been silent for too long";
    case verdict::fine:
    case verdict::silent:
      return nullptr;
  }
  return nullptr;
}

// --- What is told of it --------------------------------------------------------------------------------

void egress::tell(std::vector<actor::link_report>& links, actor::counters& counted) const {
  for (const auto& [id, other] : peers_) {
    if (!other.connection) continue;
    const auto* state = !other.welcomed ? "connecting" : other.pulse.silent() ? "silent" : "open";
    links.push_back(actor::report_of(*other.connection, other.name, to_string(other.address), state));
    if (other.former)
      links.push_back(actor::report_of(*other.former, other.name, to_string(other.address), "ending"));
  }
  counted.insert(counted.end(),
                 {{"answers_not_understood", bad_frames_}, {"peers_fell_silent", fell_silent_}});
}

}  // namespace troupe::calling
