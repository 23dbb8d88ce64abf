// Tests for `service_table`, which maps service names to numeric handles and holds each service's
// load-balancing policy, options and statistics.
#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

options with_service(const char* name, const char* value) {
  options config;
  REQUIRE(config.services["test.Echo"].set(name, value));
  return config;
}

}  // namespace

TEST_CASE("services are interned once") {
  router_fixture fixture;
  CHECK(fixture.core.intern("test.Echo") == fixture.echo);
  const service_ref other_service = fixture.core.intern("test.Another");
  CHECK(other_service != fixture.echo);
  CHECK(fixture.core.services()[other_service].name == "test.Another");
  CHECK(fixture.core.services().size() == 2);
}

TEST_CASE("unused service names are evicted and names in use are kept") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const service_ref configured = fixture.core.intern("test.Chosen");
  REQUIRE(fixture.core.services().set_policy("test.Chosen", make_policy(balancing::policy_kind::by_load)));
  const service_ref called = fixture.core.intern("test.Called");
  fixture.core.begin({.service = called, .deadline = fixture.now + 10s}, fixture.now, fixture.out);
  for (int i = 0; i < 20'000; ++i) {
    const service_ref tenant = fixture.core.intern("tenant." + std::to_string(i));
    CHECK(fixture.core.services()[tenant].name == "tenant." + std::to_string(i));
  }
  CHECK(fixture.core.services().size() <= service_table::reuse_threshold);
  CHECK(fixture.core.intern("test.Echo") == fixture.echo);
  CHECK(fixture.core.intern("test.Chosen") == configured);
  CHECK(fixture.core.intern("test.Called") == called);
}

TEST_CASE("a service's policy can be changed at runtime") {
  router_fixture fixture;
  fixture.connect_nodes(3);
  REQUIRE(fixture.set_policy(balancing::policy_kind::round_robin));
  std::vector<node_id> targets;
  for (int i = 0; i < 6; ++i) {
    fixture.start_call();
    targets.push_back(fixture.last<send_attempt>().to);
  }
  CHECK(targets[0] == targets[3]);
  CHECK(targets[1] == targets[4]);
  CHECK(targets[0] != targets[1]);
  CHECK(fixture.core.explain(fixture.echo, fixture.now).policy == "round_robin");
}

TEST_CASE(
    "a service's policy comes from the first of a runtime change, the options, the IDL and the default") {
  const auto policy_of = [](const router_fixture& fixture) {
    return fixture.core.explain(fixture.echo, fixture.now).policy;
  };
  options config;
  config.policy = balancing::policy_kind::by_load;
  router_fixture plain(config);
  CHECK(policy_of(plain) == "by_load");
  plain.core.services().declare_policy(plain.echo, "a policy of next year");
  CHECK(policy_of(plain) == "by_load");
  plain.core.services().declare_policy(plain.echo, "round_robin");
  CHECK(policy_of(plain) == "round_robin");
  REQUIRE(plain.set_policy(balancing::policy_kind::weighted, {}));
  plain.core.services().declare_policy(plain.echo, "round_robin");
  CHECK(policy_of(plain) == "weighted");

  router_fixture configured(with_service("policy", "least_request"));
  configured.core.services().declare_policy(configured.echo, "round_robin");
  CHECK(policy_of(configured) == "least_request");

  // These options set a weight but no policy, so the policy declared in the schema applies.
  router_fixture weights_only(with_service("load", ".9"));
  weights_only.core.services().declare_policy(weights_only.echo, "round_robin");
  CHECK(policy_of(weights_only) == "round_robin");
}

TEST_CASE("score weights are per service and can be changed at runtime") {
  router_fixture fixture(with_service("load", ".9"));
  fixture.connect_nodes(1);
  const auto other_service = fixture.core.intern("test.Other");
  fixture.update_node(fixture.view(2, "test.Other"));
  const auto weight_of = [&](service_ref service, std::string_view term_name) {
    const auto explanation = fixture.core.explain(service, fixture.now);
    for (const auto& term : explanation.candidates.front().terms)
      if (term.name == term_name) return term.weight;
    return -1.;
  };
  CHECK(weight_of(fixture.echo, "load") == .9);
  CHECK(weight_of(other_service, "load") == balancing::weights{}.load);
  REQUIRE(fixture.set_policy(balancing::policy_kind::dynamic_score, {{"load", .2}}));
  CHECK(weight_of(fixture.echo, "load") == .2);
  const auto status = fixture.set_policy(balancing::policy_kind::by_load, {{"lod", 1}});
  REQUIRE_FALSE(status);
  CHECK(status.error().code == code::invalid_argument);
  CHECK(status.error().message.find("The valid terms are: cost") != std::string::npos);
  // The rejected update must not have changed the policy.
  CHECK(fixture.core.explain(fixture.echo, fixture.now).policy == "dynamic_score");
  // A weight of 100 for the score term `cost` is rejected, because the weight of the term `ejected` must
  // exceed the sum of all other weights.
  CHECK_FALSE(fixture.set_policy(balancing::policy_kind::dynamic_score, {{"cost", 100}}));
}

