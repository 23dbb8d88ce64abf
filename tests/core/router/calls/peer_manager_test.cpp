// Tests for how `peer_manager` updates nodes and replicas in response to membership and connection events.
#include <doctest/doctest.h>

#include "router/calls/connection_renewal.hpp"
#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

}  // namespace

TEST_CASE("a node is not dialed until one of its services is first called") {
  router_fixture fixture;
  fixture.add_node(1);
  fixture.add_node(2);
  fixture.update_node(fixture.view(3, "test.Other"));
  CHECK(fixture.out.empty());
  fixture.start_call();
  CHECK(fixture.all<dial>().size() == 2);
  fixture.start_call();
  CHECK(fixture.all<dial>().size() == 2);
}

TEST_CASE("a new replica of a service in use is dialed when it appears") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.start_call();
  fixture.add_node(2);
  REQUIRE(fixture.all<dial>().size() == 1);
  CHECK(fixture.last<dial>().to == node_number(2));
}

TEST_CASE("the local node is a replica that is always connected") {
  router_fixture fixture;
  fixture.add_node(0);
  fixture.start_call();
  CHECK(fixture.last<send_attempt>().to == node_number(0));
  CHECK(fixture.all<dial>().empty());
  fixture.core.on_link_down(node_number(0), "never", fixture.now, fixture.out);
  fixture.start_call();
  CHECK(fixture.sent_count() == 2);
}

// --- The peer manager without router_core -------------------------------------------------------------

TEST_CASE(
    "a membership update reports whether the node is present or gone and is ignored if its epoch is stale") {
  using update_result = peer_manager::update_result;
  components_fixture parts;
  node_view view = view_of(1);
  view.self.epoch = {2};
  CHECK(parts.peers.on_node_changed(view, parts.now, parts.out) == update_result::present);
  CHECK(parts.peers.on_node_changed(view_of(1), parts.now, parts.out) == update_result::ignored);
  view.status = node_status::gone;
  CHECK(parts.peers.on_node_changed(view, parts.now, parts.out) == update_result::gone);
  CHECK(parts.peers.find_replica(node_number(1), parts.echo) == nullptr);
  CHECK(parts.peers.find(node_number(1)) != nullptr);  // the node stays until `forget` is called
  parts.peers.forget(node_number(1));
  CHECK(parts.peers.find(node_number(1)) == nullptr);
  CHECK(parts.peers.on_node_changed(view, parts.now, parts.out) == update_result::ignored);
}

TEST_CASE("a node that has left stays in the table until its connection closes") {
  components_fixture parts;
  parts.connect_nodes(1);
  node_view view = view_of(1);
  view.status = node_status::gone;
  parts.peers.on_node_changed(view, parts.now, parts.out);
  parts.peers.forget(node_number(1));
  CHECK(parts.peers.find(node_number(1)) != nullptr);
  CHECK(parts.peers.on_link_down(node_number(1), "closed", parts.now));
  CHECK(parts.peers.find(node_number(1)) == nullptr);
}

TEST_CASE("duplicate connection events are ignored and only an established connection can lose attempts") {
  components_fixture parts;
  CHECK_FALSE(parts.peers.on_link_up(node_number(1), parts.now));
  parts.peers.on_node_changed(view_of(1), parts.now, parts.out);
  CHECK_FALSE(parts.peers.on_link_down(node_number(1), "refused", parts.now));
  CHECK(parts.peers.on_link_up(node_number(1), parts.now));
  CHECK_FALSE(parts.peers.on_link_up(node_number(1), parts.now));
  CHECK(parts.peers.on_link_down(node_number(1), "reset", parts.now));
  CHECK_FALSE(parts.peers.on_link_down(node_number(1), "reset", parts.now));
}

TEST_CASE(
    "a remote node is marked unresponsive only once until it responds and the local node is never marked") {
  components_fixture parts;
  parts.connect_nodes(1);
  parts.peers.on_node_changed(view_of(0), parts.now, parts.out);
  CHECK(parts.peers.mark_unresponsive(node_number(1)));
  CHECK_FALSE(parts.peers.mark_unresponsive(node_number(1)));
  parts.peers.mark_responsive(node_number(1));
  CHECK(parts.peers.mark_unresponsive(node_number(1)));
  CHECK_FALSE(parts.peers.mark_unresponsive(node_number(0)));
  CHECK_FALSE(parts.peers.mark_unresponsive(node_number(2)));
}

TEST_CASE("a change in the services of a node causes its replicas to be added, updated or removed") {
  components_fixture parts;
  parts.connect_nodes(1);
  const auto* replica = parts.peers.find_replica(node_number(1), parts.echo);
  REQUIRE(replica != nullptr);
  const balancing::replica_index index = replica->index;
  CHECK(parts.echo_state().replicas.info(index).distance == balancing::distance::same_zone);
  node_view view = view_of(1);
  view.zone = "us/a";
  view.services[0].weight = 0;
  view.services.push_back({"test.Other", 7});
  parts.peers.on_node_changed(view, parts.now, parts.out);
  CHECK(parts.peers.find_replica(node_number(1), parts.echo)->index == index);
  CHECK(parts.echo_state().replicas.info(index).distance == balancing::distance::remote);
  CHECK(parts.echo_state().replicas.info(index).weight == 1);
  CHECK(parts.echo_state().replica_count == 1);
  const service_ref other_service = *parts.services.find("test.Other");
  CHECK(parts.services[other_service].replica_count == 1);
  view.services.erase(view.services.begin());
  parts.peers.on_node_changed(view, parts.now, parts.out);
  CHECK(parts.peers.find_replica(node_number(1), parts.echo) == nullptr);
  CHECK(parts.echo_state().replica_count == 0);
  CHECK(parts.peers.find_replica(node_number(1), other_service) != nullptr);
}

TEST_CASE("a connection is due for replacement only once its credentials are outdated, and then every 5 s") {
  const duration validity = 24h * 365;
  const time_point start{1000s};
  link_renewal renewal(validity, 1);
  CHECK_FALSE(renewal.is_due(validity - 1000h, false, start + 1000h));
  REQUIRE(renewal.is_due(validity, true, start));
  renewal.on_dial(validity, start);
  CHECK_FALSE(renewal.is_due(validity - 4s, true, start + 4s));
  CHECK(renewal.is_due(validity - 5s, true, start + 5s));
}

TEST_CASE("connections that were opened together are renewed at different times") {
  for (const double jitter : {.9, 1.})
    CHECK(link_renewal(1h, jitter).is_due(32min, false, {}) == (jitter < 1));
}

TEST_CASE("a certificate that is not renewed causes one dial each time its remaining validity halves") {
  const time_point start{1000s};
  link_renewal renewal(1h, 1);
  std::vector<duration> validity_at_dial;
  for (duration age = 0s; age < 1h; age += 50ms) {
    if (!renewal.is_due(1h - age, false, start + age)) continue;
    validity_at_dial.push_back(1h - age);
    renewal.on_dial(1h - age, start + age);
  }
  REQUIRE(validity_at_dial.size() == 13);
  CHECK(validity_at_dial[0] == 30min);
  CHECK(validity_at_dial[1] == 15min);
  CHECK(validity_at_dial.back() < 1s);
}
