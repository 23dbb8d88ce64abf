// A test fixture that exposes the components of a `router_core`, so that each can be
// tested directly. Nodes are identified by small numbers, time is virtual, and the actions that the
// components request are collected in `out`.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "router/calls/peer_manager.hpp"
#include "router/calls/router_core.hpp"
#include "router/calls/service_table.hpp"
#include "support/contains.hpp"

namespace troupe::router::test {

inline node_id node_number(int number) { return {static_cast<std::uint64_t>(number) + 100}; }

/// Returns the membership view of node `number`, which hosts one service.
inline node_view view_of(int number, std::string service = "test.Echo") {
  node_view view;
  view.self = {node_number(number), {1}};
  view.name = "echo-" + std::to_string(number);
  view.address = "10.0.0." + std::to_string(number) + ":7000";
  view.zone = "eu/a";
  view.services.push_back({std::move(service), 100});
  return view;
}

/// Returns the actions of type `Action` in `out`, in order.
template <class Action>
std::vector<Action> actions_of_type(const actions& out) {
  std::vector<Action> found;
  for (const action& entry : out)
    if (const auto* match = std::get_if<Action>(&entry)) found.push_back(*match);
  return found;
}

/// The router's components (service table and peer manager), running on node number 0.
struct components_fixture {
  explicit components_fixture(options config = {}) : settings(std::move(config)) {}

  const options settings;
  time_point now{1000s};
  random_source random{1};
  router_core calls{settings, node_number(0), "eu/a", 1, now};
  service_table& services = calls.services();
  peer_manager& peers = calls.peers();
  service_ref echo = services.intern("test.Echo");
  actions out;

  service_state& echo_state() { return services[echo]; }

  /// Adds nodes 1 to `count` and marks them as connected. Calls that were already waiting for a replica are
  /// not sent.
  void connect_nodes(int count) {
    for (int i = 1; i <= count; ++i) {
      peers.on_node_changed(view_of(i), now, out);
      peers.on_link_up(node_number(i), now);
    }
  }
  call_spec spec(rpc::idempotency idempotency = rpc::idempotency::none, duration timeout = 1s) const {
    call_spec new_spec;
    new_spec.service = echo;
    new_spec.traits.idempotency = idempotency;
    new_spec.deadline = now + timeout;
    return new_spec;
  }
};

}  // namespace troupe::router::test
