#include "router/calls/router_core.hpp"

#include <algorithm>
#include <utility>

#include <troupe/ids.hpp>

namespace troupe::router {

router_core::router_core(options settings, node_id self, std::string zone, std::uint64_t seed, time_point now,
                         std::size_t index, retry::budget_factory make_budget)
    : clock_(now),
      settings_(std::move(settings)),
      random_(seed),
      services_(settings_, mix(seed), now, std::move(make_budget)),
      peers_(settings_, self, std::move(zone), services_, random_),
      calls_(settings_, services_, peers_, random_, now, index) {}

// --- Membership and connection events ---------------------------------------------------------------

void router_core::on_node_changed(const node_view& view, time_point now, actions& out) {
  now = advance_clock(now);
  const node_id id = view.self.node;
  switch (peers_.on_node_changed(view, now, out)) {
    case peer_manager::update_result::ignored:
      return;
    case peer_manager::update_result::gone:
      // Fail over the node's calls before removing it, so that errors and call records can still include its
      // name.
      calls_.hedge_attempts_on(id, now, out);
      return peers_.forget(id);
    case peer_manager::update_result::present:
      break;
  }
  // Connect to the node if a call that requires it started before the node was known and is still waiting.
  node_state& node = *peers_.find(id);
  if (node.link == link_state::idle && calls_.has_parked_call_for(id))
    peers_.subsets().connect_on_demand(node, now, out);
  calls_.restart_parked(id, now, out);
}

void router_core::on_link_up(node_id node, time_point now, actions& out) {
  now = advance_clock(now);
  if (peers_.on_link_up(node, now)) calls_.restart_parked(node, now, out);
}

void router_core::on_link_down(node_id node, std::string_view reason, time_point now, actions& out) {
  now = advance_clock(now);
  if (peers_.on_link_down(node, reason, now)) calls_.lose_attempts_on(node, reason, now, out);
}

void router_core::on_link_congested(node_id node, congested state, time_point now, actions& out) {
  now = advance_clock(now);
  peers_.set_congested(node, state == congested::yes);
  if (state == congested::no) calls_.restart_parked(node, now, out);
}

void router_core::on_keepalive_timeout(node_id node, time_point now, actions& out) {
  now = advance_clock(now);
  if (peers_.mark_unresponsive(node)) calls_.hedge_attempts_on(node, now, out);
}

// --- Timers -----------------------------------------------------------------------------------------

void router_core::tick(time_point now, actions& out) {
  now = advance_clock(now);
  calls_.tick(now, out);
  peers_.tick(now, out);
}

time_point router_core::next_deadline() const {
  return std::min(calls_.next_deadline(), peers_.next_deadline());
}

// --- Introspection and runtime configuration --------------------------------------------------------

std::vector<std::string> router_core::services() const {
  std::vector<std::string> names;
  for (const auto& [name, ref] : services_.by_name()) names.push_back(name);
  return names;
}

bool router_core::is_served_by_other(node_id excluded, std::string_view service) const {
  const auto entry = peers_.nodes().find(excluded);
  return replica_count(service) > (entry != nullptr && is_served_by(entry->self, service) ? 1 : 0);
}

bool router_core::is_served_by(identity node, std::string_view service) const {
  const auto* const entry = peers_.nodes().find(node.node);
  const auto ref = find_service(service);
  return entry != nullptr && entry->self == node && ref && entry->serves(*ref);
}

bool router_core::can_move_stream(node_id source, identity target, std::string_view service) const {
  if (!is_served_by(target, service)) return false;
  const service_ref ref = *find_service(service);
  const auto group_of = [&](node_id node) {
    const auto* const replica = peers_.find_replica(node, ref);
    return replica != nullptr ? services_[ref].split.group_of(replica->index) : traffic_split::stable_group;
  };
  return group_of(source) == group_of(target.node);
}

std::uint32_t router_core::replica_count(std::string_view service) const {
  const auto ref = find_service(service);
  if (!ref) return 0;
  return static_cast<std::uint32_t>(
      std::count_if(peers_.nodes().begin(), peers_.nodes().end(),
                    [&](const auto& entry) { return entry.second.serves(*ref); }));
}

result<std::vector<node_id>> router_core::broadcast_targets(std::string_view service) const {
  const auto ref = find_service(service);
  if (ref && services_[*ref].owners)
    return error{code::failed_precondition, "cannot broadcast to " + std::string(service) +
                                                ", because only one replica may run a given virtual actor"};
  std::vector<node_id> nodes;
  for (const auto& [id, node] : peers_.nodes())
    if (ref && node.serves(*ref)) nodes.push_back(id);
  if (nodes.empty())
    return error{code::unavailable,
                 "cannot broadcast to " + std::string(service) +
                     ", because no replica is known; check the name with `troupe services`"};
  std::sort(nodes.begin(), nodes.end());
  return nodes;
}

result<void> router_core::set_policy(std::string_view service, balancing::policy_kind kind) {
  return services_.set_policy(service, kind);
}

result<void> router_core::set_policy(std::string_view service,
                                     std::unique_ptr<balancing::policy> custom_policy) {
  return services_.set_policy(service, std::move(custom_policy));
}

result<void> router_core::set_options(std::string_view service, const service_options& overrides) {
  auto status = services_.set_options(service, overrides);
  if (status && overrides.aperture) peers_.subsets().update_on_next_tick();
  return status;
}

void router_core::set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies) {
  services_.set_traffic_policies(std::move(policies));
  peers_.subsets().update_on_next_tick();
}

}  // namespace troupe::router
