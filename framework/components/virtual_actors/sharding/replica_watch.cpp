#include "virtual_actors/sharding/replica_watch.hpp"

#include <algorithm>
#include <utility>

namespace troupe::sharding {

void replica_watch::record_losses(const membership_snapshot& previous, const membership_snapshot& current,
                                  time_point now) {
  const auto earlier = std::exchange(lost_at_, {});
  for (const auto& [node, member] : current.members) {
    if (member.state != member_state::suspect && member.state != member_state::dead) continue;
    lost_at_[node] = earlier.contains(node) ? earlier.at(node) : previous.is_alive(node) ? now : time_point{};
  }
  // A new member replaces the one that was lost last. Otherwise a crash-looping program that gets a new name
  // on each start would outnumber the live members.
  for (const auto& [node, member] : current.members) {
    if (previous.find(node) != nullptr || member.state != member_state::alive) continue;
    const auto latest =
        std::ranges::max_element(lost_at_, {}, [](const auto& entry) { return entry.second; });
    if (latest != lost_at_.end() && find({latest->first, current.find(latest->first)->epoch}) == nullptr)
      latest->second = {};
  }
}

void replica_watch::update(const directory& listed, const membership_snapshot& membership) {
  const auto previous = std::exchange(watched_, {});
  sides_ = {};
  if (membership.find(self_) == nullptr) return;  // before the node has joined, it knows no replica
  for (const auto& entry : listed.replicas) {
    const auto* const member = membership.find(entry.id.node);
    const bool is_known = member != nullptr && member->epoch >= entry.id.epoch;
    if (is_known && (entry.id.node == self_ || membership.has_exited(entry.id))) continue;
    if (is_known && member->state == member_state::alive && !membership.isolated) continue;
    auto& watched = watched_[entry.id];
    if (const auto found = previous.find(entry.id); found != previous.end()) watched = found->second;
    watched.state = is_known ? std::optional(member->state) : std::nullopt;
  }
  count_sides(membership);
}

// Dead members stay in the list for a day, so only those that were lost together with a replica are counted.
// The count does not depend on the current time, so the smaller side never turns into the larger by waiting.
void replica_watch::count_sides(const membership_snapshot& membership) {
  constexpr duration detection_spread = 10s;  // gossip does not notice all losses of a partition at once
  for (const auto& [replica_id, watched] : watched_)
    if (const auto lost = lost_at_.find(replica_id.node); lost != lost_at_.end())
      sides_.since = std::min(sides_.since, lost->second);
  for (const auto& [node, lost_at] : lost_at_) sides_.lost += lost_at + detection_spread >= sides_.since;
  if (membership.isolated) return;
  for (const auto& [node, member] : membership.members)
    sides_.reachable += member.state == member_state::alive;
}

void replica_watch::observe_heartbeat(identity replica_id, std::uint64_t version, time_point now) {
  const auto found = watched_.find(replica_id);
  if (found == watched_.end()) return;
  auto& watched = found->second;
  if (!watched.heartbeat_version) watched.first_read = now;
  if (std::exchange(watched.heartbeat_version, version) != version) watched.last_change = now;
  watched.last_read = now;
}

const watched_replica* replica_watch::find(identity replica_id) const {
  const auto found = watched_.find(replica_id);
  return found != watched_.end() ? &found->second : nullptr;
}

}  // namespace troupe::sharding
