// Tests for load probes: which replicas the router probes, how often, and how it uses the responses.
#include <map>

#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

constexpr rpc::load_report idle_load{.in_flight = 1, .workers = 4, .recent = {.service_time = 2ms}};

/// Makes `count` sequential calls, 10 ms apart. An idle replica responds to each after 2 ms.
void make_calls(router_fixture& fixture, int count) {
  for (int i = 0; i < count; ++i) {
    fixture.start_call();
    const auto sent = fixture.last<send_attempt>();
    fixture.advance(2ms);
    fixture.respond(sent.attempt, code::ok, &idle_load);
    fixture.advance(8ms);
  }
}

}  // namespace

TEST_CASE("every second call probes a replica's load after sending its own first attempt") {
  router_fixture fixture;
  fixture.connect_nodes(4);
  std::map<node_id, int> probe_counts;
  for (int i = 0; i < 400; ++i) {
    const std::size_t before = fixture.out.size();
    make_calls(fixture, 1);
    REQUIRE(fixture.out.size() > before);
    CHECK(std::holds_alternative<send_attempt>(fixture.out[before]));
    for (int n = 1; n <= 4; ++n) fixture.report_load(n, idle_load);
  }
  for (const probe& sent_probe : fixture.all<probe>()) {
    CHECK(sent_probe.service == fixture.echo);
    ++probe_counts[sent_probe.to];
  }
  CHECK(fixture.all<probe>().size() == 200);
  CHECK(probe_counts.size() == 4);
  for (const auto& [node, count] : probe_counts) CHECK(count > 25);
  CHECK(fixture.core.stats().probes == 200);
  CHECK(fixture.core.stats().probe_responses == 1600);
}

TEST_CASE("the router does not send probes that are disabled or useless") {
  SUBCASE("no probes are sent if probes_per_call is 0") {
    options config;
    config.balancing_tuning.probes_per_call = 0;
    router_fixture fixture(config);
    fixture.connect_nodes(4);
    make_calls(fixture, 100);
    CHECK(fixture.all<probe>().empty());
  }
  SUBCASE("no probes are sent if there is only one replica") {
    router_fixture fixture;
    fixture.connect_nodes(1);
    make_calls(fixture, 100);
    CHECK(fixture.all<probe>().empty());
  }
  SUBCASE("a replica that does not respond to probes is probed once per second") {
    router_fixture fixture;
    fixture.connect_nodes(2);
    make_calls(fixture, 1000);  // The calls take 10 s of virtual time in total.
    CHECK(fixture.all<probe>().size() <= 22);
    CHECK(fixture.all<probe>().size() >= 18);
  }
}

TEST_CASE(
    "the router sends no probes to itself or to nodes that are disconnected, congested or unresponsive") {
  router_fixture fixture;
  fixture.connect_nodes(6);
  fixture.update_node(fixture.view(7));  // never connected
  make_calls(fixture, 20);
  node_view local_node = fixture.view(0);
  fixture.update_node(local_node);
  fixture.link_down(1, "connection reset");
  fixture.core.on_link_congested(node_number(2), true, fixture.now, fixture.out);
  fixture.core.on_keepalive_timeout(node_number(3), fixture.now, fixture.out);
  fixture.set_status(4, node_status::gone);
  fixture.out.clear();
  for (int i = 0; i < 400; ++i) {
    make_calls(fixture, 1);
    for (const int n : {5, 6}) fixture.report_load(n, idle_load);
  }
  CHECK(fixture.all<probe>().size() > 50);
  for (const probe& sent_probe : fixture.all<probe>())
    CHECK((sent_probe.to == node_number(5) || sent_probe.to == node_number(6)));
}

TEST_CASE("the local node is neither probed nor excluded") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  fixture.add_node(0);
  for (int i = 0; i < 400; ++i) {
    make_calls(fixture, 1);
    for (const int n : {1, 2}) fixture.report_load(n, idle_load);
  }
  CHECK_FALSE(fixture.all<probe>().empty());
  for (const probe& sent_probe : fixture.all<probe>()) CHECK(sent_probe.to != node_number(0));
  for (const auto& candidate : fixture.core.explain(fixture.echo, fixture.now).candidates)
    CHECK(candidate.exclusion_reason.empty());
}

TEST_CASE("a probe response affects the next pick") {
  for (const int busy_node : {1, 2}) {
    router_fixture fixture;
    fixture.connect_nodes(2);
    make_calls(fixture, 50);
    rpc::load_report high_load = idle_load;
    high_load.in_flight = 60;
    for (int i = 0; i < 5; ++i) {
      fixture.report_load(busy_node, high_load);
      fixture.report_load(3 - busy_node, idle_load);
      fixture.start_call();
      CHECK(fixture.last<send_attempt>().to == node_number(3 - busy_node));
    }
  }
}

TEST_CASE("a probe response is ignored if the node is gone or does not host the service") {
  router_fixture fixture;
  fixture.connect_nodes(2);
  const service_ref other_service = fixture.core.intern("test.Other");
  fixture.set_status(2, node_status::gone);
  fixture.report_load(2, idle_load);
  fixture.core.on_probe_response(node_number(1), other_service, idle_load, fixture.now);
  CHECK(fixture.core.stats().probe_responses == 0);
}
