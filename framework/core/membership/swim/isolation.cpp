#include "membership/swim/isolation.hpp"

#include <string>
#include <utility>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// Asks `count` random members of `helpers` to ping `target`.
void ask_helpers(std::vector<identity> helpers, std::size_t count, const member_record& target,
                 std::uint64_t sequence, const swim_context& context) {
  context.random.sample(helpers, count);
  for (const auto chosen : helpers)
    if (const auto* const helper = context.table.find(chosen.node))
      context.request_ping(*helper, target.id, target.attributes->address, sequence);
}

}  // namespace

std::size_t ping_batch_size(const swim_context& context) {
  return context.settings.max_gossip_bytes / packet_overhead_bytes;
}

bool isolation::on_contact(const swim_context& context) {
  const auto previous_contact = std::exchange(last_contact_, context.now);
  if (!is_isolated()) return false;
  start_partition_check(context);
  if (context.now < previous_contact + context.suspicion_timeouts().max_timeout) return false;
  since_ = context.now;
  return true;
}

void isolation::start_partition_check(const swim_context& context) {
  if (context.settings.isolation_percent == 0 || partition_check_.is_active() ||
      context.now < next_check_allowed_)
    return;
  next_check_allowed_ = context.now + context.suspicion_timeouts().max_timeout;
  std::vector<identity> targets;
  for (const auto& record : context.table.members())
    if (is_live(record.state) && record.id.node != context.table.self_id()) targets.push_back(record.id);
  context.random.sample(targets, targets.size());
  partition_check_.begin(targets, context.settings.max_probe_timeout, context.now);
}

bool isolation::record_sample_acks(const swim_context& context) const {
  if (!is_isolated() || !partition_check_.is_sampling()) return false;
  const auto responders = partition_check_.sample_responders();
  const auto threshold =
      static_cast<std::size_t>(context.settings.isolation_percent) * partition_check_.sample_count();
  if (100 * responders.size() < threshold) return false;
  for (const auto node : responders) context.probes.record(node, probe_outcome::direct, context.now);
  return true;
}

std::vector<identity> isolation::run_partition_check(bool still_needed, const swim_context& context) {
  // If no member responds, this node's own network is probably down, and a later check will show more.
  if (partition_check_.is_sampling() && (partition_check_.is_sample_healthy() || !still_needed ||
                                         (!is_isolated() && partition_check_.responder_count() == 0))) {
    next_check_allowed_ = context.now + context.suspicion_timeouts().min_timeout;
    partition_check_.reset();
    return {};
  }
  const auto responders = partition_check_.responders();
  for (const auto target : partition_check_.next_batch(ping_batch_size(context), context.next_sequence,
                                                       context.settings.gossip_interval, context.now)) {
    const auto* peer = context.table.find(target.node);
    if (peer == nullptr || peer->id != target || !is_live(peer->state)) continue;
    packet ping = context.make_ping(target);
    context.add_updates(ping, target, 0);
    ++context.stats.pings;
    if (const auto count = partition_check_.helpers_for(target); count > 0)
      ask_helpers(responders, count, *peer, ping.sequence, context);
    context.send(peer->attributes->address, std::move(ping));
  }
  return partition_check_.is_finished() ? finish_partition_check(context) : std::vector<identity>();
}

std::vector<identity> isolation::finish_partition_check(const swim_context& context) {
  const auto check = std::exchange(partition_check_, {});
  // Delay the next partition check, so that the suspicions that this one raises do not trigger it at once.
  next_check_allowed_ = context.now + context.suspicion_timeouts().max_timeout;
  auto unresponsive = check.unresponsive();
  if (!check.is_conclusive()) {
    // More members may have failed during the check, so it is repeated once without a delay.
    if (context.now >
        std::exchange(last_inconclusive_, context.now) + 2 * context.suspicion_timeouts().max_timeout)
      next_check_allowed_ = context.now;
    return {};
  }
  if (unresponsive.empty()) return {};
  context.log_warning(
      "pinged members to check for a network partition: " + std::to_string(check.responder_count()) +
      " nodes responded and " + std::to_string(unresponsive.size()) +
      " did not; those have failed or are partitioned from this node");
  return unresponsive;
}

}  // namespace troupe::membership
