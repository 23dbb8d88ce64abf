#include "membership/swim/swim_context.hpp"

#include <utility>

namespace troupe::membership {

std::vector<node_id> swim_context::pick_live(std::size_t count, node_id except) const {
  return table.members().pick_live(count, random, [&](const member_record& record) {
    return record.id.node != except && record.id.node != table.self_id();
  });
}

packet swim_context::make_packet(packet_kind kind, const identity& target, std::uint64_t sequence) const {
  return {.kind = kind,
          .from = table.self_identity(),
          .from_address = table.self().attributes->address,
          .sequence = sequence,
          .target = target,
          .digest = kind == packet_kind::ping || kind == packet_kind::ack ? digest() : 0};
}

bool swim_context::must_notify(const identity& receiver) const {
  const auto* record = table.find(receiver.node);
  if (record == nullptr || receiver.node == table.self_id()) return false;
  if (record->id.epoch != receiver.epoch) return record->id.epoch > receiver.epoch;
  return record->state == state::suspect || record->state == state::dead;
}

void swim_context::send_with_updates(const identity& receiver, const endpoint& destination,
                                     packet&& outgoing) const {
  add_updates(outgoing, receiver, settings.max_packet_bytes);
  send(destination, std::move(outgoing));
}

void swim_context::add_updates(packet& outgoing, const identity& receiver, std::size_t max_bytes) const {
  outgoing.receiver = receiver;
  const bool has_notice = !outgoing.updates.empty() && outgoing.updates.front().subject.node == receiver.node;
  if (!has_notice && must_notify(receiver))
    outgoing.updates.insert(outgoing.updates.begin(), table.to_update(*table.find(receiver.node)));
  const auto used_bytes = size_bound(outgoing);
  if (used_bytes < max_bytes)
    gossip.broadcasts().append_pending(max_bytes - used_bytes, receiver.node, outgoing.updates);
}

void swim_context::request_ping(const member_record& helper, const identity& target, const endpoint& address,
                                std::uint64_t sequence) const {
  packet request = make_packet(packet_kind::ping_request, target, sequence);
  request.target_address = address;
  ++stats.indirect;
  send_with_updates(helper.id, helper.attributes->address, std::move(request));
}

void swim_context::notify_subject(update notice, piggyback extra) const {
  packet ping = make_ping(notice.subject);
  const auto address = notice.attributes->address;
  ping.updates.push_back(std::move(notice));
  add_updates(ping, ping.target, extra == piggyback::broadcasts ? settings.max_packet_bytes : 0);
  ++stats.pings;
  send(address, std::move(ping));
}

void swim_context::broadcast(const member_record& subject, broadcast_priority priority,
                             update_content content) const {
  gossip.broadcast(table.to_update(subject, content), priority, *this);
}

/// event_batch.hpp explains why some events bypass batching.
void swim_context::emit_event(event_kind kind, const member_record& subject) const {
  const bool is_immediate =
      kind == event_kind::joined || kind == event_kind::changed || subject.id.node == table.self_id();
  events.add({kind, table.to_member(subject)}, is_immediate ? release_mode::immediate : release_mode::batched,
             settings);
}

void swim_context::forget(node_id node) const {
  emit_event(event_kind::forgotten, *table.find(node));
  gossip.broadcasts().remove(node);
  table.forget(node);
}

}  // namespace troupe::membership