TEST_CASE("latencies are reported only for methods that have been measured") {
  components_fixture parts;
  parts.connect_nodes(1);
  CHECK(parts.services.method_latencies(parts.echo).empty());
  for (int i = 0; i < 100; ++i) {
    call_spec spec = parts.spec();
    spec.method.ordinal = 3;
    parts.out.clear();
    parts.calls.begin(spec, parts.now, parts.out);
    const auto sent = actions_of_type<send_attempt>(parts.out);
    parts.now += 20ms;
    parts.calls.on_response(sent.at(0).attempt, {}, parts.now, parts.out);
  }
  const auto latencies = parts.services.method_latencies(parts.echo);
  REQUIRE(latencies.size() == 1);
  CHECK(latencies[0].method.ordinal == 3);
  CHECK(latencies[0].median > 15ms);
  CHECK(latencies[0].p99 >= latencies[0].median);
}

TEST_CASE("explain predicts the next round-robin pick without advancing the rotation") {
  for (const auto kind : {balancing::policy_kind::round_robin, balancing::policy_kind::weighted}) {
    router_fixture fixture;
    fixture.connect_nodes(3);
    REQUIRE(fixture.set_policy(kind));
    for (int i = 0; i < 5; ++i) {
      const auto explanation = fixture.core.explain(fixture.echo, fixture.now);
      (void)fixture.start_call();
      for (const auto& candidate : explanation.candidates)
        CHECK(candidate.pick_probability == (candidate.node == fixture.last<send_attempt>().to ? 1 : 0));
    }
  }
}

TEST_CASE(
    "methods have separate statistics even if their ordinals or the sums of interface ID and ordinal are "
    "equal") {
  const std::vector<std::pair<method_id, duration>> methods = {
      {{100, 1}, 2ms}, {{900, 1}, 20ms}, {{101, 0}, 200ms}};
  router_fixture fixture;
  fixture.connect_nodes(1);
  for (int round = 0; round < 50; ++round)
    for (const auto& [method, latency] : methods) {
      auto spec = fixture.spec();
      spec.method = method;
      fixture.out.clear();
      fixture.core.begin(spec, fixture.now, fixture.out);
      fixture.advance(latency);
      fixture.respond(fixture.last<send_attempt>().attempt);
    }
  const auto latencies = fixture.core.services().method_latencies(fixture.echo);
  const auto totals = fixture.core.snapshot_metrics(fixture.now).at(0).methods;
  REQUIRE(latencies.size() == methods.size());
  REQUIRE(totals.size() == methods.size());
  for (std::size_t i = 0; i < methods.size(); ++i) {
    CHECK(latencies[i].method == methods[i].first);
    CHECK(latencies[i].median > methods[i].second / 2);
    CHECK(latencies[i].median < methods[i].second * 2);
    CHECK(totals[i].total_duration == 50 * methods[i].second);
  }
}

TEST_CASE("a traffic policy overrides the node's own settings, which return when it is removed") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const auto explain = [&] { return fixture.core.explain(fixture.echo, fixture.now); };
  const auto load_weight = [&] {
    const auto terms = explain().candidates.at(0).terms;
    return std::ranges::find(terms, "load", &balancing::term::name)->weight;
  };
  fixture.set_traffic_policy(
      {.version = 3, .policy = balancing::policy_kind::round_robin, .weights = {{"load", 2}}});
  REQUIRE(fixture.set_policy(balancing::policy_kind::by_load, {{"load", 1}}));
  CHECK(explain().policy == "round_robin");
  CHECK(explain().set_by == balancing::policy_source::traffic_policy);
  CHECK(explain().policy_version == 3);
  CHECK(load_weight() == 2);
  fixture.core.set_traffic_policies(std::make_shared<rpc::traffic_policies>());
  CHECK(explain().policy == "by_load");
  CHECK(load_weight() == 1);
}

TEST_CASE("an unresponsive replica gets no calls even if the combined weights exceed its penalty") {
  router_fixture fixture(with_service("suspected", "13.5"));
  warm_up_replicas(fixture, 2);
  fixture.set_traffic_policy({.weights = {{"load", 13}}});
  fixture.core.on_keepalive_timeout(node_number(1), fixture.now, fixture.out);
  fixture.set_status(2, node_status::serving, true);
  for (int i = 0; i < 50; ++i) {
    fixture.start_call();
    CHECK(fixture.last<send_attempt>().to == node_number(2));
  }
}
