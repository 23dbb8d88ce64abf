#include "virtual_actors/sharding/connection_prober.hpp"

#include <algorithm>
#include <utility>

namespace troupe::sharding {

namespace {

constexpr duration probe_interval = 5s;
constexpr duration confirmation_interval = 1s;  // between probes that contradict the verdict
constexpr duration confirmation_time = 3s;

}  // namespace

void connection_prober::adopt_verdicts(const directory& listed) {
  targets_.clear();
  for (const auto& entry : listed.replicas)
    if (entry.id.node != self_ && listed.is_unreachable(entry.id.node))
      targets_[entry.id].is_unreachable = true;
}

std::optional<identity> connection_prober::start_probe(const directory& listed,
                                                       const membership_snapshot& membership,
                                                       time_point now) {
  // A verdict outlasts the replica's eviction, so that it applies at once if the replica adds itself again.
  std::erase_if(targets_, [&](const auto& entry) {
    return membership.find(entry.first.node) == nullptr || membership.has_exited(entry.first);
  });
  if (std::exchange(needs_witness_, false)) {
    const auto is_alive = [](const auto& entry) { return entry.second.state == member_state::alive; };
    has_third_member_ = std::ranges::count_if(membership.members, is_alive) > 2;
    if (const auto witness = choose_witness(membership)) return last_witness_ = witness->node, witness;
  }
  std::optional<identity> chosen;
  for (const auto& entry : listed.replicas) {
    if (entry.id.node == self_ || !membership.is_alive(entry.id.node)) continue;
    if (entry.unreachable_from.empty() && !targets_.contains(entry.id)) continue;
    const auto& state = targets_[entry.id];
    const bool has_reason =
        state.is_requested || state.contradicted_since != never || !entry.unreachable_from.empty();
    if (has_reason && state.next_probe <= (chosen ? targets_.at(*chosen).next_probe : now)) chosen = entry.id;
  }
  if (!chosen) return std::nullopt;
  auto& state = targets_.at(*chosen);
  state.is_requested = false;
  state.last_started = now;
  state.next_probe = never;
  return chosen;
}

std::optional<identity> connection_prober::choose_witness(const membership_snapshot& membership) const {
  std::optional<identity> first;
  for (const auto& [node, member] : membership.members) {
    if (node == self_ || member.state != member_state::alive) continue;
    const identity candidate{node, member.epoch};
    if (const auto found = targets_.find(candidate);
        found != targets_.end() &&
        (found->second.is_unreachable || found->second.contradicted_since != never))
      continue;
    if (node > last_witness_) return candidate;
    if (!first) first = candidate;
  }
  return first;
}

void connection_prober::record_result(identity target, bool has_connected, time_point now) {
  if (has_connected) last_connected_ = now;
  const auto found = targets_.find(target);
  if (found == targets_.end() || found->second.next_probe != never) return;
  auto& state = found->second;
  if (has_connected == state.is_unreachable) {
    state.contradicted_since = std::min(state.contradicted_since, state.last_started);
    const bool lacks_witness = last_connected_ <= state.contradicted_since;
    needs_witness_ = needs_witness_ || lacks_witness;
    if (state.last_started < state.contradicted_since + confirmation_time ||
        (lacks_witness && has_third_member_)) {
      state.next_probe = now + confirmation_interval;
      return;
    }
  }
  state = {.is_unreachable = !has_connected,
           .is_requested = state.is_requested,
           .next_probe = now + probe_interval};
}

bool connection_prober::is_unreachable(identity target) const {
  const auto found = targets_.find(target);
  return found != targets_.end() && found->second.is_unreachable;
}

}  // namespace troupe::sharding
