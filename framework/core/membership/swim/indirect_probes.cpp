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
  const auto nack_at = context.now + requester_timeout * 4 / 5;
  const auto deadline = context.now + context.settings.probe_interval;
  packet ping = context.make_ping(target);
  in_flight_[ping.sequence] = {target, request.from, reply_to, request.sequence, nack_at, deadline};
  next_timeout_ = std::min({next_timeout_, nack_at, deadline});
  context.send_with_updates(target, request.target_address, std::move(ping));
}

void indirect_probes::respond(const pending_probe& probe, packet_kind kind, const swim_context& context) {
  context.send_with_updates(probe.requester, probe.requester_address,
                            context.make_packet(kind, probe.target, probe.requester_sequence));
}

bool indirect_probes::forward_ack(const packet& ack, const swim_context& context) {
  const auto found = in_flight_.find(ack.sequence);
  if (found == in_flight_.end() || found->second.target != ack.from) return false;
  respond(found->second, packet_kind::ack, context);
  in_flight_.erase(found);
  return true;
}

void indirect_probes::tick(const swim_context& context) {
  if (context.now < next_timeout_) return;
  next_timeout_ = never;
  for (auto entry = in_flight_.begin(); entry != in_flight_.end();) {
    auto& probe = entry->second;
    if (probe.nack_at <= context.now) {
      probe.nack_at = never;
      respond(probe, packet_kind::nack, context);
    }
    if (probe.deadline <= context.now) {
      entry = in_flight_.erase(entry);
      continue;
    }
    next_timeout_ = std::min({next_timeout_, probe.nack_at, probe.deadline});
    ++entry;
  }
}

}  // namespace troupe::membership
