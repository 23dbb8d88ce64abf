// Tests for `member_feed`, which sends a member's list to its subscribers.
#include "membership/swim/member_feed.hpp"

#include <optional>
#include <vector>

#include <doctest/doctest.h>

#include "membership/swim/observer_view.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

struct feed_fixture : swim_fixture {
  using swim_fixture::swim_fixture;
  member_feed feed{node};

  std::optional<sync_message> take_due(bool has_joined = true) {
    for (const auto& change : take_actions().events) feed.record(change.kind, change.subject.id.node);
    auto response = feed.take_due(has_joined, now);
    return response ? std::optional(std::move(response->message)) : std::nullopt;
  }
  std::optional<sync_message> request() {
    feed.request(7, now);
    return take_due();
  }
};

}  // namespace

TEST_CASE("a subscriber gets the full list, then each change, and otherwise only heartbeats") {
  feed_fixture env;
  env.sync_from(2, {make_update(2), make_service_update(3, 1, "shop.Cart")});
  const auto list = env.request().value();
  CHECK(list.kind == sync_kind::list);
  CHECK(list.member_count == 3);
  REQUIRE(list.updates.size() == 3);
  CHECK(list.updates[2].registration->services.size() == 1);

  CHECK_FALSE(env.request());
  env.gossip(3, {make_update(3, state::left)});
  const auto changes = env.take_due().value();
  CHECK(changes.kind == sync_kind::changes);
  REQUIRE(changes.updates.size() == 1);
  CHECK(changes.updates[0].state == state::left);

  CHECK_FALSE(env.request());
  CHECK(env.feed.next_deadline() == env.now + member_feed::heartbeat_interval);
  env.now = env.feed.next_deadline();
  CHECK(env.take_due() == sync_message{.kind = sync_kind::changes, .member_count = 2});
  CHECK_FALSE(env.request());
  env.feed.remove(7);
  CHECK(env.feed.next_deadline() == never);
}

TEST_CASE("a member that has not joined or has left reports that its list may be incomplete") {
  feed_fixture env;
  env.feed.request(7, env.now);
  CHECK(env.take_due(false).value().member_count == 0);
  env.sync_from(2, {make_update(2)});
  env.node.leave(env.now, env.out);
  CHECK(env.request().value().member_count == 0);
}

TEST_CASE("a subscriber that does not read is sent nothing, and later gets only the latest state") {
  feed_fixture env;
  env.sync_from(2, {make_update(2)});
  REQUIRE(env.request());
  for (std::uint64_t version = 1; version <= 1000; ++version) {
    env.gossip(2, {make_service_update(2, version, "shop.Cart")});
    REQUIRE_FALSE(env.take_due());
  }
  CHECK(env.feed.next_deadline() == never);
  const auto changes = env.request().value();
  REQUIRE(changes.updates.size() == 1);
  CHECK(changes.updates[0].registration->version == 1000);
}

TEST_CASE("a long list is split into messages of a bounded size") {
  feed_fixture env;
  std::vector<update> crowd;
  for (std::uint64_t node = 2; node <= 5000; ++node)
    crowd.push_back(make_service_update(node, 1, "shop.Cart"));
  env.sync_from(2, crowd);
  std::size_t messages = 0, updates = 0;
  while (const auto message = env.request()) {
    CHECK(size_bound(*message) <= max_sync_message_bytes);
    CHECK((message->kind == sync_kind::list) == (messages++ == 0));
    updates += message->updates.size();
    CHECK(message->more == (updates < 5000));
  }
  CHECK(messages > 1);
  CHECK(updates == 5000);
}

TEST_CASE("a subscriber gets the full list again only if it missed the departure of a removed member") {
  for (const bool has_seen_departure : {false, true}) {
    feed_fixture env;
    env.sync_from(2, {make_update(2), make_update(3)});
    REQUIRE(env.request());
    env.gossip(3, {make_update(3, state::left)});
    if (has_seen_departure) REQUIRE(env.request());
    CHECK_FALSE(env.take_due());
    env.run(2h);
    REQUIRE_FALSE(env.has_member(3));
    const auto message = env.request();
    CHECK(message.has_value() != has_seen_departure);
    if (message) CHECK(message->kind == sync_kind::list);
  }
}

TEST_CASE("a subscriber that reads at random times ends up with the member's list" *
          doctest::test_suite("slow")) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    options config;
    config.max_members = 8;  // so that departed members are removed early
    feed_fixture env(config);
    env.sync_from(2, {make_update(2)});
    observer_view view(100);
    std::vector<member> changed;
    bool is_waiting = false;
    const auto read = [&] {
      const auto message = std::exchange(is_waiting, true) ? env.take_due() : env.request();
      if (!message) return false;
      view.apply(*message, env.now, changed);
      is_waiting = false;
      return true;
    };
    for (int step = 0; step < 200; ++step) {
      env.gossip(2, {make_update(2 + random.below(12), static_cast<state>(random.below(4)), random.below(3),
                                 10 + static_cast<std::uint64_t>(step) / 20)});
      env.run(random.below(200) * 1ms);
      if (random.below(4) == 0) read();
    }
    env.run(5min);
    for (int i = 0; i < 3; ++i) read();
    std::size_t live_count = 0;
    for (const auto& [node, copy] : view.members()) {
      if (!is_live(copy.state)) continue;
      ++live_count;
      REQUIRE(env.node.find(node));
      CHECK(env.node.find(node)->id == copy.id);
      CHECK(env.node.find(node)->state == copy.state);
    }
    CHECK(live_count == env.node.members().live_count());
  }
}
