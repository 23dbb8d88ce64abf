#include "router/calls/node_table.hpp"

namespace troupe::router {

node_state* node_table::find(node_id id) {
  const auto found = nodes_.find(id);
  return found == nodes_.end() ? nullptr : &found->second;
}

const node_state* node_table::find(node_id id) const {
  const auto found = nodes_.find(id);
  return found == nodes_.end() ? nullptr : &found->second;
}

node_state& node_table::add(node_id id) { return nodes_[id]; }

void node_table::erase(node_id id) { nodes_.erase(id); }

balancing::distance distance_between(std::string_view zone_a, std::string_view zone_b) {
  if (zone_a.empty() || zone_b.empty() || zone_a == zone_b) return balancing::distance::same_zone;
  const auto region = [](std::string_view zone) { return zone.substr(0, zone.find('/')); };
  return region(zone_a) == region(zone_b) ? balancing::distance::same_region : balancing::distance::remote;
}

}  // namespace troupe::router
