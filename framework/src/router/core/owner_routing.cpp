#include "router/core/owner_routing.hpp"

#include <algorithm>

#include "router/core/attempt.hpp"
#include "router/core/peer_manager.hpp"
#include "router/core/service_state.hpp"

namespace troupe::router {

namespace {

/// One that has not been asked; but rather one again than one that may not answer.
std::optional<balancing::picked_replica> pick_informant(const call_state& call, service_state& service,
                                                        random_source& random, time_point now) {
  const auto fresh = pick_replica(call, balancing::pick_args::reuse_policy::no, service, random, now);
  if (fresh && !service.replicas.is(fresh->replica, balancing::health_flag::draining) &&
      !service.replicas.is(fresh->replica, balancing::health_flag::unresponsive))
    return fresh;
  return service.replicas.pick(*service.policy, {.group = call.group()}, random, now);
}

}  // namespace

node_id owner_hints::of(std::uint64_t key, const balancing::replica_set& among) {
  const auto which = sharding::shard_of(key);
  auto& hint = by_shard_[which];
  if (hint) return *hint;
  double most = 0;
  for (balancing::replica_index i = 0; i < among.size(); ++i) {
    if (among.is(i, balancing::health_flag::absent)) continue;
    const auto& facts = among.facts(i);
    if (const auto offered = sharding::bid({facts.node, facts.weight}, which); offered > most)
      hint = facts.node, most = offered;
  }
  return hint.value_or(node_id{});
}

void owner_hints::note(std::uint64_t key, node_id owner) { by_shard_[sharding::shard_of(key)] = owner; }

owner_route route_to_owner(const call_state& call, service_state& service, peer_manager& peers,
                           duration patience, random_source& random, time_point now, actions& out) {
  node_state* owner = peers.find(service.owners->of(*call.spec.affinity, service.replicas));
  std::optional<balancing::picked_replica> picked;
  // A draining owner may have released the key and be about to disconnect. Use it only after a redirect.
  if (owner != nullptr && owner->status == node_status::draining && call.excused == 0) owner = nullptr;
  if (owner != nullptr && owner->find(call.spec.service) != nullptr && !owner->silent) {
    if (service.windowed) peers.subsets().reach_out(*owner, now, out);
    if (owner->congested || (owner->is_dialled_first() && now < call.began + patience))
      return {.replica = std::nullopt, .waits_for_connection = true};
    picked = service.replicas.pick(*service.policy, {.group = call.group(), .pinned_node = owner->self.node},
                                   random, now);
    if (picked) picked->candidates = 0;  // there was no choice
  }
  if (!picked) picked = pick_informant(call, service, random, now);
  if (picked) picked->redirect_threshold = 0;
  return {.replica = picked};
}

time_point redirect_retry_time(const call_state& call, const attempt_record& last, time_point earliest,
                               time_point now) {
  // The delay grows with the call's age, so that waiting calls do not overload the next owner.
  const time_point retry = std::max(earliest, now + std::min<duration>((now - call.began) / 10, 500ms));
  // If an attempt were in flight at the deadline, the caller could not know that it was not executed.
  const duration needed = std::max(2 * (last.ended - last.started), (call.spec.deadline - call.began) / 20);
  return retry + needed > call.spec.deadline ? never : retry;
}

}  // namespace troupe::router
