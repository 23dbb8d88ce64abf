// Tests the code and the traffic shares in framework/docs/guides/canary-releases.md.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/simulate.hpp>
#include <troupe/troupe.hpp>

#include "canary_releases.troupe.hpp"

namespace guides::canary_releases {

using namespace std::chrono_literals;

class search_service final : public SearchService {
 public:
  explicit search_service(std::uint32_t version) : version_(version) {}

  troupe::task<> find(troupe::context&, FindParams::Reader, FindResults::Builder results) override {
    results.setVersion(version_);
    co_return;
  }

 private:
  std::uint32_t version_;
};

int count_canary_calls(const troupe::client<Search>& search, int calls) {
  int canary_calls = 0;
  for (int i = 0; i < calls; ++i) {
    const auto reply = search.find("tea").wait();
    canary_calls += reply.value().getVersion() == 2;
  }
  return canary_calls;
}

troupe::client<Search> search_for(const troupe::node& node, const std::string& user) {
  const bool is_canary_user = troupe::affinity_of(capnp::Text::Reader(user.c_str())) % 100 < 5;
  return node.client<Search>(is_canary_user ? "shop.Search.canary" : "shop.Search");
}

TEST_CASE("canary releases: a weight of 16 beside three replicas gets 5% of the calls") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    const auto search = sim.host<search_service>(3, 1u);
    const auto canary =
        sim.add("canary", 1, [](troupe::node& node) { node.host<search_service>({.weight = 16}, 2u); });
    count_canary_calls(search, 10);  // Connects to the replicas.
    sim.wait(1s);

    const int canary_calls = count_canary_calls(search, 400);
    CHECK(canary_calls >= 19);
    CHECK(canary_calls <= 21);

    sim.drain(canary.front());
    CHECK(count_canary_calls(search, 40) == 0);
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
