// Tests for connection subsetting. If a service has more replicas than the `aperture` option, a router
// connects only to a subset of them.
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "router_fixture.hpp"

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

namespace {

options with_aperture(std::uint32_t aperture) {
  options config;
  config.aperture = aperture;
  return config;
}

/// Returns the nodes that the router has dialed and not disconnected since.
std::set<node_id> dialed_nodes(const router_fixture& fixture) {
  std::set<node_id> nodes;
  for (const action& entry : fixture.out) {
    if (const auto* dialed = std::get_if<dial>(&entry)) nodes.insert(dialed->to);
    if (const auto* closed = std::get_if<disconnect>(&entry)) nodes.erase(closed->to);
  }
  return nodes;
}

/// Adds other calling nodes to the cluster. The more callers there are, the fewer replicas each must connect
/// to for all replicas to get traffic.
void add_callers(router_fixture& fixture, int callers = 60) {
  for (int i = 0; i < callers; ++i) fixture.update_node(fixture.view(1000 + i, "test.Front"));
}

/// Reports the connection as established for every dial so far.
void connect_all(router_fixture& fixture) {
  for (const dial& request : fixture.all<dial>())
    fixture.core.on_link_up(request.to, fixture.now, fixture.out);
}

router_fixture& respond_to_last(router_fixture& fixture) {
  fixture.respond(fixture.last<send_attempt>().attempt);
  return fixture;
}

}  // namespace

TEST_CASE("a router disconnects from a service that it has long not called, and reconnects for a new call") {
  router_fixture fixture;
  for (int i = 1; i <= 3; ++i) fixture.add_node(i);
  const auto call_once = [&] {
    fixture.start_call();
    connect_all(fixture);
    respond_to_last(fixture);
  };
  call_once();
  fixture.advance(20min);
  call_once();
  fixture.advance(29min);
  CHECK(dialed_nodes(fixture).size() == 3);
  fixture.advance(2min);
  CHECK(dialed_nodes(fixture).empty());
  call_once();
  CHECK(dialed_nodes(fixture).size() == 3);
  CHECK(fixture.all<finish>().size() == 3);
}

TEST_CASE("a router dials and calls only as many replicas as its aperture allows") {
  router_fixture fixture(with_aperture(10));
  add_callers(fixture);
  for (int i = 1; i <= 100; ++i) fixture.add_node(i);
  fixture.start_call();
  CHECK(dialed_nodes(fixture).size() == 10);
  connect_all(fixture);
  for (int i = 0; i < 200; ++i) {
    fixture.start_call();
    respond_to_last(fixture);
  }
  for (const auto& sent : fixture.all<send_attempt>()) CHECK(dialed_nodes(fixture).contains(sent.to));
  fixture.advance(5min);
  CHECK(dialed_nodes(fixture).size() == 10);
  CHECK(fixture.all<disconnect>().empty());
}

TEST_CASE(
    "a router dials all replicas if subsetting is disabled, if the aperture is not exceeded, or if it is the "
    "only caller") {
  for (const std::uint32_t aperture : {0u, 40u, 10u}) {
    router_fixture fixture(with_aperture(aperture));
    if (aperture != 10) add_callers(fixture);
    for (int i = 1; i <= 40; ++i) fixture.add_node(i);
    fixture.start_call();
    CHECK(dialed_nodes(fixture).size() == 40);
  }
}

TEST_CASE("the subsets of many callers cover all replicas evenly") {
  constexpr int replicas = 120;
  constexpr int callers = 40;
  std::map<node_id, int> subset_counts;
  for (int caller = 0; caller < callers; ++caller) {
    time_point now{1000s};
    actions out;
    router_core core(with_aperture(12), node_number(1000 + caller), "eu/a", 1, now);
    const router_fixture views;
    for (int i = 1; i <= replicas; ++i) core.on_node_changed(views.view(i), now, out);
    for (int other = 0; other < callers; ++other)
      if (other != caller) core.on_node_changed(views.view(1000 + other, "test.Front"), now, out);
    call_spec spec;
    spec.service = core.intern("test.Echo");
    spec.deadline = now + 1s;
    core.begin(spec, now, out);
    for (const action& entry : out)
      if (const auto* dialed = std::get_if<dial>(&entry)) ++subset_counts[dialed->to];
  }
  CHECK(subset_counts.size() == replicas);
  for (const auto& [node, count] : subset_counts) CHECK(count == callers * 12 / replicas);
}

