// Tests the code and the traffic shares in framework/docs/guides/canary-releases.md.
#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "canary_releases.troupe.hpp"

namespace guides::canary_releases {

using namespace std::chrono_literals;

class search_service final : public SearchService {
 public:
  explicit search_service(std::uint32_t version) : version_(version) {}

  troupe::task<std::uint32_t> find(troupe::context&, std::string) override { co_return version_; }

  troupe::task<> watch(troupe::context& ctx, std::uint64_t after, troupe::sink<Update> updates) override {
    for (Update update{.number = after + 1, .version = version_};; ++update.number) {
      co_await updates.send(update);
      co_await ctx.sleep(40s);
    }
  }

 private:
  std::uint32_t version_;
};

int count_canary_calls(const troupe::client<Search>& search, int calls) {
  int canary_calls = 0;
  for (int i = 0; i < calls; ++i) canary_calls += search.find("tea").wait() == 2;
  return canary_calls;
}

troupe::client<Search> search_for(const troupe::node& node, const std::string& user) {
  const bool is_canary_user = troupe::affinity_of(user) % 100 < 5;
  return node.client<Search>(is_canary_user ? "shop.Search.canary" : "shop.Search");
}

void set_canary(troupe::testing::simulation& sim, const std::string& version, const std::string& percent) {
  sim.apply_traffic_policy("[service.\"shop.Search\"]\ncanary.\"" + version + "\" = " + percent);
}

/// Starts three stable replicas and two canaries at 5%, and returns the canaries.
troupe::testing::cluster::nodes start_replicas(troupe::testing::simulation& sim) {
  sim.host<search_service>(3, 1u);
  set_canary(sim, "v2", "5");
  sim.options.version_label = "v2";
  return sim.add("canary", 2, [](troupe::node& node) { node.host<search_service>({}, 2u); });
}

TEST_CASE("canary releases: a 5% canary gets 4 to 6% of 10,000 calls, and none once its replicas are gone" *
          doctest::test_suite("slow")) {
  const auto result = troupe::testing::replay("1:", [](troupe::testing::simulation& sim) {
    const auto canaries = start_replicas(sim);
    const auto search = sim.client<Search>();
    const int canary_calls = count_canary_calls(search, 10'000);
    CHECK(canary_calls >= 400);
    CHECK(canary_calls <= 600);

    sim.drain(canaries[0]);
    sim.kill(canaries[1]);
    CHECK(count_canary_calls(search, 200) == 0);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

TEST_CASE("canary releases: a rollback reaches new callers and survives a restart of the canaries") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    const auto canaries = start_replicas(sim);
    const auto search = sim.client<Search>();
    CHECK_THROWS_AS(set_canary(sim, "v2", "101"), std::invalid_argument);
    CHECK_THROWS_AS(set_canary(sim, "v2", "nan"), std::invalid_argument);
    CHECK_THROWS_AS(set_canary(sim, "v 2", "5"), std::invalid_argument);
    set_canary(sim, "v2", "100");
    CHECK(count_canary_calls(search, 50) == 50);

    set_canary(sim, "v2", "0");
    for (const auto canary : canaries) sim.restart(canary);
    const auto late_caller = sim.add("front", 1, [](troupe::node&) {}).front();
    CHECK(count_canary_calls(search, 150) == 0);
    CHECK(count_canary_calls(sim[late_caller].client<Search>(), 150) == 0);

    set_canary(sim, "v2", "5");
    CHECK(count_canary_calls(search, 200) > 0);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

TEST_CASE("canary releases: open streams move to a new replica of their version, but not to a canary") {
  const auto result = troupe::testing::replay("1:", [](troupe::testing::simulation& sim) {
    sim.host<search_service>(1, 1u);
    const auto search = sim.client<Search>();
    std::vector<decltype(search.watch(0).wait())> streams;
    for (int i = 0; i < 40; ++i) streams.push_back(search.watch(0).wait());
    sim.add("stable", 1, [](troupe::node& node) { node.host<search_service>({}, 3u); });
    set_canary(sim, "v2", "0");
    sim.options.version_label = "v2";
    sim.add("canary", 1, [](troupe::node& node) { node.host<search_service>({}, 2u); });
    sim.wait(31s);

    // A stream that has moved gets its second item immediately, and any other one after 40 s.
    int moved_streams = 0;
    for (auto& stream : streams) {
      (void)stream.next().wait();
      const auto update = stream.next().wait();
      CHECK(update->version != 2);
      moved_streams += update->version == 3;
    }
    CHECK(moved_streams > 0);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

TEST_CASE("canary releases: a separate service name keeps 5% of the users on the canary") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    sim.host<search_service>(1, 1u);
    sim.add("canary", 1,
            [](troupe::node& node) { node.host<search_service>({.name = "shop.Search.canary"}, 2u); });

    int canary_users = 0;
    for (int i = 0; i < 1000; ++i) {
      const int canary_calls = count_canary_calls(search_for(sim[0], "user" + std::to_string(i)), 2);
      CHECK(canary_calls != 1);  // Both calls of a user reach the same version.
      canary_users += canary_calls == 2;
    }
    CHECK(canary_users >= 30);
    CHECK(canary_users <= 70);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

}  // namespace guides::canary_releases
