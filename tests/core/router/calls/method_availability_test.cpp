// Tests for calls to a method that only some replicas implement, as during a rolling upgrade.
#include <set>

#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

constexpr std::uint64_t old_method = 100, new_method = 101;

struct upgrade_fixture : router_fixture {
  using router_fixture::router_fixture;

  void advertise_methods(int number, std::vector<std::uint64_t> methods) {
    auto node = view(number);
    node.services.front().methods = method_set::from_keys(std::move(methods));
    update_node(node);
  }
  /// Adds nodes 1 to `count` without connecting them. Only the last node implements `new_method`.
  void add_nodes_with_last_upgraded(int count) {
    for (int i = 1; i < count; ++i) advertise_methods(i, {old_method});
    advertise_methods(count, {old_method, new_method});
  }
  void call_method(std::uint64_t method) {
    auto method_spec = spec();
    method_spec.method = {.interface_id = method};
    core.begin(method_spec, now, out);
  }
  // Makes 100 calls to `method` and returns the nodes that received them.
  std::set<node_id> targets_of(std::uint64_t method) {
    std::set<node_id> targets;
    for (int i = 0; i < 100; ++i) {
      call_method(method);
      advance(1ms);
      targets.insert(last<send_attempt>().to);
      respond(last<send_attempt>().attempt);
    }
    return targets;
  }
  void reject_as_unimplemented() {
    reject(last<send_attempt>().attempt, code::unimplemented, "not implemented");
  }
};

}  // namespace

TEST_CASE("a call is sent only to replicas that advertise its method or advertise no method list") {
  upgrade_fixture fixture;
  fixture.connect_nodes(4);
  fixture.add_nodes_with_last_upgraded(3);
  CHECK(fixture.targets_of(new_method) == std::set{node_number(3), node_number(4)});
  CHECK(fixture.targets_of(old_method).size() == 4);
  fixture.set_status(4, node_status::gone);
  fixture.advertise_methods(1, {new_method});
  CHECK(fixture.targets_of(new_method) == std::set{node_number(1), node_number(3)});
  CHECK(fixture.targets_of(old_method) == std::set{node_number(2), node_number(3)});
}

TEST_CASE("a call waits for the only replica with its method even if that replica is outside the subset") {
  options config;
  config.aperture = 2;
  upgrade_fixture fixture(config);
  fixture.add_nodes_with_last_upgraded(200);
  // Add many other callers. The more callers there are, the fewer replicas each of them connects to.
  for (int i = 201; i < 400; ++i) fixture.update_node(fixture.view(i, "test.Caller"));
  fixture.call_method(new_method);
  REQUIRE(fixture.all<dial>().size() < 10);
  REQUIRE(fixture.last<dial>().to == node_number(200));
  for (int i = 1; i < 200; ++i) fixture.link_up(i);
  fixture.advance(2s);
  CHECK(fixture.sent_count() == 0);
  CHECK(fixture.last<finish>().failure.message.find("1 with this method") != std::string::npos);
  fixture.call_method(new_method);
  fixture.link_up(200);
  CHECK(fixture.last<send_attempt>().to == node_number(200));
}

TEST_CASE("only one replica is tried if no replica advertises the method") {
  upgrade_fixture fixture;
  fixture.connect_nodes(3);
  fixture.add_nodes_with_last_upgraded(3);
  fixture.call_method(new_method + 1);
  fixture.reject_as_unimplemented();
  CHECK(fixture.sent_count() == 1);
  CHECK(fixture.last<finish>().failure.code == code::unimplemented);
}

TEST_CASE("at most seven replicas without a method list are tried for an unimplemented method") {
  for (const int replicas : {5, 30}) {
    upgrade_fixture fixture;
    fixture.connect_nodes(replicas);
    // Make enough calls to exhaust the retry budget, in case retries after UNIMPLEMENTED are wrongly charged
    // to it.
    for (int i = 0; i < 200; ++i) {
      fixture.out.clear();
      fixture.call_method(new_method);
      while (fixture.finished_count() == 0) fixture.reject_as_unimplemented();
      REQUIRE(fixture.sent_count() == std::min(replicas, 7));
      REQUIRE(fixture.last<finish>().failure.code == code::unimplemented);
    }
  }
}

TEST_CASE("a call rejected as UNIMPLEMENTED waits for a replica that is still connecting") {
  upgrade_fixture fixture;
  fixture.connect_nodes(1);
  fixture.add_node(2);
  fixture.call_method(new_method);
  fixture.reject_as_unimplemented();
  fixture.link_up(2);
  CHECK(fixture.last<send_attempt>().to == node_number(2));
}

TEST_CASE("methods that the same replicas implement share one list, which keeps its address") {
  using indices = std::vector<balancing::replica_index>;
  method_availability availability;
  const auto replicas_with = [&](std::uint64_t method) {
    const auto replicas = availability.replicas_with({method});
    return indices(replicas.begin(), replicas.end());
  };
  availability.set_methods(0, method_set::from_keys({10, 11, 12, 13}));
  availability.set_methods(1, method_set::from_keys({10, 13, 14}));
  availability.set_methods(2, method_set::from_keys({10, 11, 12, 13}));
  const auto* address = availability.replicas_with({11}).data();
  for (const std::uint64_t method : {9u, 10u, 13u, 15u}) CHECK(replicas_with(method).empty());
  CHECK(replicas_with(14) == indices{1});
  CHECK(replicas_with(12) == indices{0, 2});
  CHECK(availability.replicas_with({12}).data() == address);
  availability.remove(0);
  CHECK(replicas_with(12) == indices{2});
}
