// Tests a gateway in front of replicas whose schemas and access rules differ.
#include <algorithm>
#include <deque>

#include <doctest/doctest.h>

#include "components/reflection/random_schema.hpp"
#include "core/api/lab.hpp"
#include "node/admin/managed_node.hpp"
#include "node/node_access.hpp"
#include "support/contains.hpp"
#include "support/raw_http.hpp"

namespace rollout_test {

using namespace troupe;
using lab::eventually;

struct echo_service final : service {
  explicit echo_service(const interface_descriptor& hosted) : descriptor(hosted) {}
  const interface_descriptor& interface() const override { return descriptor; }
  task<> dispatch(context&, std::uint64_t, std::uint16_t, capnp::AnyPointer::Reader params,
                  capnp::AnyPointer::Builder results) override {
    results.set(params);
    co_return;
  }
  const interface_descriptor& descriptor;
};

struct release {
  std::uint64_t field_count = 1;
  bool is_exposed = true, is_guarded = false;
};

/// A node whose method returns its request, which has the fields f0, f1, and so on.
struct replica final : loaded_interface {
  replica(const std::string& name, release version, const node& seed) : settings(version) {
    std::string text =
        R"(@0xd3a1c5e7f9b20468; using Troupe = import "/troupe/annotations.capnp"; struct M {)";
    for (std::uint64_t i = 0; i < version.field_count; ++i) text += fmt::format("f{0} @{0} :Text;", i);
    text += fmt::format("}} interface Service {} {{ echo @0 M -> M; }}",
                        version.is_exposed ? "$Troupe.expose(true)" : "");
    view = random_schema::compile_service(text, "test.Till", {});
    method = {.interface_id = view.schema().getProto().getId(), .name = "echo"};
    interface = {.id = method.interface_id, .service = "test.Till", .methods = {&method, 1}, .loaded = this};
    auto options = lab::options_of(name);
    options.join = {lab::address_of(seed)};
    if (version.is_guarded) options.trust.allow = {"test.Till.echo: operator:*"};
    REQUIRE(node_access(host.emplace(options)).host(interface, {}, [this] {
      return std::make_unique<echo_service>(interface);
    }));
    host->mark_ready();
  }
  capnp::InterfaceSchema schema() const override { return ++schema_reads, view.schema(); }
  cost_function cost_function_of(const method_descriptor&) const override { return {}; }

  release settings;
  reflection::interface_view view;
  method_descriptor method;
  interface_descriptor interface;
  mutable std::atomic<int> schema_reads = 0;
  std::optional<node> host;
};

struct rollout {
  static node_options gateway_options() {
    auto options = lab::options_of("gateway");
    options.gateway.listen = "127.0.0.1:0";
    options.gateway.expose.clear();
    return options;
  }
  /// Waits until every node knows exactly the running replicas, and sees them serve.
  void settle() const {
    const auto is_current = [&](const node& member) {
      std::size_t known = 0;
      for (const auto& version : node_access(member).managed().replicas.versions_of("test.Till"))
        for (const auto& listed : version.replicas)
          known += listed.readiness == ready_state::ready && listed.serving_since != 0 ? 1 : 100;
      for (int hop = 0; hop < 3; ++hop) node_access(member).await_loops();
      return known == replicas.size();
    };
    REQUIRE(eventually([&] { return is_current(gateway); }));
    for (const auto& running : replicas) REQUIRE(eventually([&] { return is_current(*running.host); }));
  }
  raw_http::response call(std::uint64_t field) const {
    return raw_http::post(*gateway.gateway_address(), "/test.Till/echo",
                          fmt::format(R"({{"f{}": "kept"}})", field), {"Connect-Timeout-Ms: 20000"});
  }

