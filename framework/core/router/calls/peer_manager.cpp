#include "router/calls/peer_manager.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::router {

peer_manager::peer_manager(node_id self, std::string zone, service_table& services, random_source& random)
    : self_(self),
      zone_(std::move(zone)),
      services_(services),
      dialer_(nodes_, services, random),
      subsets_(self, nodes_, services, dialer_, random),
      roll_(nodes_, services) {}

// --- Membership -------------------------------------------------------------------------------------

peer_manager::update_result peer_manager::on_node_changed(const node_view& view, time_point now,
                                                          actions& out) {
  const node_id id = view.self.node;
  node_state* node = nodes_.find(id);
  if (node == nullptr) {
    if (view.status == node_status::gone) return update_result::ignored;
    node = &nodes_.add(id);
    if (id == self_) {
      node->link = link_state::up;
      node->is_local = true;
    }
    node->self = view.self;
    subsets_.schedule_update(now);
  }
  if (view.self.epoch < node->self.epoch) return update_result::ignored;
  if (view.self.epoch > node->self.epoch) {
    remove_replicas(*node);
    node->failed_dials = 0;
  }
  node->self = view.self;
  node->name = view.name;
  node->address = view.address;
  node->status = view.status;
  node->suspected = view.suspected;
  if (view.status == node_status::gone) {
    for (const node_state::replica& replica : node->replicas)
      services_[replica.service].record_lost_replica(node->name, now);
    remove_replicas(*node);
    subsets_.schedule_update(now);
    return update_result::gone;
  }
  update_replicas(*node, view, now, out);
  services_.update_health(*node);
  return update_result::present;
}

void peer_manager::forget(node_id id) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || (node->link == link_state::up && id != self_)) return;
  dialer_.retire(*node);
  nodes_.erase(id);
}

void peer_manager::update_replicas(node_state& node, const node_view& view, time_point now, actions& out) {
  remove_stale_replicas(node, view, now);
  for (const node_view::service& advertised : view.services) {
    const service_ref service = services_.intern(advertised.name);
    balancing::replica_info info{.node = node.self.node, .name = view.name, .address = view.address};
    info.distance =
        node.self.node == self_ ? balancing::distance::this_node : distance_between(zone_, view.zone);
    info.weight = std::max(1u, advertised.weight);
    info.version = view.version;
    if (const auto* existing = node.find(service)) {
      services_[service].replicas.update_info(existing->index, std::move(info));
    } else {
      add_replica(node, service, std::move(info), now, out);
    }
    if (std::exchange(node.find(service)->is_ready, advertised.is_ready) != advertised.is_ready)
      subsets_.schedule_update(now);
    services_[service].availability.set_methods(node.find(service)->index, advertised.methods,
                                                advertised.schema_digest);
    if (services_[service].split.update()) subsets_.schedule_update(now);
  }
}

void peer_manager::remove_stale_replicas(node_state& node, const node_view& view, time_point now) {
  std::erase_if(node.replicas, [&](const node_state::replica& replica) {
    service_state& service = services_[replica.service];
    if (std::ranges::count(view.services, service.name, &node_view::service::name) > 0) return false;
    service.remove_replica(replica.index);
    subsets_.schedule_update(now);
    return true;
  });
}

void peer_manager::add_replica(node_state& node, service_ref ref, balancing::replica_info info,
                               time_point now, actions& out) {
  service_state& service = services_[ref];
  node_state::replica added{ref, service.replicas.add(std::move(info))};
  ++service.replica_count;
  service.split.update();
  const bool fits_aperture = service.aperture == 0 || service.replica_count <= service.aperture;
  // `aperture` limits how many of the service's replicas this router connects to. If the new replica exceeds
  // that limit, leave it out until the subset of replicas to connect to is recomputed.
  added.is_in_subset = fits_aperture;
  node.replicas.push_back(added);
  if (!service.is_in_use) return;
  if (fits_aperture) {
    dialer_.ensure_connected(node, out);
  } else if (!service.uses_subset) {
    subsets_.update_subset(ref, out);
  }
  subsets_.schedule_update(now);
}

void peer_manager::remove_replicas(node_state& node) {
  for (const auto& replica : std::exchange(node.replicas, {}))
    services_[replica.service].remove_replica(replica.index);
}

// --- Connections ------------------------------------------------------------------------------------

bool peer_manager::on_link_up(node_id id, time_point now) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || node->link == link_state::up) return false;
  dialer_.on_connected(*node, now);
  node->contact = {};
  node->congested = node->unresponsive = false;
  services_.update_health(*node);
  return true;
}

