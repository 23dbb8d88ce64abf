#include "router/calls/targets.hpp"

#include <algorithm>

#include "router/calls/attempt.hpp"

namespace troupe::router {

namespace {

using retry::target_kind;

/// Returns the replica that is believed to own the call's virtual actor, or null if that one is unusable.
node_state* presumed_owner(const call_state& call, service_state& service, peer_manager& peers) {
  node_state* const owner = peers.find(service.owners->owner_of(*call.spec.affinity, service.replicas));
  if (owner == nullptr || owner->find(call.spec.service) == nullptr || owner->unresponsive) return nullptr;
  // A replica that has the method takes over the actor from an owner that lacks it.
  if (service.availability.should_skip(owner->find(call.spec.service)->index, call.method())) return nullptr;
  // A draining node may already have handed off the virtual actor and be about to disconnect. Send the call
  // to that node only after another replica has rejected the call.
  return owner->status == node_status::draining && call.retries.exempt_attempts == 0 ? nullptr : owner;
}

/// Returns the one node that the call prefers, if that can make a difference to its route.
node_state* preferred_node(const call_state& call, service_state& service, peer_manager& peers) {
  if (call.target == target_kind::owner) return presumed_owner(call, service, peers);
  if (call.target != target_kind::key || !call.records.empty()) return nullptr;
  if (!peers.is_dialing() && !service.uses_subset) return nullptr;
  const auto replica = service.replicas.owner_of(*call.spec.affinity);
  return replica ? peers.find(service.replicas.node_of(*replica)) : nullptr;
}

/// Returns true if a replica that is on its first dial belongs to a version that suits the call better than
/// those of the connected replicas.
bool is_better_version_connecting(const call_state& call, const service_state& service,
                                  const node_table& nodes) {
  const auto fits = service.split.fits_for(version_group_of(call, service.split));
  auto best_connected = balancing::version_fit::standby, best_dialing = best_connected;
  for (const auto& [id, node] : nodes) {
    if (!node.serves(call.spec.service)) continue;
    const auto fit = fits[node.find(call.spec.service)->index];
    if (node.accepts_calls()) best_connected = std::min(best_connected, fit);
    if (node.is_on_first_dial()) best_dialing = std::min(best_dialing, fit);
  }
  return best_dialing < best_connected;
}

bool prefers_connecting_replica(const call_state& call, const node_state* preferred,
                                const service_state& service, const node_table& nodes, time_point now) {
  if (preferred != nullptr && preferred->is_on_first_dial()) return true;
  if (call.is_pinned()) return false;
  const bool is_first = call.records.empty();
  if (is_first && service.split.is_active() && is_better_version_connecting(call, service, nodes))
    return true;
  // Any further replica is welcome just after the service's first call, and if the last one lacked the
  // method.
  const bool wants_more = is_first
                              ? call.target == target_kind::any_replica && service.first_attempt != never &&
                                    now < service.first_attempt + options::connect_wait_timeout
                              : call.records.back().code == code::unimplemented;
  return wants_more && std::ranges::any_of(nodes, [&](const auto& entry) {
           return entry.second.is_on_first_dial() && entry.second.serves(call.spec.service);
         });
}

/// If the owner is unknown or unusable, picks another replica, which either owns the actor or reports which
/// one does. Prefers a replica that the call has not tried, unless that replica is draining or unresponsive.
std::optional<balancing::picked_replica> pick_owner(const call_state& call, const node_state* owner,
                                                    service_state& service, random_source& random,
                                                    time_point now) {
  auto& replicas = service.replicas;
  balancing::pick_args args{.group = call.group(), .work = rpc::work_of(call.spec.cost)};
  if (owner != nullptr) {
    args.pinned_node = owner->self.node;
    auto picked = replicas.pick(*service.policy, args, random, now);
    // With a candidate count of 0, `troupe explain` gives "presumed owner of the key" as the reason.
    if (picked) return picked->candidates = 0, picked;
  }
  const auto untried = pick_replica(call, balancing::pick_args::reuse_policy::no, service, random, now);
  if (untried && !replicas.has_flag(untried->replica, balancing::health_flag::draining) &&
      !replicas.has_flag(untried->replica, balancing::health_flag::unresponsive))
    return untried;
  args.pinned_node = {};
  args.subset = service.availability.replicas_with(call.method());
  return replicas.pick(*service.policy, args, random, now);
}

}  // namespace

retry::target_kind target_of(const call_spec& spec, const service_state& service) {
  if (spec.pinned_node) return target_kind::node;
  if (!spec.affinity) return target_kind::any_replica;
  return service.owners ? target_kind::owner : target_kind::key;
}

route find_route(const call_state& call, balancing::pick_args::reuse_policy reuse, service_state& service,
                 peer_manager& peers, random_source& random, time_point now, actions& out) {
  node_state* const preferred = preferred_node(call, service, peers);
  if (preferred != nullptr && service.uses_subset) peers.subsets().connect_on_demand(*preferred, now, out);
  if (peers.is_dialing()) {
    const auto until =
        call.started + std::min(options::connect_wait_timeout, (call.spec.deadline - call.started) / 10);
    if (now < until && prefers_connecting_replica(call, preferred, service, peers.nodes(), now))
      return {.wait_until = until};
  }
  if (!call.has_owner()) {
    const auto picked = pick_replica(call, reuse, service, random, now);
    if (!picked || call.is_pinned() || call.lost_attempts() == 0) return {picked};
    const auto until = wait_for_answer(call, *picked, service, peers.nodes(), now);
    return until == never ? route{picked} : route{.wait_until = until, .awaits_answer = true};
  }
  if (preferred != nullptr && preferred->congested)
    return {.wait_until = now + options::connect_wait_timeout};
  auto picked = pick_owner(call, preferred, service, random, now);
  if (!picked || !service.availability.can_read(picked->replica, call.method())) return {};
  picked->redirect_threshold = 0;
  return {picked};
}

}  // namespace troupe::router
