#include "router/calls/subsetting.hpp"

#include <algorithm>
#include <vector>

#include <troupe/ids.hpp>

namespace troupe::router {

namespace {

// The delay before recomputing which replicas to connect to, so that many joins cause only one update.
constexpr duration update_delay = 100ms;
constexpr duration on_demand_lifetime = 1min;
constexpr duration unused_lifetime = 30min;     // as for an idle channel in gRPC
constexpr duration busy_recheck_interval = 1s;  // how soon to retry closing a connection that is still in use
constexpr int fallback_dial_count = 8;          // replicas dialed at a time if the subset is unreachable

}  // namespace

void subsetting::activate(service_ref service, actions& out) {
  services_[service].is_in_use = true;
  alarms_.set_no_later_than(alarm::deactivate, services_[service].last_used + unused_lifetime);
  update_subset(service, out);
}

void subsetting::schedule_update(time_point now) {
  if (subsetted_services_ > 0) alarms_.set_no_later_than(alarm::update, now + update_delay);
}

void subsetting::update_subset(service_ref ref, actions& out) {
  service_state& service = services_[ref];
  subsetted_services_ -= service.uses_subset;
  service.uses_subset = service.aperture > 0 && service.replica_count > service.aperture;
  subsetted_services_ += service.uses_subset;
  // Each version group has its own subset. Otherwise most routers would have no canary in theirs.
  struct group_ring {
    std::uint32_t replicas = 0, ready_replicas = 0, next_position = 0;
  };
  std::vector<group_ring> rings(service.split.group_count());
  for (std::uint32_t position = 0; position < service.replica_count; ++position) {
    const balancing::replica_index index = service.replicas.nth_by_hash(position);
    group_ring& ring = rings[service.split.group_of(index)];
    ++ring.replicas;
    ring.ready_replicas += nodes_.find(service.replicas.node_of(index))->find(ref)->is_ready;
  }
  const auto rank = rank_among_callers(ref);
  for (std::uint32_t position = 0; position < service.replica_count; ++position) {
    const balancing::replica_index index = service.replicas.nth_by_hash(position);
    node_state& node = *nodes_.find(service.replicas.node_of(index));
    node_state::replica& replica = *node.find(ref);
    group_ring& ring = rings[service.split.group_of(index)];
    // Choose among the ready replicas if there are any. Otherwise a subset could have none of them.
    const bool needs_ready = service.uses_subset && ring.ready_replicas > 0;
    const balancing::aperture subset(needs_ready ? ring.ready_replicas : ring.replicas, rank,
                                     service.aperture);
    replica.is_in_subset = (replica.is_ready || !needs_ready) && subset.includes(ring.next_position++);
    service.replicas.set_flag(index, balancing::health_flag::outside_aperture, !replica.is_in_subset);
    if (replica.is_in_subset) dialer_.ensure_connected(node, out);
  }
}

// Returns this node's rank among the nodes that call `service`, which determines its subset of the replicas.
// Cluster membership does not report who calls a service, so the callers are a guess: all nodes that host the
// service if this node hosts it, and otherwise all nodes that do not. The subsets are thus spread evenly
// within each of these two groups.
balancing::router_position subsetting::rank_among_callers(service_ref service) const {
  const node_state* local_node = nodes_.find(self_);
  const bool hosts_service = local_node != nullptr && local_node->find(service) != nullptr;
  const std::uint64_t own_hash = hash_of(&self_.value, sizeof self_.value);
  balancing::router_position place{0, 1};
  for (const auto& [id, node] : nodes_) {
    if (id == self_ || node.status == node_status::gone || (node.find(service) != nullptr) != hosts_service)
      continue;
    ++place.routers;
    place.rank += hash_of(&id.value, sizeof id.value) < own_hash;
  }
  return place;
}

void subsetting::connect_on_demand(node_state& node, time_point now, actions& out) {
  node.needed_until = now + on_demand_lifetime;
  alarms_.set_no_later_than(alarm::disconnect, node.needed_until);
  dialer_.ensure_connected(node, out);
}

bool subsetting::connect_outside_subset(service_ref ref, const called_method& method, time_point now,
                                        actions& out) {
  service_state& service = services_[ref];
  if (!service.uses_subset) return false;
  const auto with_method = service.availability.replicas_with(method);
  bool is_dialing = false;
  for (int i = 0; i < fallback_dial_count; ++i) {
    const auto index = with_method.empty()
                           ? service.replicas.nth_by_hash(random_.below(service.replica_count))
                           : with_method[random_.below(static_cast<std::uint32_t>(with_method.size()))];
    node_state& node = *nodes_.find(service.replicas.node_of(index));
    connect_on_demand(node, now, out);
    is_dialing |= node.link == link_state::dialing;
  }
  return is_dialing;
}

void subsetting::tick(time_point now, actions& out) {
  const bool update_due = alarms_.take_if_due(alarm::update, now);
  if (update_due)
    for (service_ref service = 0; service < services_.size(); ++service)
      if (services_[service].is_in_use) update_subset(service, out);
  const bool deactivation_due = alarms_.take_if_due(alarm::deactivate, now);
  if (deactivation_due) deactivate_unused(now);
  if (update_due || deactivation_due || alarms_.is_due(alarm::disconnect, now)) disconnect_unneeded(now, out);
}

void subsetting::deactivate_unused(time_point now) {
  for (const auto& entry : services_) {
    service_state& service = *entry;
    if (!service.is_in_use) continue;
    if (service.calls_in_flight > 0 || service.open_streams > 0) service.last_used = now;
    service.is_in_use = now < service.last_used + unused_lifetime;
    if (service.is_in_use) alarms_.set_no_later_than(alarm::deactivate, service.last_used + unused_lifetime);
  }
}

void subsetting::disconnect_unneeded(time_point now, actions& out) {
  alarms_.clear(alarm::disconnect);
  for (auto& [id, node] : nodes_) {
    if (now < node.needed_until) alarms_.set_no_later_than(alarm::disconnect, node.needed_until);
    const bool can_disconnect =
        id != self_ && node.link == link_state::up && node.status != node_status::gone;
    if (!can_disconnect || dialer_.is_needed(node, now)) continue;
    if (services_.has_attempts_on(node)) {
      alarms_.set_no_later_than(alarm::disconnect, now + busy_recheck_interval);
      continue;
    }
    // Mark the connection as no longer needed before closing it, so that the close does not count as a
    // failure of the replica.
    dialer_.retire(node);
    node.contact = {};
    services_.update_health(node);
    out.push_back(disconnect{id});
  }
}

}  // namespace troupe::router
