// Tests for `dialer`, which decides when to connect to a node and when to reconnect.
#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;
using rpc::idempotency;

}  // namespace

TEST_CASE("a connection that is still needed is redialed with exponential backoff") {
  router_fixture fixture;
  fixture.add_node(1);
  fixture.start_call(idempotency::none, 60s);
  duration delays[6];
  for (duration& delay : delays) {
    const std::size_t before = fixture.all<dial>().size();
    const time_point start = fixture.now;
    fixture.link_down(1, "connection refused");
    while (fixture.all<dial>().size() == before) {
      fixture.now = fixture.core.next_deadline();
      fixture.core.tick(fixture.now, fixture.out);
    }
    delay = fixture.now - start;
  }
  CHECK(delays[0] <= 51ms);
  CHECK(delays[0] >= 25ms);
  CHECK(delays[5] >= 800ms);
  CHECK(delays[5] <= 1601ms);
}

TEST_CASE("a node that has left the cluster is not redialed") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  fixture.respond((fixture.start_call(), fixture.last<send_attempt>().attempt));
  fixture.set_status(1, node_status::gone);
  fixture.link_down(1);
  fixture.advance(20s);
  CHECK(fixture.all<dial>().empty());
}

namespace {

/// A `dialer` with its own node table, so that tests can change nodes without involving the peer manager.
struct dialer_fixture : components_fixture {
  node_table nodes;
  dialer node_dialer{nodes, services, random};

  node_state& add_node(int number) {
    node_state& node = nodes.add(node_number(number));
    node.self = {node_number(number), {1}};
    node.needed_until = now + 1h;
    return node;
  }
};

}  // namespace

TEST_CASE("repeated requests for a connection cause only one dial") {
  dialer_fixture fixture;
  node_state& node = fixture.add_node(1);
  fixture.node_dialer.ensure_connected(node, fixture.out);
  fixture.node_dialer.ensure_connected(node, fixture.out);
  CHECK(actions_of_type<dial>(fixture.out).size() == 1);
  CHECK(fixture.node_dialer.is_dialing());
  fixture.node_dialer.on_connected(node, fixture.now);
  CHECK_FALSE(fixture.node_dialer.is_dialing());
  fixture.node_dialer.ensure_connected(node, fixture.out);
  CHECK(actions_of_type<dial>(fixture.out).size() == 1);
}

TEST_CASE("a broken connection is redialed only after its backoff even if it is requested earlier") {
  dialer_fixture fixture;
  node_state& node = fixture.add_node(1);
  fixture.node_dialer.ensure_connected(node, fixture.out);
  fixture.node_dialer.on_disconnected(node, "refused", fixture.now);
  CHECK(node.link == link_state::broken);
  CHECK(node.last_error == "refused");
  fixture.node_dialer.ensure_connected(node, fixture.out);
  CHECK(actions_of_type<dial>(fixture.out).size() == 1);
  CHECK(fixture.node_dialer.next_deadline() == node.redial_at);
  fixture.node_dialer.tick(node.redial_at, fixture.out);
  CHECK(actions_of_type<dial>(fixture.out).size() == 2);
  CHECK(fixture.node_dialer.next_deadline() == never);
}

TEST_CASE("the dialer's next deadline is the earliest redial time") {
  dialer_fixture fixture;
  for (const int number : {3, 1, 2}) {
    node_state& node = fixture.add_node(number);
    node.failed_dials = static_cast<std::uint32_t>(number);
    fixture.node_dialer.on_disconnected(node, "refused", fixture.now);
  }
  for (const int number : {1, 2, 3}) {
    const time_point next = fixture.node_dialer.next_deadline();
    CHECK(next == fixture.nodes.find(node_number(number))->redial_at);
    fixture.node_dialer.tick(next, fixture.out);
    CHECK(actions_of_type<dial>(fixture.out).back().to == node_number(number));
  }
  CHECK(fixture.node_dialer.next_deadline() == never);
}

TEST_CASE("a connection that is no longer needed is not redialed") {
  dialer_fixture fixture;
  node_state& node = fixture.add_node(1);
  fixture.node_dialer.on_disconnected(node, "refused", fixture.now);
  node.needed_until = fixture.now;
  fixture.node_dialer.tick(fixture.now + 1min, fixture.out);
  CHECK(node.link == link_state::idle);
  // The connection is no longer needed, so this disconnect must not schedule a reconnect.
  fixture.node_dialer.on_disconnected(node, "refused", fixture.now + 1min);
  CHECK(fixture.node_dialer.next_deadline() == never);
  CHECK(fixture.out.empty());
}

TEST_CASE("the reconnect backoff is reset after a connection has stayed up for 5 s") {
  dialer_fixture fixture;
  node_state& node = fixture.add_node(1);
  for (const duration uptime : {0s, 1s, 4s}) {
    fixture.node_dialer.on_connected(node, fixture.now);
    fixture.now += uptime;
    fixture.node_dialer.on_disconnected(node, "reset", fixture.now);
  }
  CHECK(node.failed_dials == 3);
  fixture.node_dialer.on_connected(node, fixture.now);
  fixture.node_dialer.on_disconnected(node, "reset", fixture.now + 5s);
  CHECK(node.failed_dials == 1);
}

TEST_CASE(
    "a connection is needed if its node was recently called or is in a called service's subset unless the "
    "node is gone") {
  dialer_fixture fixture;
  node_state& node = fixture.add_node(1);
  CHECK(fixture.node_dialer.is_needed(node, fixture.now));  // the node was called recently
  node.needed_until = fixture.now;
  CHECK_FALSE(fixture.node_dialer.is_needed(node, fixture.now));
  node.replicas.push_back({fixture.echo, 0});
  CHECK_FALSE(fixture.node_dialer.is_needed(node, fixture.now));
  fixture.echo_state().is_in_use = true;
  CHECK(fixture.node_dialer.is_needed(node, fixture.now));
  node.replicas[0].is_in_subset = false;
  CHECK_FALSE(fixture.node_dialer.is_needed(node, fixture.now));
  node.replicas[0].is_in_subset = true;
  node.status = node_status::gone;
  CHECK_FALSE(fixture.node_dialer.is_needed(node, fixture.now));
}
