#include "router/calls/dialer.hpp"

#include <algorithm>

namespace troupe::router {

namespace {

/// The reconnect backoff is reset once a connection has stayed up for this long.
constexpr duration backoff_reset_uptime = 5s;
/// The backoff doubles after each failure. The actual delay is a random 50% to 100% of the backoff.
constexpr duration initial_reconnect_backoff = 50ms, max_reconnect_backoff = 5s;

}  // namespace

bool dialer::is_needed(const node_state& node, time_point now) const {
  if (node.status == node_status::gone) return false;
  if (now < node.needed_until) return true;
  return std::ranges::any_of(node.replicas, [&](const node_state::replica& replica) {
    return replica.is_in_subset && services_[replica.service].is_in_use;
  });
}

void dialer::set_link(node_state& node, link_state state) {
  dialing_count_ -= node.link == link_state::dialing;
  dialing_count_ += state == link_state::dialing;
  node.link = state;
}

void dialer::ensure_connected(node_state& node, actions& out) {
  if (node.link != link_state::idle) return;
  set_link(node, link_state::dialing);
  out.push_back(dial{node.self.node});
}

void dialer::on_connected(node_state& node, time_point now) {
  set_link(node, link_state::up);
  node.redial_at = never;
  node.up_since = now;
}

void dialer::on_disconnected(node_state& node, std::string_view reason, time_point now) {
  if (node.link == link_state::up && now - node.up_since >= backoff_reset_uptime) node.failed_dials = 0;
  set_link(node, link_state::idle);
  node.last_error = reason;
  if (!is_needed(node, now)) return;
  const auto doublings = std::min(node.failed_dials, 20u);
  const duration backoff =
      std::min(initial_reconnect_backoff * (std::int64_t{1} << doublings), max_reconnect_backoff);
  set_link(node, link_state::broken);
  node.redial_at = now + std::chrono::duration_cast<duration>(backoff * random_.between(.5, 1));
  next_dial_ = std::min(next_dial_, node.redial_at);
  ++node.failed_dials;
}

void dialer::retire(node_state& node) {
  set_link(node, link_state::idle);
  node.redial_at = never;
}

void dialer::tick(time_point now, actions& out) {
  if (now < next_dial_) return;
  next_dial_ = never;
  for (auto& [id, node] : nodes_) {
    if (node.link != link_state::broken) continue;
    if (node.redial_at <= now) {
      retire(node);
      if (is_needed(node, now)) ensure_connected(node, out);
    } else {
      next_dial_ = std::min(next_dial_, node.redial_at);
    }
  }
}

}  // namespace troupe::router
