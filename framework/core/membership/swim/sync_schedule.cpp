#include "membership/swim/sync_schedule.hpp"

#include <algorithm>
#include <utility>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// After this node joins, it runs this many member list exchanges (syncs) in quick succession, one probe
/// interval apart. It stops early once the hash of a peer's member list matches that of its own.
constexpr int fast_syncs_after_join = 3;

/// A full state exchange (sync) starts after this many consecutive pings or acks whose member list hash
/// differs from the local one. One or two mismatches are normal while an update spreads.
constexpr int mismatch_threshold = 5;

void sync_with_random_members(int count, const swim_context& context) {
  for (const auto node : context.pick_live(static_cast<std::size_t>(count)))
    context.out.syncs.push_back(context.table.find(node)->attributes->address);
}

}  // namespace

sync_schedule::sync_schedule(time_point first_sync, time_point now) : next_request_allowed_(now) {
  alarms_.set(alarm::periodic, first_sync);
}

/// The interval does not grow with the cluster size, because a sync between identical lists is cheap.
void sync_schedule::begin_periodic(const swim_context& context) {
  const auto period =
      fast_syncs_left_ > 0 ? context.settings.probe_interval : context.settings.push_pull_interval;
  alarms_.set(alarm::periodic, context.now + jittered(period, context.random));
  if (fast_syncs_left_ > 0) --fast_syncs_left_;
  sync_with_random_members(1, context);
}

void sync_schedule::request(const endpoint& peer_address, const swim_context& context) {
  if (!peer_address) return;
  if (context.now < next_request_allowed_) {
    deferred_peer_ = peer_address;
  } else {
    next_request_allowed_ = context.now + context.settings.probe_interval;
    context.out.syncs.push_back(peer_address);
  }
  if (deferred_peer_) alarms_.set(alarm::deferred, next_request_allowed_);
}

void sync_schedule::compare_digest(std::uint64_t digest, const endpoint& peer_address,
                                   const swim_context& context) {
  if (digest == context.digest()) {
    mismatches_ = 0;
    fast_syncs_left_ = 0;
    return;
  }
  // Mismatches are expected while this node still has updates to gossip, so twice as many are required then.
  // They cannot be ignored entirely, because the gossip queue is rarely empty in a large or lossy cluster.
  if (++mismatches_ < (context.gossip.broadcasts().empty() ? mismatch_threshold : 2 * mismatch_threshold))
    return;
  mismatches_ = 0;
  request(peer_address, context);
}

void sync_schedule::on_joined(const swim_context& context) {
  fast_syncs_left_ = fast_syncs_after_join;
  alarms_.set_no_later_than(alarm::periodic,
                            context.now + jittered(context.settings.probe_interval, context.random));
}

void sync_schedule::push_value(const swim_context& context) {
  if (!context.table.is_running() || context.table.is_alone()) return;
  pushes_left_ = retransmit_limit(context.settings, context.table.live_count(), 0);
  if (!alarms_.is_set(alarm::push)) begin_push_round(context);
}

/// Sets the alarm even after the last round, so that the next change also waits for the interval.
void sync_schedule::begin_push_round(const swim_context& context) {
  if (pushes_left_ <= 0) return;
  pushes_left_ -= context.settings.gossip_fanout;
  sync_with_random_members(context.settings.gossip_fanout, context);
  alarms_.set(alarm::push, context.now + context.settings.gossip_interval);
}

void sync_schedule::on_sync_failed() { mismatches_ = std::max(mismatches_, mismatch_threshold - 1); }

void sync_schedule::tick(const swim_context& context) {
  if (alarms_.take_if_due(alarm::deferred, context.now)) request(std::exchange(deferred_peer_, {}), context);
  if (alarms_.take_if_due(alarm::push, context.now)) begin_push_round(context);
  if (alarms_.is_due(alarm::periodic, context.now)) begin_periodic(context);
}

}  // namespace troupe::membership
