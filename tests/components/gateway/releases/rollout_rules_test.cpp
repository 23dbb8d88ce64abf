// The rules for versions that run side by side, in the cases that an ordinary rollout does not reach.
#include "components/gateway/releases/shop.hpp"

namespace shop::rollout_rules {

const release retyped{.edit = schema_edit::retyped}, guarded{.rules = {"shop.Till.charge: user:ann"}};

void check_with_shop(const std::function<void(simulation&, deployment&)>& test) {
  CHECK(testing::simulate(2, [&](simulation& sim) { test(sim, sim.make_fixture<deployment>(sim)); }));
}

bool becomes_ready(deployment& shop, std::size_t index, duration timeout = 5s) {
  return shop.sim.eventually([&] { return shop.readiness_of(index).state == ready_state::ready; }, timeout);
}

result<void> charge_at(simulation& sim, std::size_t index) {
  const auto reply = sim.client<till::Service>().charge(100).to_node(sim[index].self().node).result().wait();
  return reply ? result<void>() : error{reply.error().code, reply.error().message};
}

TEST_CASE(
    "a refused replica names the field, executes nothing, and serves once the old version has stopped") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto old_node = shop.start("old", {}), new_node = shop.start("new", retyped);
    const auto status = shop.readiness_of(new_node);
    sim.check(status.state == ready_state::refused, "the new replica is refused");
    sim.check(contains(status.reason, "old-1: charge(cents): changed from Int64 to Float64"), status.reason);
    sim.check(!charge_at(sim, new_node), "a call that is addressed to it fails");
    sim.check(shop.charge_json(20).right == 20, "the old version serves");
    sim.drain(old_node);
    sim.check(becomes_ready(shop, new_node, 10s), "a deliberate break is possible");
    sim.check(shop.charge_json(20).right == 20, "the gateway converts for the new version");
    sim.check(shop.reports_of(0).empty() && shop.reports_of(new_node).empty(),
              "nothing is reported afterwards");
  });
}

TEST_CASE("a call that was converted for a version that then stops does not reach a conflicting successor") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto old_node = shop.start("old", {});
    shop.start("new", retyped);
    auto& results = sim.make_fixture<tally>();
    shop.run_on_gateway([&](context& ctx) -> task<> {
      for (;; co_await ctx.sleep(50ms))
        ctx.spawn([&](context&) -> task<> { results.add(co_await shop.gateway->charge(false)); });
    });
    sim.wait(1s);
    sim.kill(old_node);
    sim.wait(20s);
    sim.check(results.wrong == 0 && results.failed > 0, "calls fail instead");
    sim.check(shop.charge_json(5).right == 5, "later calls succeed");
  });
}

TEST_CASE("a stream resumes on a compatible version, and not on a conflicting one") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto first = shop.start("first", {});
    sim.check(shop.charge_json(1).right == 1, "the schema is known");
    auto& results = sim.make_fixture<tally>();
    shop.run_on_gateway([&](context&) -> task<> {
      const auto schema = shop.gateway->resolver->current()->value();
      const auto& method = *schema->find("prices");
      capnp::MallocMessageBuilder message;
      try {
        auto prices = co_await shop.gateway->client.start_stream(
            method, message.initRoot<capnp::DynamicStruct>(method.params).asReader());
        while (const auto price = co_await prices.next()) {
          const auto cents =
              price->getAs<capnp::DynamicStruct>(method.result_item_type->asStruct()).get("cents");
          results.add(cents.as<std::int64_t>() == 100 ? outcome::right : outcome::wrong);
        }
      } catch (const call_failed&) {
        results.add(outcome::failed);
      }
    });
    const auto second = shop.start("second", {.edit = schema_edit::extended});
    sim.drain(first);
    shop.start("third", retyped);
    const auto before = results.right;
    sim.wait(2s);
    sim.check(results.right > before && results.failed == 0, "the stream continues on the second version");
    sim.drain(second);
    sim.check(sim.eventually([&] { return results.failed == 1; }, 2min), "the stream fails");
    sim.check(results.wrong == 0, "no item is misread");
  });
}

TEST_CASE("an old version that hangs does not block its fix") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto frozen = shop.start("old", {});
    sim.freeze(frozen);
    sim.check(becomes_ready(shop, shop.start("new", retyped), 15s), "the fix serves");
  });
}

TEST_CASE("a replica that finishes warming up is refused if a conflicting version has started meanwhile") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto slow = shop.start("slow", {.edit = schema_edit::retyped, .is_warming_up = true});
    sim.check(becomes_ready(shop, shop.start("other", {})), "an unready replica blocks no other");
    sim.check(sim.eventually([&] { return shop.readiness_of(slow).state == ready_state::refused; }),
              "the unready replica is refused");
  });
}

TEST_CASE("conflicting versions that meet after a partition keep running, and the gateway uses the older") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto old_node = shop.start("old", {}), new_node = shop.start("new", retyped);
    sim.partition({new_node}, {0, old_node});
    sim.check(becomes_ready(shop, new_node, 5min), "the new version serves its side");
    sim.heal();
    sim.check(sim.eventually([&] { return contains(shop.reports_of(0), "charge(cents)"); }, 5min),
              "the gateway reports the conflict");
    sim.check(shop.charge_json(100).right == 100, "the gateway's calls reach only the old version");
    for (const auto index : {old_node, new_node}) {
      sim.check(sim.eventually([&] { return contains(shop.reports_of(index), "charge(cents)"); }, 1min),
                "both replicas report the conflict");
      sim.check(becomes_ready(shop, index), "neither replica is stopped");
    }
    sim.check(becomes_ready(shop, shop.start("old", {})), "the older version can add replicas");
    sim.check(shop.readiness_of(shop.start("new", retyped)).state == ready_state::refused,
              "the newer cannot");
  });
}

