// What comes in: packets, and the messages of syncs.
#include <algorithm>
#include <utility>

#include "membership/swim/swim.hpp"

namespace troupe::membership {

// --- Packets ---------------------------------------------------------------------------------------

void swim::receive(const packet& incoming, endpoint from, time_point now, actions& out) {
  const auto at = step_at(now, out);
  take(incoming, from, at);
  release_events(at);
}

void swim::take(const packet& incoming, const endpoint& from, const swim_context& at) {
  const auto reply_to =
      incoming.from_address && !incoming.from_address.is_unspecified() ? incoming.from_address : from;
  if (!table_.is_running())
    return incoming.kind == packet_kind::ack ? leave_.receive_ack(incoming, at)
                                             : leave_.hear(incoming, reply_to, at);
  if (!is_for_this_node(incoming, reply_to, at)) {
    ++counted_.ignored_packets;
    return;
  }
  note_contact(at);
  const bool misjudged = misjudges_this_node(incoming);
  const update_source how{channel::packet, retelling::announce, incoming.from, reply_to};
  for (const auto& fact : incoming.updates) {
    heed(merger_.learn(fact, how, failure_detector_, at), at);
    if (!table_.is_running()) return;
  }
  switch (incoming.kind) {
    case packet_kind::ping:
      return receive_ping(incoming, reply_to, misjudged, at);
    case packet_kind::ping_request:
      relays_.accept(incoming, reply_to, at);
      break;
    case packet_kind::ack:
      receive_ack(incoming, reply_to, at);
      break;
    case packet_kind::nack:
      prober_.receive_nack(incoming);
      break;
    case packet_kind::gossip:
      break;
  }
  if (!misjudged && !at.needs_note(incoming.from)) return;
  packet note = at.start(packet_kind::gossip);
  if (misjudged) note.updates.push_back(table_.describe(self(), carry::version_only));
  at.fill(note, incoming.from, room_for_answer(incoming, reply_to));
  at.send(reply_to, std::move(note));
}

/// Who is no member at the place that it writes from may be anybody, in the name of somebody who is to be
/// flooded: no more goes there than came.
std::size_t swim::room_for_answer(const packet& incoming, const endpoint& reply_to) const {
  const auto* const known = table_.find(incoming.from.node);
  const bool is_member =
      known != nullptr && known->self == incoming.from && known->who->address.address == reply_to.address;
  return is_member ? settings_.max_packet_bytes : std::min(settings_.max_packet_bytes, size_bound(incoming));
}

/// Somebody who speaks to another life of this node, or is one, hears of the present one. A later one
/// elsewhere ends this one.
bool swim::is_for_this_node(const packet& incoming, const endpoint& reply_to, const swim_context& at) {
  const auto& mine = table_.own();
  if (!table_.is_running() || !incoming.from.node || !incoming.from.epoch || incoming.from == mine)
    return false;
  const bool asks_other = incoming.kind == packet_kind::ping && incoming.target != mine;
  const bool from_other_life = incoming.from.node == mine.node;
  if (!from_other_life && !(asks_other && incoming.target.node == mine.node)) return !asks_other;
  const auto& named = from_other_life ? incoming.from : incoming.target;
  if (named.epoch > mine.epoch) {
    if (from_other_life && reply_to != self().who->address) return stop(superseded_by(reply_to), at), false;
    renew(named.epoch, at);  // somebody looks for it here, where only this node is
  }
  if (named.epoch < mine.epoch) {
    packet answer = at.start(packet_kind::gossip);
    answer.receiver = incoming.from;
    answer.updates.push_back(table_.describe(self(), carry::version_only));
    at.send(reply_to, std::move(answer));
  }
  return false;
}

/// True when the sender holds this node for worse than alive, or for an earlier life: it must be told in
/// the answer, since two nodes that hold each other dead have no other way to hear of a refutation.
bool swim::misjudges_this_node(const packet& incoming) const {
  const auto& mine = table_.own();
  return std::any_of(incoming.updates.begin(), incoming.updates.end(), [&](const update& fact) {
    return fact.subject.node == mine.node && (fact.state != state::alive || fact.subject.epoch < mine.epoch);
  });
}

void swim::receive_ping(const packet& incoming, const endpoint& reply_to, bool misjudged,
                        const swim_context& at) {
  packet ack = at.start(packet_kind::ack);
  ack.sequence = incoming.sequence;
  ack.target = table_.own();
  if (misjudged) ack.updates.push_back(table_.describe(self(), carry::version_only));
  const auto room = room_for_answer(incoming, reply_to);
  at.fill(ack, incoming.from, room);
  // Its view differs from this one, so it may be news that it lacks: the latest goes along, told out or not.
  const auto taken = size_bound(ack);
  if (incoming.digest != 0 && incoming.digest != ack.digest && taken < room)
    gossip_.news().retell(room - taken, incoming.from.node, ack.updates);
  at.send(reply_to, std::move(ack));
  if (incoming.digest != 0) syncs_.compare_digest(incoming.digest, reply_to, at);
}

void swim::receive_ack(const packet& incoming, const endpoint& reply_to, const swim_context& at) {
  if (relays_.pass_on(incoming, at)) return;
  const bool itself = incoming.from == incoming.target;
  if (itself && incoming.sequence < next_sequence_) isolation_.receive_ack(incoming.from, incoming.sequence);
  if (loss_watch_.receive_ack(incoming, at)) return restate(at);
  const auto ended = prober_.receive_ack(incoming, at);
  if (!ended) return;
  if (itself) syncs_.compare_digest(incoming.digest, reply_to, at);
  conclude(*ended, at);
}

/// An earlier life of this node had a clock that was ahead, or this one is held for one that has left.
void swim::renew(epoch outlived, const swim_context& at) {
  if (outlived.value >= epoch_max) return;  // nobody would believe in the next one
  table_.renew({outlived.value + 1});
  at.out.renewed = table_.own();
  at.happened(event_kind::changed, self());
  at.announce(self(), urgency::join, carry::document);
  at.push();
}

void swim::note_contact(const swim_context& at) {
  if (isolation_.note_contact(at)) failure_detector_.withdraw(at);
}

void swim::heed(const lesson& taught, const swim_context& at) {
  switch (taught.end) {
    case lesson::ending::none:
      break;
    case lesson::ending::superseded:
      return stop(superseded_by(taught.successor), at);
  }
  if (taught.outlived) renew(taught.outlived, at);
  if (taught.unjust && !isolation_.holds()) loss_watch_.watch(taught.unjust, at);
  if (taught.suspected) prober_.be_witness(taught.suspected, at);
  if (taught.gone) {
    loss_watch_.forget(taught.gone);
    prober_.abandon(taught.gone);
  }
}

// --- Syncs -----------------------------------------------------------------------------------------

sync_session swim::begin_sync(endpoint with, sync_message& opening) const {
  return push_pull_sessions::begin(table_, settings_, with, opening);
}

sync_session swim::serve_sync() const { return push_pull_sessions::serve(table_, settings_); }

void swim::end_sync(sync_session& session) {
  if (!desk_.end(session)) syncs_.failed();
}

void swim::sync_failed() { syncs_.failed(); }

sync_message swim::ask_presence(identity target) const {
  sync_message ping;
  ping.kind = sync_kind::ping;
  ping.from = table_.own();
  ping.target = target;
  return ping;
}

result<std::optional<sync_message>> swim::receive_sync(sync_session& session, const sync_message& message,
                                                       time_point now, actions& out) {
  if (auto fine = session.admit(message); !fine) {
    ++counted_.malformed_syncs;
    return fine.error();
  }
  const auto at = step_at(now, out);
  table_.heard_from(message.from, now);
  note_contact(at);
  if (message.kind == sync_kind::ping) return push_pull_sessions::prove_presence(session, message, at);
  if (message.kind == sync_kind::busy) {
    session.refuse();
    seeds_.ask_elsewhere(message.others, at);
    return std::optional<sync_message>();
  }
  if (message.from == table_.own()) {
    seeds_.answered();
    return push_pull_sessions::meet_oneself(session, at);
  }
  if (message.kind == sync_kind::open && !desk_.admit(session, at))
    return push_pull_sessions::send_elsewhere(session, at);
  if (table_.is_running() && message.from.node) take_facts(session, message, at);
  release_events(at);
  if (!table_.is_running())
    return error{code::unavailable, "node " + self().who->name + " has left the cluster"};
  auto outcome = push_pull_sessions::reply(session, message, at);
  for (const auto& gone : outcome.gone) heed(merger_.learn_tombstone(gone, {}, failure_detector_, at), at);
  release_events(at);
  desk_.conclude(session, outcome, at);
  return std::move(outcome.answer);
}

void swim::take_facts(sync_session& session, const sync_message& message, const swim_context& at) {
  seeds_.answered();
  const bool was_alone = table_.is_alone();
  const auto how = push_pull_sessions::provenance_of(session, message, at);
  std::vector<update> notes;
  for (const auto& fact : message.facts) {
    heed(merger_.learn(fact, how, failure_detector_, at), at);
    if (!table_.is_running()) return;
    if (auto note = push_pull_sessions::contradiction_of(fact, at)) notes.push_back(std::move(*note));
  }
  for (const auto& stone : message.tombstones) {
    heed(merger_.learn_tombstone(stone, how, failure_detector_, at), at);
    if (!table_.is_running()) return;
  }
  push_pull_sessions::contradict(session, std::move(notes), at);
  if (!was_alone || table_.is_alone()) return;
  at.announce(self(), urgency::join, carry::document);
  at.push();
  syncs_.look_often(at);
}

}  // namespace troupe::membership
