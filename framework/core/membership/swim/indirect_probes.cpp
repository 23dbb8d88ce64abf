#include "membership/swim/indirect_probes.hpp"

#include <algorithm>
#include <utility>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

void indirect_probes::accept(const packet& request, const endpoint& reply_to, const swim_context& context) {
  const auto& target = request.target;
  if (!target.node || target.node == context.table.self_id() || !request.target_address ||
      request.target_address.is_unspecified()) {
    ++context.stats.ignored_packets;
    return;
  }
  if (in_flight_.size() >= max_in_flight) {
    ++context.stats.dropped_indirect_pings;
    return;
  }
  // The requester gives up at the end of its probe interval, so send the nack after 80% of the time that it
  // has left.
  const auto requester_timeout = context.settings.probe_interval - context.settings.max_probe_timeout;
  const auto nack_at = context.settings.nacks ? context.now + requester_timeout * 4 / 5 : never;
  const auto deadline = context.now + context.settings.probe_interval;
  packet ping = context.make_ping(target);
  in_flight_[ping.sequence] = {target, request.from, reply_to, request.sequence, nack_at, deadline};
  alarms_.set_no_later_than(alarm::check_timeouts, std::min(nack_at, deadline));
  context.add_updates(ping, target);
  context.send(request.target_address, std::move(ping));
}

bool indirect_probes::forward_ack(const packet& ack, const swim_context& context) {
  const auto found = in_flight_.find(ack.sequence);
  if (found == in_flight_.end() || found->second.target != ack.from) return false;
  const auto& probe = found->second;
  packet forwarded = context.make_packet(packet_kind::ack);
  forwarded.sequence = probe.requester_sequence;
  forwarded.target = probe.target;
  context.add_updates(forwarded, probe.requester);
  context.send(probe.requester_address, std::move(forwarded));
  in_flight_.erase(found);
  return true;
}

void indirect_probes::tick(const swim_context& context) {
  if (!alarms_.take_if_due(alarm::check_timeouts, context.now)) return;
  for (auto entry = in_flight_.begin(); entry != in_flight_.end();) {
    auto& probe = entry->second;
    if (probe.nack_at <= context.now) {
      probe.nack_at = never;
      packet nack = context.make_packet(packet_kind::nack);
      nack.sequence = probe.requester_sequence;
      nack.target = probe.target;
      context.add_updates(nack, probe.requester);
      context.send(probe.requester_address, std::move(nack));
    }
    if (probe.deadline <= context.now) {
      entry = in_flight_.erase(entry);
      continue;
    }
    alarms_.set_no_later_than(alarm::check_timeouts, std::min(probe.nack_at, probe.deadline));
    ++entry;
  }
}

}  // namespace troupe::membership