TEST_CASE(
    "a membership change keeps most of the subset and closes the other connections once they are idle") {
  router_fixture fixture(with_aperture(10));
  add_callers(fixture);
  for (int i = 1; i <= 100; ++i) fixture.add_node(i);
  fixture.start_call();
  connect_all(fixture);
  respond_to_last(fixture);
  const std::set<node_id> before = dialed_nodes(fixture);
  for (int i = 101; i <= 105; ++i) fixture.add_node(i);
  for (int i = 1; i <= 5; ++i) fixture.set_status(i, node_status::gone);
  fixture.advance(1s);
  connect_all(fixture);
  fixture.advance(2s);
  std::set<node_id> departed;
  for (int i = 1; i <= 5; ++i) departed.insert(node_number(i));
  std::size_t subset_size = 0;
  std::size_t retained = 0;
  for (const node_id node : dialed_nodes(fixture)) {
    if (departed.contains(node)) continue;
    ++subset_size;
    retained += before.contains(node);
  }
  CHECK(subset_size == 10);
  CHECK(retained >= 5);
}

TEST_CASE("a connection that leaves the subset is closed only after its calls have finished") {
  router_fixture fixture(with_aperture(1));
  fixture.update_node(fixture.view(1000, "test.Front"));
  fixture.add_node(1);
  fixture.add_node(2);
  const call_id pending_call = fixture.start_call(rpc::idempotency::none, 1min);
  connect_all(fixture);
  const node_id first = fixture.last<send_attempt>().to;
  // Add callers until this router's subset, which holds one replica, switches to the other replica.
  for (int i = 1; i < 60 && dialed_nodes(fixture).size() < 2; ++i) {
    fixture.update_node(fixture.view(1000 + i, "test.Front"));
    fixture.advance(200ms);
  }
  REQUIRE(dialed_nodes(fixture).size() == 2);
  connect_all(fixture);
  fixture.advance(2s);
  CHECK(fixture.all<disconnect>().empty());
  respond_to_last(fixture);
  CHECK(fixture.last<finish>().call == pending_call);
  fixture.advance(3s);
  REQUIRE(fixture.all<disconnect>().size() == 1);
  CHECK(fixture.last<disconnect>().to == first);
  // The router requested this close, so it must not reconnect.
  const auto dials = fixture.all<dial>().size();
  fixture.core.on_link_down(first, "closed", fixture.now, fixture.out);
  fixture.advance(10s);
  CHECK(fixture.all<dial>().size() == dials);
}

TEST_CASE("a pinned call reaches a node outside the subset and its connection is kept for a minute") {
  router_fixture fixture(with_aperture(2));
  add_callers(fixture);
  for (int i = 1; i <= 30; ++i) fixture.add_node(i);
  fixture.start_call();
  connect_all(fixture);
  respond_to_last(fixture);
  int outside = 1;
  while (dialed_nodes(fixture).contains(node_number(outside))) ++outside;
  call_spec spec = fixture.spec();
  spec.pinned_node = node_number(outside);
  fixture.core.begin(spec, fixture.now, fixture.out);
  CHECK(fixture.last<dial>().to == node_number(outside));
  fixture.link_up(outside);
  CHECK(fixture.last<send_attempt>().to == node_number(outside));
  respond_to_last(fixture);
  fixture.advance(50s);
  CHECK(fixture.all<disconnect>().empty());
  fixture.advance(15s);
  CHECK(fixture.last<disconnect>().to == node_number(outside));
}