bool peer_manager::on_link_down(node_id id, std::string_view reason, time_point now) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || id == self_) return false;
  if (node->link == link_state::idle || node->link == link_state::broken) return false;
  const bool was_up = node->link == link_state::up;
  dialer_.on_disconnected(*node, reason, now);
  node->contact = {};
  node->congested = node->unresponsive = false;
  services_.update_health(*node);
  if (was_up)
    for (const node_state::replica& replica : node->replicas)
      services_[replica.service].replicas.on_connection_lost(replica.index, now);
  if (node->status == node_status::gone) nodes_.erase(id);
  return was_up;
}

void peer_manager::set_congested(node_id id, bool congested) {
  node_state* node = nodes_.find(id);
  if (node == nullptr) return;
  node->congested = congested;
  services_.update_health(*node);
}

void peer_manager::mark_responsive(node_id id) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || !node->unresponsive) return;
  node->unresponsive = false;
  services_.update_health(*node);
}

bool peer_manager::mark_unresponsive(node_id id) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || id == self_ || node->unresponsive) return false;
  node->unresponsive = true;
  services_.update_health(*node);
  return true;
}

// --- Queries ----------------------------------------------------------------------------------------

const node_state::replica* peer_manager::find_replica(node_id id, service_ref service) const {
  const node_state* node = nodes_.find(id);
  return node != nullptr ? node->find(service) : nullptr;
}

std::size_t peer_manager::count_equal_peers(node_id id) const {
  const node_state* node = nodes_.find(id);
  // The attempts on a replica that has left are no longer counted.
  if (node == nullptr || node->status != node_status::serving || services_.has_attempts_on(*node)) return 1;
  // A client overrules a report of the node's death only if the node has responded very recently.
  if (node->suspected || node->contact.is_asked) return 1;
  auto count = std::numeric_limits<std::size_t>::max();
  for (const auto& replica : node->replicas)
    if (const auto& service = services_[replica.service]; service.is_in_use)
      count = std::min<std::size_t>(count, service.replica_count);
  return count;
}

bool peer_manager::is_served_by_other(node_id excluded, std::string_view service) const {
  const auto entry = nodes_.find(excluded);
  return replica_count(service) > (entry != nullptr && is_served_by(entry->self, service) ? 1 : 0);
}

bool peer_manager::is_served_by(identity node, std::string_view service) const {
  const auto* const entry = nodes_.find(node.node);
  const auto ref = services_.find(service);
  return entry != nullptr && entry->self == node && ref && entry->serves(*ref);
}

bool peer_manager::can_move_stream(node_id source, identity target, const call_spec& stream) const {
  if (!is_served_by(target, stream.service_name)) return false;
  const service_ref ref = *services_.find(stream.service_name);
  const called_method method{method_set::key_of(stream.method), stream.readers, stream.method_name};
  if (services_[ref].availability.should_skip(find_replica(target.node, ref)->index, method)) return false;
  const auto group_of = [&](node_id node) {
    const auto* const replica = find_replica(node, ref);
    return replica != nullptr ? services_[ref].split.group_of(replica->index) : traffic_split::stable_group;
  };
  return group_of(source) == group_of(target.node);
}

std::uint32_t peer_manager::replica_count(std::string_view service) const {
  const auto ref = services_.find(service);
  if (!ref) return 0;
  return static_cast<std::uint32_t>(std::count_if(
      nodes_.begin(), nodes_.end(), [&](const auto& entry) { return entry.second.serves(*ref); }));
}

result<std::vector<node_id>> peer_manager::broadcast_targets(std::string_view service) const {
  const auto ref = services_.find(service);
  if (ref && services_[*ref].owners)
    return error{code::failed_precondition, "cannot broadcast to " + std::string(service) +
                                                ", because only one replica may run a given virtual actor"};
  std::vector<node_id> nodes;
  for (const auto& [id, node] : nodes_)
    if (ref && node.serves(*ref)) nodes.push_back(id);
  if (nodes.empty())
    return error{code::unavailable,
                 "cannot broadcast to " + std::string(service) +
                     ", because no replica is known; check the name with `troupe services`"};
  std::sort(nodes.begin(), nodes.end());
  return nodes;
}

// --- Timers -----------------------------------------------------------------------------------------

void peer_manager::tick(time_point now, actions& out) {
  dialer_.tick(now, out);
  subsets_.tick(now, out);
  roll_.tick(now, out);
}

}  // namespace troupe::router
