#include "router/core/peer_manager.hpp"

#include <algorithm>
#include <utility>

#include "router/core/replica_health.hpp"

namespace troupe::router {

peer_manager::peer_manager(const options& settings, node_id self, std::string zone, service_table& services,
                           random_source& random)
    : self_(self),
      zone_(std::move(zone)),
      services_(services),
      dialler_(settings, nodes_, services, random),
      subsets_(self, nodes_, services, dialler_, random) {}

// --- Membership ---------------------------------------------------------------------------------------

peer_manager::news peer_manager::node_changed(const node_view& view, time_point now, actions& out) {
  const node_id id = view.self.node;
  node_state* node = nodes_.find(id);
  if (node == nullptr) {
    if (view.status == node_status::gone) return news::none;
    node = &nodes_.add(id);
    if (id == self_) {
      node->link = link_state::up;
      node->probes = probes::ignored;  // it says its load with each reply, and is a function call away
    }
    node->self = view.self;
    subsets_.move_soon(now);
  }
  if (view.self.epoch < node->self.epoch) return news::none;
  if (view.self.epoch > node->self.epoch) {
    remove_replicas(*node);
    node->dials_failed = 0;
  }
  take_view(*node, view);
  if (view.status == node_status::gone) {
    for (const node_state::replica& replica : node->replicas)
      services_[replica.service].note_lost(node->name, now);
    remove_replicas(*node);
    subsets_.move_soon(now);
    return news::gone;
  }
  update_replicas(*node, view, now, out);
  update_replica_health(*node, services_);
  return news::present;
}

void peer_manager::forget(node_id id) {
  node_state* gone = nodes_.find(id);
  if (gone == nullptr || (gone->link == link_state::up && id != self_)) return;
  dialler_.retire(*gone);
  nodes_.erase(id);
}

void peer_manager::take_view(node_state& node, const node_view& view) {
  node.self = view.self;
  node.name = view.name;
  node.address = view.address;
  node.status = view.status;
  node.suspected = view.suspected;
  node.degraded = view.degraded;
}

void peer_manager::update_replicas(node_state& node, const node_view& view, time_point now, actions& out) {
  remove_unoffered(node, view, now);
  for (const node_view::service& offered : view.services) {
    const service_ref service = services_.intern(offered.name);
    balancing::replica_info facts;
    facts.node = node.self.node;
    facts.name = view.name;
    facts.address = view.address;
    facts.distance =
        node.self.node == self_ ? balancing::distance::this_node : distance_between(zone_, view.zone);
    facts.weight = std::max(1u, offered.weight);
    if (const auto* known = node.find(service)) {
      services_[service].replicas.describe(known->index, std::move(facts));
    } else {
      add_replica(node, service, std::move(facts), now, out);
    }
    services_[service].availability.note(node.find(service)->index, offered.methods);
  }
}

void peer_manager::remove_unoffered(node_state& node, const node_view& view, time_point now) {
  std::erase_if(node.replicas, [&](const node_state::replica& replica) {
    service_state& service = services_[replica.service];
    const bool offered = std::any_of(view.services.begin(), view.services.end(),
                                     [&](const auto& each) { return each.name == service.name; });
    if (offered) return false;
    service.replicas.remove(replica.index);
    service.availability.remove(replica.index);
    --service.offered_by;
    subsets_.move_soon(now);
    return true;
  });
}

void peer_manager::add_replica(node_state& node, service_ref ref, balancing::replica_info facts,
                               time_point now, actions& out) {
  service_state& service = services_[ref];
  node_state::replica added{ref, service.replicas.add(std::move(facts))};
  ++service.offered_by;
  const bool all_are_in = service.aperture == 0 || service.offered_by <= service.aperture;
  if (!all_are_in) added.in = node_state::replica::place::outside;  // until its window is moved
  node.replicas.push_back(added);
  if (service.used == service_state::use::not_yet) return;
  if (all_are_in) {
    dialler_.want(node, out);
  } else if (!service.windowed) {
    subsets_.move(ref, out);
  }
  subsets_.move_soon(now);
}

void peer_manager::remove_replicas(node_state& node) {
  for (const node_state::replica& replica : node.replicas) {
    services_[replica.service].replicas.remove(replica.index);
    services_[replica.service].availability.remove(replica.index);
    --services_[replica.service].offered_by;
  }
  node.replicas.clear();
}

const node_state::replica* peer_manager::find_replica(node_id id, service_ref service) const {
  const node_state* node = nodes_.find(id);
  return node != nullptr ? node->find(service) : nullptr;
}

// --- Links --------------------------------------------------------------------------------------------

bool peer_manager::link_up(node_id id, time_point now, probes what) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || node->link == link_state::up) return false;
  dialler_.opened(*node, now);
  node->congested = node->silent = false;
  node->probes = what;
  update_replica_health(*node, services_);
  return true;
}

bool peer_manager::link_down(node_id id, std::string_view why, time_point now) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || id == self_) return false;
  if (node->link == link_state::idle || node->link == link_state::broken) return false;
  const bool was_up = node->link == link_state::up;
  dialler_.broke(*node, why, now);
  node->congested = node->silent = false;
  update_replica_health(*node, services_);
  if (was_up)
    for (const node_state::replica& replica : node->replicas)
      services_[replica.service].replicas.link_broke(replica.index, now);
  if (node->status == node_status::gone) nodes_.erase(id);
  return was_up;
}

void peer_manager::link_congested(node_id id, bool congested) {
  node_state* node = nodes_.find(id);
  if (node == nullptr) return;
  node->congested = congested;
  update_replica_health(*node, services_);
}

void peer_manager::heard_from(node_id id) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || !node->silent) return;
  node->silent = false;
  update_replica_health(*node, services_);
}

bool peer_manager::fell_silent(node_id id) {
  node_state* node = nodes_.find(id);
  if (node == nullptr || id == self_ || node->silent) return false;
  node->silent = true;
  update_replica_health(*node, services_);
  return true;
}

// --- Time ---------------------------------------------------------------------------------------------

void peer_manager::tick(time_point now, actions& out) {
  dialler_.tick(now, out);
  subsets_.tick(now, out);
}

}  // namespace troupe::router
