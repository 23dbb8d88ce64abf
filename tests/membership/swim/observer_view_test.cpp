// Tests for `observer_view`, the member list of a client that does not gossip. Such a client pulls changes
// from a cluster member through state exchanges (syncs).
#include "membership/swim/observer_view.hpp"

#include <optional>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

/// The member list of a client that does not gossip (an observer). The test delivers membership updates to it
/// by calling `sync`.
struct observer_fixture {
  observer_view view{100};
  time_point now = start + 1h;
  std::vector<member> changed;

  /// Runs a complete member list exchange in which the peer sends `updates`, and reports the members in
  /// `departed` as dead or left.
  void sync(std::vector<update> updates, std::vector<sync_digest> departed = {}) {
    changed.clear();
    sync_message opening, message;
    auto session = view.begin(address_of(2), opening);
    message.from = identity_of(2);
    message.updates = std::move(updates);
    message.tombstones = std::move(departed);
    message.more = !message.updates.empty() || !message.tombstones.empty();
    const auto reply = view.receive(session, message, now, changed);
    REQUIRE(reply);
    if (session.is_done()) return;
    sync_message final_message;
    final_message.from = identity_of(2);
    CHECK(view.receive(session, final_message, now, changed));
    CHECK(session.is_done());
  }
  const member& member_of(std::uint64_t node) const { return view.members().at({node}); }
};

}  // namespace

TEST_CASE("an observer applies updates and reports only the members that changed") {
  observer_fixture env;
  CHECK_FALSE(env.view.is_initialized());
  env.sync({make_service_update(2, 1, "shop.Cart"), make_update(3)});
  CHECK(env.view.is_initialized());
  CHECK(env.changed.size() == 2);
  CHECK(env.member_of(2).registration.services.size() == 1);
  CHECK(env.member_of(2).state_since == env.now);
  env.now += 1s;
  env.sync({make_update(2), make_update(3, state::suspect)});
  REQUIRE(env.changed.size() == 1);
  CHECK(env.changed[0].id == identity_of(3));
  CHECK(env.member_of(3).state == state::suspect);
  CHECK(env.member_of(3).state_since == env.now);
}

TEST_CASE("an observer ignores stale updates and resets a member that has restarted") {
  observer_fixture env;
  env.sync({make_service_update(2, 3, "shop.Cart")});
  auto newer_update = make_update(2, state::alive, 5);
  newer_update.mode = mode::draining;
  env.sync({newer_update});
  CHECK(env.member_of(2).incarnation == 5);
  CHECK(env.member_of(2).mode == mode::draining);
  CHECK(env.member_of(2).registration.version == 3);
  env.sync({make_update(2, state::dead, 4), make_service_update(2, 2, "old.Cart")});
  CHECK(env.changed.empty());
  CHECK(env.member_of(2).state == state::alive);
  CHECK(env.member_of(2).registration.version == 3);
  env.sync({make_update(2, state::alive, 0, 11)});
  CHECK(env.member_of(2).id == identity_of(2, 11));
  CHECK(env.member_of(2).registration.version == 0);
  CHECK(env.member_of(2).incarnation == 0);
}

TEST_CASE("an observer marks a suspect alive if a later sync no longer lists it") {
  observer_fixture env;
  env.sync({make_update(2), make_report(3, state::suspect, 2)});
  CHECK(env.member_of(3).reporter == node_id{2});
  env.sync({make_report(3, state::suspect, 2)});
  CHECK(env.changed.empty());
  env.sync({});
  REQUIRE(env.changed.size() == 1);
  CHECK(env.member_of(3).state == state::alive);
  CHECK(env.member_of(3).reporter == node_id{});
}

TEST_CASE("an observer applies a tombstone only to a known member with the same epoch") {
  observer_fixture env;
  env.sync({make_update(2), make_update(3)});
  env.sync({}, {{identity_of(2), 0, 0, state::left},
                {identity_of(3, 9), 0, 0, state::dead},
                {identity_of(7), 0, 0, state::dead}});
  CHECK(env.member_of(2).state == state::left);
  CHECK(env.member_of(3).state == state::alive);
  CHECK(env.view.size() == 2);
}

TEST_CASE("an observer ignores new members once it holds max_members") {
  observer_view view(2);
  sync_message opening, message;
  std::vector<member> changed;
  auto session = view.begin(address_of(2), opening);
  message.from = identity_of(2);
  message.updates = {make_update(2), make_update(3), make_update(4)};
  REQUIRE(view.receive(session, message, start, changed));
  CHECK(view.size() == 2);
  CHECK(changed.size() == 2);
  CHECK_FALSE(view.find({4}));
}

TEST_CASE("a busy reply ends the sync without initializing the observer") {
  observer_view view(100);
  sync_message opening, busy;
  std::vector<member> changed;
  auto session = view.begin(address_of(2), opening);
  CHECK_FALSE(opening.from.node);
  busy.kind = sync_kind::busy;
  busy.from = identity_of(2);
  const auto reply = view.receive(session, busy, start, changed);
  REQUIRE(reply);
  CHECK_FALSE(*reply);
  CHECK(session.was_rejected());
  CHECK_FALSE(view.is_initialized());
  CHECK_FALSE(view.receive(session, busy, start, changed));  // the session has already ended
}

TEST_CASE("an observer receives the full view in its first sync and only changes afterwards") {
  swim_fixture env;
  env.add_peers(20);
  observer_view view(100);
  const auto sync_and_count_changes = [&] {
    std::vector<member> changed;
    sync_message opening;
    auto observer_session = view.begin(address_of(1), opening);
    auto member_session = env.node.serve_sync();
    std::optional<sync_message> request = opening;
    while (true) {
      const auto reply = env.node.receive_sync(member_session, *request, env.now, env.out);
      REQUIRE(reply);
      if (!*reply) break;
      const auto next_request = view.receive(observer_session, **reply, env.now, changed);
      REQUIRE(next_request);
      if (!*next_request) break;
      request = **next_request;
    }
    env.node.end_sync(member_session);
    CHECK(observer_session.is_done());
    return changed.size();
  };
  CHECK(sync_and_count_changes() == 20);
  CHECK(view.members().size() == env.node.members().size());
  CHECK(sync_and_count_changes() == 0);
  env.gossip(3, {make_update(5, state::left), make_report(6, state::suspect, 3)});
  CHECK(sync_and_count_changes() == 2);
  CHECK(view.members().at({5}).state == state::left);
  CHECK(view.members().at({6}).state == state::suspect);
  env.gossip(6, {make_update(6, state::alive, 1)});
  CHECK(sync_and_count_changes() == 1);
  CHECK(view.members().at({6}).state == state::alive);
}

TEST_CASE("an observer forgets departed members so that it can add new ones") {
  observer_fixture env;
  env.sync({make_update(2)});
  for (std::uint64_t node = 3; node < 300; ++node) {
    env.now += 1s;
    env.sync({make_update(node)});
    REQUIRE(env.changed.size() == 1);
    env.sync({make_update(node, state::left)});
  }
  CHECK(env.view.size() == 100);
  CHECK(env.member_of(2).state == state::alive);
  CHECK(env.member_of(298).state == state::left);
  env.sync({make_update(3, state::left)});  // Members remember departed nodes for longer.
  CHECK_FALSE(env.view.find({3}));
}