TEST_CASE("a pinned call dials only its own node") {
  router_fixture fixture;
  for (int i = 1; i <= 5; ++i) fixture.add_node(i);
  call_spec spec = fixture.spec();
  spec.pinned_node = node_number(3);
  fixture.core.begin(spec, fixture.now, fixture.out);
  REQUIRE(fixture.all<dial>().size() == 1);
  CHECK(fixture.last<dial>().to == node_number(3));
}

TEST_CASE("a call pinned to an unknown node dials that node as soon as it joins") {
  router_fixture fixture;
  call_spec spec = fixture.spec();
  spec.pinned_node = node_number(3);
  fixture.core.begin(spec, fixture.now, fixture.out);
  CHECK(fixture.all<dial>().empty());
  fixture.advance(50ms);
  fixture.add_node(3);
  REQUIRE(fixture.all<dial>().size() == 1);
  fixture.link_up(3);
  CHECK(fixture.last<send_attempt>().to == node_number(3));
}

TEST_CASE("a key's owner does not depend on the aperture and is dialed on demand") {
  router_fixture unrestricted(with_aperture(0));
  router_fixture subsetted(with_aperture(3));
  for (router_fixture* fixture : {&unrestricted, &subsetted}) {
    add_callers(*fixture);
    for (int i = 1; i <= 40; ++i) fixture->add_node(i);
    fixture->start_call();
    connect_all(*fixture);
    respond_to_last(*fixture);
    REQUIRE(fixture->set_policy(balancing::policy_kind::consistent_hash));
  }
  for (std::uint64_t key = 0; key < 100; ++key) {
    node_id owner[2];
    int n = 0;
    for (router_fixture* fixture : {&unrestricted, &subsetted}) {
      call_spec spec = fixture->spec();
      spec.affinity = key;
      fixture->core.begin(spec, fixture->now, fixture->out);
      connect_all(*fixture);
      owner[n++] = fixture->last<send_attempt>().to;
      respond_to_last(*fixture);
    }
    CHECK(owner[0] == owner[1]);
  }
}

TEST_CASE("replicas outside the subset are tried if no replica in the subset is reachable") {
  router_fixture fixture(with_aperture(2));
  add_callers(fixture);
  for (int i = 1; i <= 30; ++i) fixture.add_node(i);
  const auto pending_call = fixture.start_call(rpc::idempotency::none, 5s);
  const auto subset_dials = fixture.all<dial>();
  REQUIRE(subset_dials.size() == 2);
  for (const dial& request : subset_dials)
    fixture.core.on_link_down(request.to, "refused", fixture.now, fixture.out);
  fixture.start_call();
  const auto dials = fixture.all<dial>();
  REQUIRE(dials.size() > 2);
  fixture.core.on_link_up(dials.back().to, fixture.now, fixture.out);
  CHECK(fixture.all<send_attempt>().front().call == pending_call);
}

TEST_CASE("a subset consists of ready replicas, unless there are none") {
  router_fixture fixture(with_aperture(2));
  add_callers(fixture);
  const auto make_ready = [&](const std::set<int>& ready) {
    for (int i = 1; i <= 30; ++i) {
      node_view node = fixture.view(i);
      node.services.front().is_ready = ready.contains(i);
      fixture.update_node(node);
    }
    fixture.advance(200ms);
  };
  make_ready({});
  fixture.start_call();
  CHECK(dialed_nodes(fixture).size() == 2);
  connect_all(fixture);
  respond_to_last(fixture);
  for (const int number : {3, 14, 25}) {
    make_ready({number});
    if (dialed_nodes(fixture).contains(node_number(number))) fixture.link_up(number);
    CHECK(dialed_nodes(fixture) == std::set{node_number(number)});
    fixture.start_call();
    CHECK(fixture.last<send_attempt>().to == node_number(number));
    respond_to_last(fixture);
  }
}

