#include "membership/swim/prober.hpp"

#include <algorithm>
#include <utility>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// How many times per probe interval an unacknowledged ping is retried. This applies only under heavy packet
/// loss, when the indirect probes may be lost too.
constexpr int retries_per_period = 5;

}  // namespace

void prober::start_next_probe(const open_suspicions& suspicions, const swim_context& context) {
  if (!alarms_.is_due(alarm::next_probe, context.now)) return;
  const auto period = context.settings.probe_interval * context.health.multiplier();
  alarms_.set(alarm::next_probe, context.now + period);
  const auto* peer = next_target(suspicions, context);
  if (peer == nullptr) return;
  const auto rtt = context.table.contact_of(peer->id.node).rtt;
  const auto timeout = rtt.timeout(context.settings.min_probe_timeout, context.settings.max_probe_timeout);
  probe_ = probe{.target = peer->id,
                 .address = peer->attributes->address,
                 .sequence = context.next_sequence++,
                 .started = context.now};
  alarms_.set(alarm::ack_timeout, context.now + timeout * context.health.multiplier());
  alarms_.clear(alarm::retry);
  alarms_.set(alarm::expire, context.now + period);
  send_ping(probe_->sequence, context);
}

/// Returns the next member to probe, or null if it finds none. Skips members that a partition check found
/// unresponsive, because this node must keep probing reachable members to verify that its own network works.
const member_record* prober::next_target(const open_suspicions& suspicions, const swim_context& context) {
  const auto* suspect = context.table.find(std::exchange(suspect_to_witness_, {}));
  if (suspect != nullptr && suspect->state == state::suspect) return suspect;
  const auto* candidate = context.table.next_probe_target(context.random);
  for (auto tries = context.table.live_count();
       tries > 0 && candidate != nullptr && suspicions.is_verified(candidate->id.node); --tries)
    candidate = context.table.next_probe_target(context.random);
  return candidate;
}

void prober::consider_witnessing(node_id suspect, const swim_context& context) {
  const auto peer_count = static_cast<double>(context.table.live_count() - 1);
  if (peer_count * context.random.uniform() < context.settings.suspicion_witnesses)
    suspect_to_witness_ = suspect;
}

void prober::send_ping(std::uint64_t sequence, const swim_context& context) const {
  ++context.stats.pings;
  context.send_with_updates(probe_->target, probe_->address,
                            context.make_packet(packet_kind::ping, probe_->target, sequence));
}

std::optional<probe_result> prober::tick(const swim_context& context) {
  if (!probe_) return std::nullopt;
  if (alarms_.take_if_due(alarm::ack_timeout, context.now)) start_indirect_probes(context);
  if (alarms_.is_due(alarm::retry, context.now) && !alarms_.is_due(alarm::expire, context.now))
    retry_ping(context);
  if (!alarms_.is_due(alarm::expire, context.now)) return std::nullopt;
  const bool was_heard = context.table.contact_of(probe_->target.node).last_heard >= probe_->started;
  return finish(was_heard ? probe_outcome::indirect : probe_outcome::failed);
}

void prober::retry_ping(const swim_context& context) {
  const auto probe_duration = alarms_.at(alarm::expire) - probe_->started;
  alarms_.set(alarm::retry, context.now + probe_duration / retries_per_period);
  probe_->retry_sequences.push_back(context.next_sequence++);
  send_ping(probe_->retry_sequences.back(), context);
}

void prober::start_indirect_probes(const swim_context& context) {
  if (context.probes.has_frequent_loss()) retry_ping(context);
  const auto max_helpers = static_cast<std::size_t>(context.settings.indirect_probes);
  probe_->pending_helpers = context.pick_live(max_helpers, probe_->target.node);
  probe_->helper_count = probe_->pending_helpers.size();
  for (const auto node : probe_->pending_helpers)
    context.request_ping(*context.table.find(node), probe_->target, probe_->address, probe_->sequence);
  ++context.stats.tcp_fallback_pings;
  context.out.tcp_pings.push_back({probe_->target, probe_->address});
}

std::optional<probe_result> prober::receive_ack(const packet& ack, const swim_context& context) {
  if (!probe_ || probe_->target != ack.target) return std::nullopt;
  const bool is_first_ping = probe_->sequence == ack.sequence;
  const auto& retries = probe_->retry_sequences;
  if (!is_first_ping && std::find(retries.begin(), retries.end(), ack.sequence) == retries.end())
    return std::nullopt;
  ++context.stats.acks;
  const bool is_from_target = ack.from == probe_->target;
  if (is_from_target) {
    auto& peer_contact = context.table.get_or_add_contact(ack.from.node);
    if (is_first_ping) peer_contact.rtt.observe(context.now - probe_->started);
    peer_contact.last_heard = context.now;
  }
  return finish(is_from_target && is_first_ping ? probe_outcome::direct : probe_outcome::indirect);
}

void prober::receive_nack(const packet& nack) {
  if (probe_ && probe_->sequence == nack.sequence && probe_->target == nack.target)
    std::erase(probe_->pending_helpers, nack.from.node);
}

std::optional<probe_result> prober::on_tcp_ping_ack(const identity& peer, const swim_context& context) {
  if (!probe_ || probe_->target != peer) return std::nullopt;
  ++context.stats.tcp_fallback_acks;
  return finish(probe_outcome::indirect);
}

probe_result prober::finish(probe_outcome outcome) {
  const probe_result completed{probe_->target, outcome, probe_->helper_count, probe_->pending_helpers.size()};
  cancel();
  return completed;
}

void prober::cancel() {
  probe_.reset();
  for (const auto timer : {alarm::ack_timeout, alarm::retry, alarm::expire}) alarms_.clear(timer);
}

void prober::cancel(node_id target) {
  if (probe_ && probe_->target.node == target) cancel();
}

time_point prober::earliest_scheduled() const {
  return std::min({alarms_.at(alarm::next_probe), alarms_.at(alarm::ack_timeout), alarms_.at(alarm::expire)});
}

}  // namespace troupe::membership
