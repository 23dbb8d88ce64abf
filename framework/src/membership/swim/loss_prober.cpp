#include "membership/swim/loss_prober.hpp"

#include <algorithm>
#include <utility>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// The number of pings sent per probe interval to each peer whose packet loss is being measured.
constexpr int pings_per_period = 2;

}  // namespace

void loss_prober::watch(node_id node, const swim_context& context) {
  const auto required_reporters = static_cast<std::size_t>(context.settings.degraded_observers);
  if (required_reporters == 0 || context.probes.has_widespread_loss() || !context.probes.has_baseline_loss())
    return;
  if (context.table.loss_reporters_of(node).size() <= required_reporters) meter_.watch(node, context.now);
}

bool loss_prober::tick(const swim_context& context) {
  bool any_expired = false;
  while (!pings_.empty() && pings_.begin()->second.deadline <= context.now) {
    meter_.record_ping(pings_.begin()->second.target.node, false, context.probes.baseline_loss());
    pings_.erase(pings_.begin());
    any_expired = true;
  }
  while (meter_.next_deadline() <= context.now) {
    const auto node = meter_.take_due_peer(context.now, context.settings.probe_interval / pings_per_period);
    const auto* peer = context.table.find(node);
    if (peer == nullptr || !is_live(peer->state)) {
      meter_.forget(node);
      continue;
    }
    packet ping = context.make_ping(peer->id);
    pings_[ping.sequence] = {peer->id, context.now + context.settings.max_probe_timeout};
    ++context.stats.pings;
    context.add_updates(ping, peer->id);
    context.send(peer->attributes->address, std::move(ping));
  }
  return any_expired;
}

bool loss_prober::receive_ack(const packet& ack, const swim_context& context) {
  const auto found = pings_.find(ack.sequence);
  if (found == pings_.end() || found->second.target != ack.from) return false;
  pings_.erase(found);
  ++context.stats.acks;
  context.table.record_contact(ack.from, context.now);
  meter_.record_ping(ack.from.node, true, context.probes.baseline_loss());
  return true;
}

time_point loss_prober::next_deadline() const {
  return pings_.empty() ? meter_.next_deadline()
                        : std::min(meter_.next_deadline(), pings_.begin()->second.deadline);
}

}  // namespace troupe::membership
