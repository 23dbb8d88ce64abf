// Checks the code and the claims in framework/docs/guides/broadcast.md.
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "broadcast.troupe.hpp"

namespace guides::broadcast {

using namespace std::chrono_literals;
using troupe::testing::simulation;
using calls_by_node = std::map<std::string, int>;

class cache_service final : public CacheService {
 public:
  cache_service(std::string node, calls_by_node* calls) : node_(std::move(node)), calls_(calls) {}

  troupe::task<InvalidateResults> invalidate(troupe::context& ctx, std::string key) override {
    if (key == "slow") co_await troupe::sleep(500ms);
    if (!ctx.cancelled()) ++(*calls_)[node_];
    co_return {.removed = 1, .tenant = std::string(ctx.metadata("tenant"))};
  }

 private:
  std::string node_;
  calls_by_node* calls_;
};

class editor_service final : public EditorService {
 public:
  explicit editor_service(troupe::client<Cache> cache) : cache_(std::move(cache)) {}

  troupe::task<std::uint32_t> edit(troupe::context& ctx, std::string key) override {
    const auto replies = co_await cache_.invalidate(ctx, key).broadcast();
    std::uint32_t removed = 0;
    for (const auto& reply : replies) removed += reply.removed;
    co_return removed;
  }

 private:
  troupe::client<Cache> cache_;
};

class counter_actor final : public CounterService {};

TEST_CASE("broadcast: every replica gets the call once, with its metadata") {
  CHECK(troupe::testing::simulate(3, [](simulation& sim) {
    auto& calls = sim.make_fixture<calls_by_node>();
    const auto cache = sim.host<cache_service>(3, troupe::testing::node_name, &calls);
    const auto editor = sim.host<editor_service>(1, troupe::testing::client_of<Cache>);
    const auto edited = editor.edit("tea").wait();
    sim.check(edited == 3, "the handler sees all responses");
    sim.check(calls == calls_by_node{{"cache-1", 1}, {"cache-2", 1}, {"cache-3", 1}}, "one call each");

    const auto outcome = cache.invalidate("tea").metadata("tenant", "acme").broadcast().result().wait();
    std::set<troupe::node_id> replicas;
    for (const auto& reply : outcome.responses())
      if (reply->tenant == "acme") replicas.insert(reply.replica());
    sim.check(replicas.size() == 3, "three different replicas saw the metadata");
  }));
}

TEST_CASE("broadcast: a replica that does not respond fails only its own call") {
  CHECK(troupe::testing::simulate(3, [](simulation& sim) {
    auto& calls = sim.make_fixture<calls_by_node>();
    const auto cache = sim.host<cache_service>(3, troupe::testing::node_name, &calls);
    const auto frozen = sim[1].self().node;
    sim.freeze(1);

    const auto outcome = cache.invalidate("tea").timeout(200ms).broadcast().result().wait();
    std::set<troupe::node_id> missed;
    for (const auto& reply : outcome.responses())
      if (!reply) missed.insert(reply.replica());

    sim.check(!outcome && missed == std::set{frozen}, "only the frozen replica failed");
    sim.check(outcome.error().message.starts_with("1 of 3 replicas failed, among them cache-2: "),
              "the error names the replica");
    sim.check(outcome.error().may_have_executed, "the other replicas executed the call");
    sim.check(calls == calls_by_node{{"cache-1", 1}, {"cache-3", 1}}, "the call does not fail over");

    sim.check(sim.eventually([&] { return sim.has_converged(); }, 60s), "the cluster notices");
    sim.check(cache.invalidate("tea").broadcast().result().wait(), "a dead replica is no longer called");
  }));
}

TEST_CASE("broadcast: it fails without a replica and for virtual actors, and can be cancelled") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto counter = sim.host<counter_actor>(2);
    const auto nobody = sim.client<Cache>().invalidate("tea").broadcast().result().wait();
    sim.check(nobody.error().code == troupe::code::unavailable && nobody.responses().empty(), "no replica");
    sim.check(
        counter.increment("a").broadcast().result().wait().error().code == troupe::code::failed_precondition,
        "a virtual actor has one owner");

    auto& calls = sim.make_fixture<calls_by_node>();
    auto& status = sim.make_fixture<troupe::code>(troupe::code::ok);
    const auto cache = sim.host<cache_service>(3, troupe::testing::node_name, &calls);
    std::optional<troupe::pending_call> pending = cache.invalidate("slow").broadcast().start(
        [&status](auto outcome) { status = outcome.error().code; });
    sim.wait(100ms);
    pending.reset();
    sim.wait(1s);
    sim.check(status == troupe::code::cancelled && calls.empty(), "all replicas are cancelled");
  }));
}

}  // namespace guides::broadcast