TEST_CASE("a newcomer cannot widen access while an older version serves, even if its clock is behind") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto first = shop.start("old", guarded), newcomer = shop.start("new", {});
    sim.skew_clock(newcomer, -50s);
    sim.restart(newcomer);
    const auto second = shop.start("old", guarded);
    sim.drain(first);
    sim.wait(2s);
    sim.check(!charge_at(sim, newcomer), "a version stays older although its first replica is gone");
    sim.apply_traffic_policy("[service.\"shop.Till\"]\nreplicas." + sim.name(second) + " = 0");
    sim.check(sim.eventually([&] { return charge_at(sim, newcomer); }), "a replica at weight 0 has no say");
    sim.check(!charge_at(sim, second), "it still enforces its own rules");
  });
}

TEST_CASE("a canary's rules and policy file do not bind stable replicas that start after it") {
  check_with_shop([](simulation& sim, deployment& shop) {
    auto canary = guarded;
    canary.label = "v2";
    canary.policy_file = "[service.\"shop.Till\"]\ntimeout = \"1ms\"";
    shop.start("canary", canary);
    shop.start("stable", {.policy_file = "[service.\"shop.Till\"]\ncanary.v2 = 5"});
    sim.check(shop.charge_json(200).failed_share() < 0.15, "only the canary's calls fail");
  });
}

TEST_CASE("a blue-green switch to a refused version leaves the old one serving") {
  check_with_shop([](simulation& sim, deployment& shop) {
    shop.start("blue", {});
    sim.apply_traffic_policy("[service.\"shop.Till\"]\ncanary.green = 100");
    const auto green = shop.start("green", {.edit = schema_edit::retyped, .label = "green"});
    sim.check(shop.readiness_of(green).state == ready_state::refused, "the new version is refused");
    sim.check(shop.charge_json(20).right == 20, "the calls succeed");
  });
}

TEST_CASE("a newer version that hides a method gets no external calls to it, and hides it from no other") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto old_node = shop.start("old", {});
    shop.start("new", {.edit = schema_edit::hidden, .behavior = behavior::fails});
    sim.check(shop.charge_json(50).right == 50, "the old version takes all calls");
    sim.drain(old_node);
    sim.wait(1s);
    sim.check(shop.charge_json(1).failed == 1, "the method is hidden afterwards");
  });
}

TEST_CASE("a lenient replica that takes no calls does not let a newcomer of its version widen access") {
  check_with_shop([](simulation& sim, deployment& shop) {
    shop.start("idle", {});
    shop.start("strict", guarded);
    sim.apply_traffic_policy("[service.\"shop.Till\"]\nreplicas.idle-1 = 0");
    sim.wait(2s);
    const auto newcomer = shop.start("new", {});
    sim.wait(2s);
    sim.check(!charge_at(sim, newcomer), "the newcomer enforces the serving version's rules");
  });
}

TEST_CASE("a newcomer's policy file cannot declare the stable version a canary") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto stable = shop.start("stable", {.label = "v1"});
    auto newcomer = guarded;
    newcomer.label = "v2";
    newcomer.policy_file = "[service.\"shop.Till\"]\ncanary.v1 = 5\ntimeout = \"1ms\"";
    shop.start("new", newcomer);
    sim.wait(2s);
    sim.check(charge_at(sim, stable), "neither its timeout nor its rule applies to the stable replica");
  });
}

TEST_CASE("a refused replica does not take over while the only old replica restarts") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto old_node = shop.start("old", {}), new_node = shop.start("new", retyped);
    sim.restart(old_node);
    sim.wait(20s);
    sim.check(shop.readiness_of(new_node).state == ready_state::refused, "the new replica stays refused");
    sim.check(charge_at(sim, old_node), "the old replica serves again");
  });
}

TEST_CASE("a percentage that is left over from a rollout does not admit a conflicting release") {
  check_with_shop([](simulation& sim, deployment& shop) {
    const auto old_node = shop.start("old", {.label = "v2"});
    sim.apply_traffic_policy("[service.\"shop.Till\"]\ncanary.v2 = 25");
    const auto new_node = shop.start("new", {.edit = schema_edit::retyped, .label = "v3"});
    sim.wait(2s);
    sim.check(shop.readiness_of(new_node).state == ready_state::refused, "the new replica is refused");
    sim.check(charge_at(sim, old_node), "the old replica serves");
  });
}

TEST_CASE("a canary at 0% that started first yields to a conflicting stable version") {
  check_with_shop([](simulation& sim, deployment& shop) {
    sim.apply_traffic_policy("[service.\"shop.Till\"]\ncanary.v2 = 0");
    const auto canary = shop.start("canary", {.edit = schema_edit::retyped, .label = "v2"});
    sim.check(becomes_ready(shop, shop.start("stable", {})), "the stable version serves");
    sim.wait(2s);
    sim.check(shop.readiness_of(canary).state == ready_state::refused, "the canary is refused");
    sim.check(shop.charge_json(20).right == 20, "the gateway converts for the stable version");
  });
}

TEST_CASE("taking the old version out of rotation ends a refusal") {
  check_with_shop([](simulation& sim, deployment& shop) {
    shop.start("old", {});
    const auto new_node = shop.start("new", retyped);
    sim.apply_traffic_policy("[service.\"shop.Till\"]\nreplicas.old-1 = 0");
    sim.check(becomes_ready(shop, new_node), "the new version serves");
    sim.wait(2s);
    sim.check(shop.charge_json(20).right == 20, "the gateway converts for it");
  });
}

}  // namespace shop::rollout_rules
