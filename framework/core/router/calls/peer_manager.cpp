#include "router/calls/peer_manager.hpp"

#include <algorithm>
#include <utility>

#include "router/calls/replica_health.hpp"

namespace troupe::router {

peer_manager::peer_manager(const options& settings, node_id self, std::string zone, service_table& services,
                           random_source& random)
    : self_(self),
      zone_(std::move(zone)),
      services_(services),
      dialer_(settings, nodes_, services, random),
      subsets_(self, nodes_, services, dialer_, random) {}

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
  apply_view(*node, view);
  if (view.status == node_status::gone) {
    for (const node_state::replica& replica : node->replicas)
      services_[replica.service].record_lost_replica(node->name, now);
    remove_replicas(*node);
    subsets_.schedule_update(now);
    return update_result::gone;
  }
  update_replicas(*node, view, now, out);
  update_replica_health(*node, services_);
  return update_result::present;
}

void peer_manager::forget(node_id id) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || (node->link == link_state::up && id != self_)) return;
  dialer_.retire(*node);
  nodes_.erase(id);
}

void peer_manager::apply_view(node_state& node, const node_view& view) {
  node.self = view.self;
  node.name = view.name;
  node.address = view.address;
  node.status = view.status;
  node.suspected = view.suspected;
}

void peer_manager::update_replicas(node_state& node, const node_view& view, time_point now, actions& out) {
  remove_stale_replicas(node, view, now);
  for (const node_view::service& advertised : view.services) {
    const service_ref service = services_.intern(advertised.name);
    balancing::replica_info info;
    info.node = node.self.node;
    info.name = view.name;
    info.address = view.address;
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
    services_[service].availability.set_methods(node.find(service)->index, advertised.methods);
    if (services_[service].split.update()) subsets_.schedule_update(now);
  }
}

void peer_manager::remove_stale_replicas(node_state& node, const node_view& view, time_point now) {
  std::erase_if(node.replicas, [&](const node_state::replica& replica) {
    service_state& service = services_[replica.service];
    const bool is_advertised =
        std::any_of(view.services.begin(), view.services.end(),
                    [&](const auto& advertised) { return advertised.name == service.name; });
    if (is_advertised) return false;
    service.replicas.remove(replica.index);
    service.availability.remove(replica.index);
    service.split.update();
    --service.replica_count;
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
  if (!fits_aperture) added.position = node_state::replica::subset_position::outside;
  node.replicas.push_back(added);
  if (service.usage == service_state::use::never_called) return;
  if (fits_aperture) {
    dialer_.ensure_connected(node, out);
  } else if (!service.uses_subset) {
    subsets_.update_subset(ref, out);
  }
  subsets_.schedule_update(now);
}

void peer_manager::remove_replicas(node_state& node) {
  for (const node_state::replica& replica : node.replicas) {
    services_[replica.service].replicas.remove(replica.index);
    services_[replica.service].availability.remove(replica.index);
    services_[replica.service].split.update();
    --services_[replica.service].replica_count;
  }
  node.replicas.clear();
}

const node_state::replica* peer_manager::find_replica(node_id id, service_ref service) const {
  const node_state* node = nodes_.find(id);
  return node != nullptr ? node->find(service) : nullptr;
}

// --- Connections ------------------------------------------------------------------------------------

bool peer_manager::on_link_up(node_id id, time_point now) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || node->link == link_state::up) return false;
  dialer_.on_connected(*node, now);
  node->congested = node->unresponsive = false;
  update_replica_health(*node, services_);
  return true;
}

bool peer_manager::on_link_down(node_id id, std::string_view reason, time_point now) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || id == self_) return false;
  if (node->link == link_state::idle || node->link == link_state::broken) return false;
  const bool was_up = node->link == link_state::up;
  dialer_.on_disconnected(*node, reason, now);
  node->congested = node->unresponsive = false;
  update_replica_health(*node, services_);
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
  update_replica_health(*node, services_);
}

void peer_manager::mark_responsive(node_id id) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || !node->unresponsive) return;
  node->unresponsive = false;
  update_replica_health(*node, services_);
}

bool peer_manager::mark_unresponsive(node_id id) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || id == self_ || node->unresponsive) return false;
  node->unresponsive = true;
  update_replica_health(*node, services_);
  return true;
}

// --- Timers -----------------------------------------------------------------------------------------

void peer_manager::tick(time_point now, actions& out) {
  dialer_.tick(now, out);
  subsets_.tick(now, out);
}

}  // namespace troupe::router