  node gateway{gateway_options()};
  std::deque<replica> replicas;
};

TEST_CASE_FIXTURE(rollout, "in random rollouts, older versions limit access and no field is lost" *
                               doctest::test_suite("slow")) {
  random_source random(1);
  for (int step = 0; step < 30; ++step) {
    CAPTURE(step);
    if (replicas.size() == 3 || (replicas.size() == 2 && random.below(2) == 0))
      replicas.pop_front();
    else
      replicas.emplace_back(to_hex(random()),
                            release{1 + random.below(4), random.below(5) > 0, random.below(4) == 0}, gateway);
    settle();
    const auto serving = node_access(gateway).managed().replicas.versions_of("test.Till");
    const auto& deciding = std::ranges::find_if(replicas, [&](const replica& running) {
                             return serving.front().has_replica(running.host->name());
                           })->settings;
    std::uint64_t field_count = 0;
    bool may_deny = false;
    for (const auto& running : replicas) {
      field_count = std::max(field_count, running.settings.field_count);
      may_deny |= running.settings.is_guarded;
    }
    // The gateway does not wait for the schema of a newer version.
    REQUIRE(eventually([&] {
      const auto response = call(field_count - 1);
      return response.status != 400 && (response.status != 200 || contains(response.body, "kept"));
    }));
    for (int i = 0; i < 10; ++i) {
      const auto response = call(field_count - 1);
      INFO(response.body);
      REQUIRE(contains(response.body, "not exposed") == !deciding.is_exposed);
      if (deciding.is_exposed && deciding.is_guarded) REQUIRE(response.status == 401);
      if (deciding.is_exposed && !may_deny) REQUIRE(response.status == 200);
      CHECK(contains(response.body, "kept") == (response.status == 200));
    }
  }
}

TEST_CASE_FIXTURE(rollout,
                  "a schema is fetched once, and disagreements are reported until the rollout ends") {
  const auto reports = [](const node& member) {
    return node_access(member).managed().disagreements.list().size();
  };
  const auto& strict =
      replicas.emplace_back("strict", release{.is_exposed = false, .is_guarded = true}, gateway);
  settle();
  CHECK(call(0).body.find("not exposed") != std::string::npos);
  const int reads = strict.schema_reads;
  const auto& open = replicas.emplace_back("open", release{}, gateway);
  settle();
  CHECK(call(0).body.find("not exposed") != std::string::npos);
  CHECK(strict.schema_reads <= reads + 2);  // Each replica compares its schema with the other's.
  CHECK(eventually([&] { return reports(gateway) == 1; }));
  CHECK(reports(*open.host) == 1);
  replicas.pop_front();
  CHECK(eventually([&] { return reports(gateway) + reports(*open.host) == 0; }));
  settle();
  CHECK(call(0).status == 200);
}

TEST_CASE_FIXTURE(rollout, "the first call does not need the schema of a version that is draining") {
  auto& old_node = *replicas.emplace_back("old", release{}, gateway).host;
  replicas.emplace_back("new", release{.field_count = 2}, gateway);
  settle();
  REQUIRE(eventually([&] {
    node_access(old_node).managed().gossip().set_mode(member_mode::draining);
    return std::ranges::count(gateway.members(), member_mode::draining, &member_info::mode) == 1;
  }));
  CHECK(call(1).status == 200);
}

TEST_CASE("a replica that has not joined rejects the calls of others, whose rules it cannot know") {
  auto options = lab::options_of("alone");
  options.join = {"127.0.0.1:1"};
  node alone(options);
  lab::host_bench(alone, std::make_shared<lab::bench_state>());
  alone.mark_ready();
  const auto caller = connect(lab::address_of(alone), lab::options_of(""));
  CHECK(eventually([&] {
    const auto reply = caller.client<lab::Bench>().echo("hi").result().wait();
    REQUIRE_FALSE(reply);
    return contains(reply.error().explain(), "has not joined");
  }));
}

TEST_CASE("a gateway in the observer role is not ready until its seed has joined") {
  node seed(lab::options_of("seed", {"127.0.0.1:1"}));
  auto options = rollout::gateway_options();
  options.role = node_role::observer;
  options.join = {lab::address_of(seed)};
  const node observer(options);
  const auto readiness = [&] { return raw_http::get(*observer.gateway_address(), "/ready").status; };
  REQUIRE(eventually([&] { return observer.joined(); }));
  CHECK(readiness() == 503);
  node_access(seed).managed().gossip().join({lab::address_of(seed)});
  CHECK(eventually([&] { return readiness() == 200; }));
}

}  // namespace rollout_test