TEST_CASE("a router that uses no subset stays connected to a replica that is not ready") {
  router_fixture fixture(with_aperture(2));
  add_callers(fixture);
  node_view unready = fixture.view(1);
  unready.services.front().is_ready = false;
  fixture.update_node(unready);
  fixture.add_node(2);
  fixture.start_call();
  CHECK(dialed_nodes(fixture).size() == 2);
}

TEST_CASE("a single service can have its own aperture") {
  auto config = with_aperture(0);
  REQUIRE(config.services["test.Echo"].set("aperture", "7"));
  router_fixture fixture(config);
  add_callers(fixture);
  for (int i = 1; i <= 30; ++i) fixture.add_node(i);
  fixture.start_call();
  connect_all(fixture);
  respond_to_last(fixture);
  fixture.advance(2s);
  CHECK(dialed_nodes(fixture).size() == 7);
}

// --- Subsetting without router_core -------------------------------------------------------------------

TEST_CASE("no subset update is scheduled while no service has more replicas than the aperture") {
  components_fixture parts(with_aperture(5));
  parts.connect_nodes(5);
  parts.peers.subsets().activate(parts.echo, parts.out);
  const auto deadline = parts.peers.subsets().next_deadline();
  parts.peers.subsets().schedule_update(parts.now);
  CHECK(parts.peers.subsets().next_deadline() == deadline);
  CHECK_FALSE(parts.peers.subsets().connect_outside_subset(parts.echo, {}, parts.now, parts.out));
}

TEST_CASE("subsets are updated 100 ms after a change or on the next tick if the update is urgent") {
  components_fixture parts(with_aperture(2));
  for (int i = 1; i <= 60; ++i)
    parts.peers.on_node_changed(view_of(1000 + i, "test.Front"), parts.now, parts.out);
  for (int i = 1; i <= 10; ++i) parts.peers.on_node_changed(view_of(i), parts.now, parts.out);
  subsetting& subsets = parts.peers.subsets();
  subsets.activate(parts.echo, parts.out);
  CHECK(actions_of_type<dial>(parts.out).size() == 2);
  subsets.schedule_update(parts.now);
  subsets.schedule_update(parts.now + 50ms);
  CHECK(subsets.next_deadline() == parts.now + 100ms);
  parts.echo_state().aperture = 4;
  subsets.tick(parts.now + 99ms, parts.out);
  CHECK(actions_of_type<dial>(parts.out).size() == 2);
  subsets.update_on_next_tick();
  subsets.tick(parts.now + 99ms, parts.out);
  CHECK(actions_of_type<dial>(parts.out).size() == 4);
  CHECK(subsets.next_deadline() > parts.now + 1min);
}

TEST_CASE("an on-demand connection is kept for one minute") {
  components_fixture parts;
  parts.peers.on_node_changed(view_of(1), parts.now, parts.out);
  node_state& node = *parts.peers.find(node_number(1));
  parts.peers.subsets().connect_on_demand(node, parts.now, parts.out);
  CHECK(actions_of_type<dial>(parts.out).size() == 1);
  parts.peers.on_link_up(node_number(1), parts.now);
  CHECK(parts.peers.next_deadline() == parts.now + 1min);
  parts.peers.tick(parts.now + 1min - 1ns, parts.out);
  CHECK(actions_of_type<disconnect>(parts.out).empty());
  parts.peers.tick(parts.now + 1min, parts.out);
  CHECK(actions_of_type<disconnect>(parts.out).size() == 1);
  CHECK(node.link == link_state::idle);
}

TEST_CASE("the replicas of a small service are watched as closely in a large cluster as alone") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  add_callers(fixture);
  const auto& peers = fixture.core.peers();
  fixture.start_call();
  const auto sent = fixture.all<send_attempt>().back();
  CHECK(peers.count_equal_peers(sent.to) == 1);
  fixture.respond(sent.attempt);
  CHECK(peers.count_equal_peers(sent.to) == 3);
  CHECK(peers.count_equal_peers(node_number(1000)) > 60);
  fixture.set_status(1, node_status::serving, true);
  CHECK(peers.count_equal_peers(node_number(1)) == 1);
}
