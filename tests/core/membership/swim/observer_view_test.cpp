// Tests for `observer_view`, the member list of a client that does not gossip.
#include "membership/swim/observer_view.hpp"

#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

struct observer_fixture {
  observer_view view{100};
  time_point now = start + 1h;
  std::vector<member> changed;

  void apply(const sync_message& message) {
    changed.clear();
    view.apply(message, now, changed);
  }
  void list(std::vector<update> updates) {
    apply({.kind = sync_kind::list, .member_count = 1, .updates = std::move(updates)});
  }
  void change(std::vector<update> updates) {
    apply({.kind = sync_kind::changes, .member_count = 1, .updates = std::move(updates)});
  }
  const member& member_of(std::uint64_t node) const { return view.members().at({node}); }
};

}  // namespace

TEST_CASE("an observer applies updates and reports only the members that changed") {
  observer_fixture env;
  CHECK_FALSE(env.view.is_initialized());
  env.list({make_service_update(2, 1, "shop.Cart"), make_update(3)});
  CHECK(env.view.is_initialized());
  CHECK(env.changed.size() == 2);
  CHECK(env.member_of(2).registration.services.size() == 1);
  CHECK(env.member_of(2).state_since == env.now);
  env.now += 1s;
  env.list({make_update(2), make_report(3, state::suspect, 2)});
  REQUIRE(env.changed.size() == 1);
  CHECK(env.changed[0].id == identity_of(3));
  CHECK(env.member_of(3).state == state::suspect);
  CHECK(env.member_of(3).reporter == node_id{2});
  CHECK(env.member_of(3).state_since == env.now);
  env.change({});
  CHECK(env.changed.empty());
  CHECK(env.view.next_deadline() == never);
}

TEST_CASE("an observer keeps the newest registration of a process and resets a member that has restarted") {
  observer_fixture env;
  env.list({make_service_update(2, 3, "shop.Cart")});
  auto draining = make_service_update(2, 2, "old.Cart");
  draining.mode = mode::draining;
  env.change({draining});
  CHECK(env.changed.size() == 1);
  CHECK(env.member_of(2).mode == mode::draining);
  CHECK(env.member_of(2).registration.version == 3);
  env.change({make_update(2, state::alive, 0, 11)});
  CHECK(env.member_of(2).id == identity_of(2, 11));
  CHECK(env.member_of(2).registration.version == 0);
}

TEST_CASE("members that a new full list lacks are dead, and the next full list removes them") {
  observer_fixture env;
  env.list({make_update(2), make_update(3)});
  SUBCASE("not before the list is complete") {
    env.apply({.kind = sync_kind::list, .member_count = 1, .updates = {make_update(4)}, .more = true});
  }
  SUBCASE("not before the sender has joined its cluster") {
    env.apply({.kind = sync_kind::list, .member_count = 0, .updates = {make_update(4)}});
  }
  CHECK(env.member_of(2).state == state::alive);
  env.change({make_update(3)});
  REQUIRE(env.changed.size() == 1);
  CHECK(env.member_of(2).state == state::dead);
  CHECK(env.view.lost_since(env.now) == std::vector{address_of(2)});
  env.list({make_update(3), make_update(4)});
  CHECK(env.view.members().size() == 2);
  CHECK(env.view.lost_since(start).empty());
}

TEST_CASE("a member that is reported dead is only suspect while it responds to the observer") {
  observer_fixture env;
  env.list({make_update(2), make_update(3)});
  env.view.keep_alive_until(identity_of(3), env.now + 1s);
  env.change({make_report(3, state::dead, 2)});
  CHECK(env.member_of(3).state == state::suspect);
  env.view.keep_alive_until(identity_of(3), env.now + 2s);
  env.view.keep_alive_until(identity_of(3, 9), env.now + 1h);  // another process
  CHECK(env.view.next_deadline() == env.now + 2s);
  env.changed.clear();
  env.view.tick(env.now + 1s, env.changed);
  CHECK(env.changed.empty());
  env.view.tick(env.now + 2s, env.changed);
  CHECK(env.changed.size() == 1);
  CHECK(env.member_of(3).state == state::dead);
  CHECK(env.view.next_deadline() == never);
}

TEST_CASE("an observer ignores new members once it holds max_members") {
  observer_fixture env{observer_view(2)};
  env.list({make_update(2), make_update(3), make_update(4)});
  CHECK(env.changed.size() == 2);
  CHECK_FALSE(env.view.members().contains({4}));
}

TEST_CASE("an observer forgets departed members so that it can add new ones") {
  observer_fixture env;
  env.list({make_update(2)});
  for (std::uint64_t node = 3; node < 300; ++node) {
    env.now += 1s;
    env.change({make_update(node)});
    REQUIRE(env.changed.size() == 1);
    env.change({make_update(node, state::left)});
  }
  CHECK(env.view.members().size() == 100);
  CHECK(env.member_of(2).state == state::alive);
  CHECK(env.member_of(298).state == state::left);
  env.change({make_update(3, state::left)});  // Members remember departed nodes for longer.
  CHECK_FALSE(env.view.members().contains({3}));
}
