#include "router/core/router_core.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/hash.hpp>

namespace troupe::router {

router_core::router_core(options settings, node_id self, std::string zone, std::uint64_t seed, time_point now)
    : clock_(now),
      settings_(std::move(settings)),
      random_(seed),
      services_(settings_, mix(seed), now),
      peers_(settings_, self, std::move(zone), services_, random_),
      calls_(settings_, services_, peers_, random_, now) {}

// --- What a node's fate means for calls ---------------------------------------------------------------

void router_core::node_changed(const node_view& view, time_point now, actions& out) {
  now = advance_clock(now);
  const node_id id = view.self.node;
  switch (peers_.node_changed(view, now, out)) {
    case peer_manager::news::none:
      return;
    case peer_manager::news::gone:
      // While it is still known: what is told of its attempts has its name.
      calls_.back_up_attempts_on(id, now, out);
      return peers_.forget(id);
    case peer_manager::news::present:
      break;
  }
  // A call for one node may have come before the news of that node.
  node_state& node = *peers_.find(id);
  if (node.link == link_state::idle && calls_.is_awaited(id)) peers_.subsets().reach_out(node, now, out);
  calls_.restart_parked(id, now, out);
}

void router_core::link_up(node_id node, time_point now, actions& out, probes what) {
  now = advance_clock(now);
  if (peers_.link_up(node, now, what)) calls_.restart_parked(node, now, out);
}

void router_core::link_down(node_id node, std::string_view why, time_point now, actions& out) {
  now = advance_clock(now);
  if (peers_.link_down(node, why, now)) calls_.lose_attempts_on(node, why, now, out);
}

void router_core::link_congested(node_id node, congested is, time_point now, actions& out) {
  now = advance_clock(now);
  peers_.link_congested(node, is == congested::yes);
  if (is == congested::no) calls_.restart_parked(node, now, out);
}

void router_core::fell_silent(node_id node, time_point now, actions& out) {
  now = advance_clock(now);
  if (peers_.fell_silent(node)) calls_.back_up_attempts_on(node, now, out);
}

// --- Time ---------------------------------------------------------------------------------------------

void router_core::tick(time_point now, actions& out) {
  now = advance_clock(now);
  calls_.tick(now, out);
  peers_.tick(now, out);
}

time_point router_core::next_deadline() const {
  return std::min(calls_.next_deadline(), peers_.next_deadline());
}

// --- Seeing and steering ------------------------------------------------------------------------------

std::vector<std::string> router_core::services() const {
  std::vector<std::string> names;
  for (const auto& [name, ref] : services_.by_name()) names.push_back(name);
  return names;
}

bool router_core::is_served_beside(node_id than, std::string_view service) const {
  const auto known = peers_.nodes().find(than);
  return replicas_of(service) > (known != nullptr && is_served_by(known->self, service) ? 1 : 0);
}

bool router_core::is_served_by(identity node, std::string_view service) const {
  const auto* const known = peers_.nodes().find(node.node);
  const auto wanted = find_service(service);
  return known != nullptr && known->self == node && wanted && known->serves(*wanted);
}

std::uint32_t router_core::replicas_of(std::string_view service) const {
  const auto wanted = find_service(service);
  if (!wanted) return 0;
  return static_cast<std::uint32_t>(
      std::count_if(peers_.nodes().begin(), peers_.nodes().end(),
                    [&](const auto& each) { return each.second.serves(*wanted); }));
}

result<void> router_core::set_policy(std::string_view service, balancing::policy_kind kind) {
  return services_.set_policy(service, kind);
}

result<void> router_core::set_policy(std::string_view service, std::unique_ptr<balancing::policy> own) {
  return services_.set_policy(service, std::move(own));
}

result<void> router_core::set_options(std::string_view service, const service_options& wanted) {
  auto applied = services_.set_options(service, wanted);
  if (applied && wanted.aperture) peers_.subsets().move_at_once();
  return applied;
}

}  // namespace troupe::router
