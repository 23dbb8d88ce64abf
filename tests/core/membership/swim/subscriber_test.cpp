// Tests how a `subscriber` chooses the member whose list it copies.
#include "membership/swim/subscriber.hpp"

#include <set>
#include <vector>

#include <doctest/doctest.h>

#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

struct subscriber_fixture {
  subscriber client{100, 42};
  time_point now = start + 1h;
  std::vector<member> changed;

  void set_seeds(std::uint64_t first, std::uint64_t last) {
    std::vector<endpoint> addresses;
    for (auto node = first; node <= last; ++node) addresses.push_back(address_of(node));
    client.set_seeds(addresses, now);
  }
  void receive(std::uint64_t sender, sync_kind kind, std::uint32_t live_count, std::vector<update> updates) {
    client.receive(address_of(sender),
                   {.kind = kind, .member_count = live_count, .updates = std::move(updates)}, now, changed);
  }
  /// Subscribes to node 1 of a cluster of three.
  void subscribe() {
    set_seeds(1, 1);
    receive(1, sync_kind::list, 3, {make_update(1), make_update(2), make_update(3)});
    now += 1min;
  }
  void run(duration run_time) {
    for (const auto end = now + run_time; now < end;) {
      now = std::clamp(client.next_deadline(), now, end);
      client.tick(now, changed);
    }
  }
  bool is_connected_to(const std::vector<std::uint64_t>& nodes) const {
    std::set<endpoint> expected;
    for (const auto node : nodes) expected.insert(address_of(node));
    return client.addresses() == expected;
  }
  state state_of(std::uint64_t node) const { return client.view().members().at({node}).state; }
};

}  // namespace

TEST_CASE("a subscriber with a source keeps one connection and has no timer") {
  subscriber_fixture env;
  env.set_seeds(1, 3);
  CHECK(env.is_connected_to({1}));
  env.receive(1, sync_kind::list, 3, {make_update(1), make_update(2), make_update(3)});
  env.set_seeds(2, 9);
  env.receive(1, sync_kind::changes, 2, {make_report(3, state::dead, 1)});
  CHECK(env.is_connected_to({1}));
  CHECK(env.client.next_deadline() == never);
}

TEST_CASE("63 silent seeds delay a subscriber by less than a second") {
  subscriber_fixture env;
  env.set_seeds(1, 64);
  env.run(600ms);
  REQUIRE(env.client.addresses().size() == 64);
  env.receive(64, sync_kind::list, 1, {make_update(64)});
  CHECK(env.is_connected_to({64}));
  CHECK(env.client.view().is_initialized());
}

TEST_CASE("a subscriber whose source fails tries the other members first") {
  subscriber_fixture env;
  env.subscribe();
  env.client.on_ended(address_of(1));
  CHECK_FALSE(env.client.has_source());
  env.run(1ms);
  CHECK((env.is_connected_to({2}) || env.is_connected_to({3})));
  env.client.on_ended(*env.client.addresses().begin());
  CHECK((env.is_connected_to({2}) || env.is_connected_to({3})));
  env.client.on_ended(*env.client.addresses().begin());
  CHECK(env.is_connected_to({1}));
}

TEST_CASE("a subscriber replaces its list after all members were replaced at new addresses") {
  subscriber_fixture env;
  env.subscribe();
  env.client.on_ended(address_of(1));
  env.run(5s);
  env.set_seeds(4, 6);
  env.receive(4, sync_kind::list, 3, {make_update(4), make_update(5), make_update(6)});
  CHECK(env.is_connected_to({4}));
  for (std::uint64_t node = 1; node <= 6; ++node)
    CHECK(env.state_of(node) == (node < 4 ? state::dead : state::alive));
}

TEST_CASE("a subscriber that is rejected or dropped everywhere dials at most ten times per second") {
  for (const bool gets_list : {false, true}) {
    subscriber_fixture env;
    env.set_seeds(1, 20);
    int dials = 0;
    for (int millis = 0; millis < 9'900; ++millis, env.run(1ms))
      for (; !env.client.addresses().empty(); ++dials) {
        const auto address = *env.client.addresses().begin();
        if (gets_list)
          env.client.receive(address, {.kind = sync_kind::list, .member_count = 1}, env.now, env.changed);
        env.client.on_ended(address);
      }
    CHECK(dials > 20);
    CHECK(dials <= 100);
  }
}

TEST_CASE("a subscriber leaves a source that has not joined for one that has") {
  subscriber_fixture env;
  env.set_seeds(1, 3);
  env.receive(1, sync_kind::list, 0, {make_update(1)});
  CHECK(env.client.view().is_initialized());
  env.run(100ms);
  env.receive(2, sync_kind::list, 0, {make_update(2)});
  CHECK(env.is_connected_to({1, 3}));
  SUBCASE("another seed has joined") {
    env.receive(3, sync_kind::list, 1, {make_update(3)});
    CHECK(env.is_connected_to({3}));
  }
  SUBCASE("the source joins") {
    env.receive(1, sync_kind::changes, 2, {make_update(3)});
    CHECK(env.is_connected_to({1}));
  }
  CHECK(env.client.next_deadline() == never);
}

TEST_CASE("a subscriber asks the lost members once if its source reports that most members have died") {
  subscriber_fixture env;
  env.subscribe();
  env.receive(1, sync_kind::changes, 2, {make_report(2, state::dead, 1)});
  env.now += 2s;
  env.receive(1, sync_kind::changes, 1, {make_report(3, state::dead, 1)});
  env.run(100ms);
  CHECK(env.is_connected_to({1, 2, 3}));
  SUBCASE("they are the larger side of a partition") {
    env.receive(2, sync_kind::list, 2, {make_report(1, state::dead, 2), make_update(2), make_update(3)});
    CHECK(env.is_connected_to({2}));
    CHECK(env.state_of(3) == state::alive);
  }
  SUBCASE("one is dead and the other is alone") {
    env.client.on_ended(address_of(3));
    env.receive(2, sync_kind::list, 1, {make_update(2)});
    env.now += 1s;
    env.receive(1, sync_kind::changes, 1, {});
    CHECK(env.is_connected_to({1}));
    CHECK(env.state_of(2) == state::dead);
  }
  CHECK(env.client.next_deadline() == never);
}
