// Tests the code and the claims in framework/docs/guides/traffic-policy.md, with whole nodes in virtual time.
#include <cstdint>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "support/contains.hpp"
#include "support/scratch_directory.hpp"
#include "traffic_policy.troupe.hpp"

namespace guides::traffic_policy {

using namespace std::chrono_literals;
using troupe::testing::simulation;

class stock_service final : public StockService {
 public:
  explicit stock_service(std::string name) : name_(std::move(name)) {}

  troupe::task<std::string> count(troupe::context& ctx, std::uint32_t delay_millis) override {
    co_await ctx.sleep(delay_millis * 1ms);
    co_return name_;
  }
  troupe::task<void> take(troupe::context&) override { co_return; }

 private:
  std::string name_;
};

const std::string header = "[service.\"shop.Stock\"]\n";

void check_seeds(std::uint64_t seeds, const simulation::test& test) {
  const auto result = troupe::testing::simulate(seeds, test);
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

troupe::client<Stock> host_stock(simulation& sim, std::size_t replicas) {
  return sim.host<stock_service>(replicas, troupe::testing::node_name);
}

/// Returns the load-balancing policy and the policy version that `node` uses, as in "round_robin 2".
std::string policy_on(troupe::node& node) {
  const auto explanation = node.explain("shop.Stock");
  return explanation ? explanation->policy + " " + std::to_string(explanation->policy_version) : "";
}

bool all_nodes_use(simulation& sim, const std::string& policy) {
  for (std::size_t i = 0; i < sim.size(); ++i)
    if (policy_on(sim[i]) != policy) return false;
  return true;
}

int count_successes(const troupe::client<Stock>& stock, int calls) {
  int successes = 0;
  for (int i = 0; i < calls; ++i) successes += static_cast<bool>(stock.count(0).result().wait());
  return successes;
}

std::set<std::string> replicas_in_use(const troupe::client<Stock>& stock) {
  std::set<std::string> names;
  for (int i = 0; i < 60; ++i) names.insert(stock.count(0).wait());
  return names;
}

/// Returns the texts of the revisions that the first node has, newest first.
std::vector<std::string> history_of(simulation& sim, const char* service = "shop.Stock") {
  const auto reply =
      sim.client<troupe::admin::Admin>().trafficPolicies(service).to_node(sim[0].self().node).wait();
  std::vector<std::string> texts;
  for (const auto revision : reply->getRevisions()) texts.emplace_back(revision.getText().cStr());
  return texts;
}

struct policy_change {
  std::string service;
  std::uint64_t base_version = 0;
  std::string text;
};

troupe::code apply_as_operator(simulation& sim, const std::vector<policy_change>& changes) {
  const auto fill = [&](auto params) {
    auto list = params.initChanges(static_cast<capnp::uint>(changes.size()));
    for (capnp::uint i = 0; i < list.size(); ++i) {
      list[i].setService(changes[i].service);
      list[i].setBaseVersion(changes[i].base_version);
      list[i].setText(changes[i].text);
    }
  };
  const auto reply = sim.client<troupe::admin::Admin>()
                         .applyTrafficPolicies(fill)
                         .to_node(sim[0].self().node)
                         .result()
                         .wait();
  sim.wait(5s);
  return reply ? troupe::code::ok : reply.error().code;
}

TEST_CASE("traffic policy: nodes that restart or join later use the policy") {
  check_seeds(3, [](simulation& sim) {
    host_stock(sim, 2);
    sim.apply_traffic_policy(header + "policy = \"least_request\"");
    sim.restart(0);
    sim.kill(1);
    sim.restart(1);
    host_stock(sim, 1);
    CHECK(all_nodes_use(sim, "least_request 1"));
    CHECK(contains(sim.log("stock-3"), "the traffic policy of shop.Stock is now version 1 by stock-1"));
  });
}

TEST_CASE("traffic policy: a timeout overrides the IDL on members and clients, but not a call's own") {
  check_seeds(2, [](simulation& sim) {
    const auto stock = host_stock(sim, 2);
    CHECK_NOTHROW(stock.count(200).wait());
    sim.apply_traffic_policy(R"(
      [service."shop.Stock"]
      method.count.timeout = "100ms"
    )");
    for (const auto& caller : {stock, sim[0].client<Stock>()}) {
      const auto reply = caller.count(200).result().wait();
      CHECK((!reply && reply.error().code == troupe::code::deadline_exceeded));
      CHECK_NOTHROW(caller.count(200).timeout(1s).wait());
    }
    sim.apply_traffic_policy(header);
    CHECK_NOTHROW(stock.count(200).wait());
  });
}

TEST_CASE("traffic policy: a replica that is out of rotation gets no calls until a rollback") {
  check_seeds(2, [](simulation& sim) {
    const auto stock = host_stock(sim, 3);
    sim.apply_traffic_policy(header + "policy = \"round_robin\"");
    sim.apply_traffic_policy(header + "policy = \"round_robin\"\nreplicas.stock-2 = 0");
    CHECK(replicas_in_use(stock) == std::set<std::string>{"stock-1", "stock-3"});
    CHECK_NOTHROW(stock.count(0).to_node(sim[1].self().node).wait());

    CHECK(apply_as_operator(sim, {{"shop.Stock", 2, history_of(sim).at(1)}}) == troupe::code::ok);
    CHECK(all_nodes_use(sim, "round_robin 3"));
    CHECK(replicas_in_use(stock).size() == 3);
  });
}

TEST_CASE("traffic policy: a rate limit replaces that of the options, and keeps its buckets if unchanged") {
  check_seeds(2, [](simulation& sim) {
    const std::string limit = header + "rate_limit = 0.001\nrate_limit_burst = 5\n";
    sim.add("stock", 1, [](troupe::node&) {});
    sim.apply_traffic_policy(limit);
    sim[0].host<stock_service>({.rate_limit = 0.001, .rate_limit_burst = 10}, "stock-1");
    sim.wait(5s);
    const auto stock = sim.client<Stock>();
    CHECK(count_successes(stock, 20) == 5);
    sim.apply_traffic_policy(limit + "timeout = \"2s\"");
    CHECK(count_successes(stock, 20) == 0);
    sim.apply_traffic_policy(header + "rate_limit = 0");
    CHECK(count_successes(stock, 20) == 20);
    sim.apply_traffic_policy(header);
    CHECK(count_successes(stock, 20) == 10);
  });
}

TEST_CASE("traffic policy: nothing changes if one of several policies is invalid or out of date") {
  check_seeds(1, [](simulation& sim) {
    using troupe::code;
    host_stock(sim, 2);
    const policy_change valid{"shop.Stock", 0, header + "policy = \"by_load\""};
    const std::string other_header = "[service.\"shop.Other\"]\n";
    CHECK(apply_as_operator(sim, {valid, {"shop.Other", 0, other_header + "max_attempts = 0"}}) ==
          code::invalid_argument);
    CHECK(apply_as_operator(sim, {valid, {"shop.Other", 1, other_header}}) == code::aborted);
    CHECK(apply_as_operator(sim, {valid, {"troupe.Admin", 0, ""}}) == code::invalid_argument);
    CHECK(apply_as_operator(sim, {}) == code::invalid_argument);
    CHECK_THROWS_AS(sim.apply_traffic_policy(header + "polcy = 1"), std::invalid_argument);
    CHECK(history_of(sim, "").empty());

    CHECK(apply_as_operator(sim, {valid}) == code::ok);
    CHECK(apply_as_operator(sim, {valid}) == code::aborted);
    CHECK(all_nodes_use(sim, "by_load 1"));
  });
}

TEST_CASE("traffic policy: after conflicting changes in a partition, all nodes and clients use the same one" *
          doctest::test_suite("slow")) {
  check_seeds(20, [](simulation& sim) {
    const auto stock = host_stock(sim, 4);
    sim.partition({0, 1}, {2, 3});
    sim.wait(sim.random.below(20'000) * 1ms);
    const std::size_t changes = 1 + sim.random.below(2);
    for (std::size_t i = 0; i < changes; ++i)
      sim.apply_traffic_policy(header + "policy = \"by_load\"\ntimeout = \"100ms\"", 0);
    sim.wait(1ms + sim.random.below(5'000) * 1ms);
    sim.apply_traffic_policy(header + "policy = \"round_robin\"\ntimeout = \"3s\"", 3);
    sim.wait(sim.random.below(20'000) * 1ms);
    sim.heal();
    sim.check(sim.eventually([&] { return sim.has_converged(); }, 5min), "the partition heals");
    host_stock(sim, 1);

    const auto winner = "round_robin 1";  // the later change, even if its version is lower
    sim.check(sim.eventually([&] { return all_nodes_use(sim, winner); }, 1min), "the nodes agree");
    sim.check(sim.eventually([&] { return static_cast<bool>(stock.count(2'000).result().wait()); }, 1min),
              "the client agrees");
    sim.check(sim.eventually([&] { return history_of(sim).size() == changes + 1; }, 1min),
              "the history keeps the change that has lost");
  });
}

TEST_CASE("traffic policy: an edited file reaches the callers, unless it is invalid or overridden") {
  const scratch_directory directory;
  check_seeds(2, [&](simulation& sim) {
    const auto stock = sim.client<Stock>();  // The client has no file.
    sim.options.traffic_policy = directory.write("policy.toml", header + "timeout = \"100ms\"").string();
    host_stock(sim, 2);
    const auto allows_slow_call_with = [&](const std::string& text) {
      directory.write("policy.toml", text);
      sim.wait(5s);
      return static_cast<bool>(stock.count(300).result().wait());
    };
    CHECK_FALSE(stock.count(300).result().wait());
    CHECK(allows_slow_call_with(header + "timeout = \"2s\""));
    CHECK_FALSE(allows_slow_call_with(header + "timeout = \"50ms\""));
    CHECK(contains(sim.log("stock-1"), "audit: the traffic policy of shop.Stock is now from a file"));
    CHECK_FALSE(contains(sim.log("stock-*"), "differ"));
    CHECK_FALSE(allows_slow_call_with(header + "timout = 1"));
    CHECK(contains(sim.log("stock-1"), "the new one is invalid"));
    CHECK(allows_slow_call_with(""));

    sim.apply_traffic_policy(header + "policy = \"round_robin\"");
    CHECK(allows_slow_call_with(header + "timeout = \"50ms\""));
    CHECK(contains(sim.log("stock-1"), "overrides " + sim.options.traffic_policy));
    sim.apply_traffic_policy(header);
    CHECK_FALSE(stock.count(300).result().wait());
  });
}

TEST_CASE("traffic policy: the file of a node that does not host a service affects only that node") {
  const scratch_directory directory;
  check_seeds(2, [&](simulation& sim) {
    const auto stock = host_stock(sim, 2);
    sim.options.traffic_policy = directory.write("policy.toml", header + "rate_limit = 0.001").string();
    sim.add("other", 1, [](troupe::node&) {});
    sim.wait(5s);
    CHECK(count_successes(stock, 20) == 20);
    CHECK(contains(sim.log("other-1"), "applies only to this node"));
  });
}

TEST_CASE("traffic policy: a replica reports a key that has no effect, in a file or an applied policy") {
  const std::map<std::string, std::string> reports{
      {"method.count.hedge = true\nweights.load = 1", ""},
      {"method.cuont.max_attempts = 1", "no such method; did you mean 'count'?"},
      {"method.take.hedge = true", "'method.take.hedge' has no effect, because the method is not idempotent"},
      {"method.take.retry_on = [\"ABORTED\"]", "'method.take.retry_on' has no effect"},
      {"hedge_on_stall = false\nmethod.count.hedge = true", "hedge_on_stall is false"},
      {"policy = \"round_robin\"\nweights.load = 1", "'weights' has no effect"}};
  const scratch_directory directory;
  for (const auto& entry : reports)
    for (const bool is_in_file : {true, false})
      check_seeds(1, [&](simulation& sim) {
        const auto& [settings, report] = entry;
        if (is_in_file)
          sim.options.traffic_policy = directory.write("policy.toml", header + settings).string();
        host_stock(sim, 1);
        if (!is_in_file) sim.apply_traffic_policy(header + settings);
        sim.wait(5s);
        CHECK(contains(sim.log("stock-1"), report));
        CHECK(contains(sim.log("stock-1"), "has no effect") == !report.empty());
      });
}

TEST_CASE("traffic policy: a node reports a table in its file for as long as the service has no replica") {
  const scratch_directory directory;
  check_seeds(1, [&](simulation& sim) {
    sim.options.traffic_policy = directory.write("policy.toml", header + "max_attempts = 1").string();
    sim.add("other", 1, [](troupe::node&) {});
    sim.wait(5s);
    CHECK(contains(sim.log("other-1"), "this node sees no replica of it"));
    host_stock(sim, 1);
    sim.wait(5s);
    CHECK(contains(sim.log("other-1"), "the traffic policies of shop.Stock agree again"));
    CHECK_FALSE(contains(sim.log("stock-1"), "differ"));
  });
}

TEST_CASE("traffic policy: explaining a service does not advance a policy that the node has set") {
  check_seeds(1, [](simulation& sim) {
    host_stock(sim, 3);
    CHECK(sim[0].set_policy("shop.Stock",
                            [] { return make_policy(troupe::balancing::policy_kind::round_robin); }));
    const auto stock = sim[0].client<Stock>();
    CHECK(replicas_in_use(stock).size() == 3);
    const auto explanation = sim[0].explain("shop.Stock").value();
    const auto next = stock.count(0).wait();
    for (const auto& replica : explanation.candidates)
      CHECK(replica.pick_probability == (replica.name == next ? 1 : 0));
  });
}

TEST_CASE("traffic policy: a node does not start with an invalid file") {
  const scratch_directory directory;
  const auto path = directory.write("policy.toml", header + "max_attempts = 0\n").string();
  std::string message;
  try {
    const troupe::node node({.traffic_policy = path});
  } catch (const troupe::start_error& failure) {
    message = failure.what();
  }
  CHECK(contains(message, path + ", line 2,"));
}

}  // namespace guides::traffic_policy
