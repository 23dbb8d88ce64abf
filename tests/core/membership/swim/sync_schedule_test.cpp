// Tests when a node starts a push-pull sync, and with which peer.
#include "membership/swim/sync_schedule.hpp"

#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("extra syncs are limited to one per protocol period and the latest request is deferred") {
  component_fixture env;
  env.add_peers(9);
  sync_schedule schedule(env.now + 1h, env.now);
  schedule.request({}, env.context());  // an empty address is ignored
  CHECK(env.out.syncs.empty());
  schedule.request(address_of(2), env.context());
  CHECK(env.out.syncs == std::vector{address_of(2)});
  schedule.request(address_of(3), env.context());
  schedule.request(address_of(4), env.context());
  CHECK(env.take_actions().syncs.size() == 1);
  CHECK(schedule.next_deadline() == env.now + env.settings.probe_interval);
  CHECK(schedule.next_periodic() == env.now + 1h);
  env.now = schedule.next_deadline();
  schedule.tick(env.context());
  CHECK(env.take_actions().syncs == std::vector{address_of(4)});
  CHECK(schedule.next_deadline() == schedule.next_periodic());
}

TEST_CASE("a node that just joined runs three extra syncs unless a peer's digest matches") {
  component_fixture env;
  env.add_peers(9);
  const auto count_syncs_after_join = [&](bool digest_matches) {
    sync_schedule schedule(env.now + 1h, env.now);
    schedule.on_joined(env.context());
    if (digest_matches) schedule.compare_digest(env.table.digest().total(), address_of(2), env.context());
    for (const auto end = env.now + 10s; schedule.next_deadline() <= end;) {
      env.now = schedule.next_deadline();
      schedule.tick(env.context());
    }
    return env.take_actions().syncs.size();
  };
  CHECK(count_syncs_after_join(false) == 4);
  CHECK(count_syncs_after_join(true) == 1);
}

TEST_CASE("a sync takes ten digest mismatches while broadcasts are queued") {
  component_fixture env;
  env.add_peers(9);
  env.context().broadcast(env.record_of(2), broadcast_priority::join, update_content::version_only);
  sync_schedule schedule(env.now + 1h, env.now);
  for (int i = 0; i < 9; ++i) schedule.compare_digest(7, address_of(3), env.context());
  CHECK(env.out.syncs.empty());
  schedule.compare_digest(7, address_of(3), env.context());
  CHECK(env.take_actions().syncs.size() == 1);
}

TEST_CASE("one digest mismatch triggers a sync after a failed sync but not after a successful one") {
  component_fixture env;
  env.add_peers(9);
  sync_schedule schedule(env.now + 1h, env.now);
  schedule.on_sync_failed();
  schedule.compare_digest(7, address_of(3), env.context());
  CHECK(env.take_actions().syncs.size() == 1);
  env.now += 10s;
  schedule.on_sync_failed();
  schedule.on_sync_completed();
  schedule.compare_digest(7, address_of(3), env.context());
  CHECK(env.out.syncs.empty());
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("a registration that an update omits is fetched from the sender at a limited rate") {
  swim_fixture env;
  env.add_peers(6);
  auto version_only = make_update(2);
  version_only.registration_version = 7;
  env.gossip(3, {version_only});
  CHECK(env.take_actions().syncs == std::vector<endpoint>{address_of(3)});
  for (int i = 0; i < 10; ++i) env.gossip(4, {version_only});
  CHECK(env.out.syncs.empty());
  env.run(1100ms);
  CHECK(has_sync_request(env.take_actions(), 4));
  env.sync_from(4, {make_service_update(2, 7, "shop.Cart")});
  CHECK(kinds_of(env.out) == event_kinds{event_kind::changed});
}

TEST_CASE("five consecutive digest mismatches trigger a sync and a match resets the count") {
  auto config = swim_fixture::test_options();
  config.push_pull_interval = 1h;
  swim_fixture env(config);
  env.add_peers(2);
  env.run(5s);  // let the gossip and the extra state exchanges (syncs) that follow a join finish
  env.take_actions();
  const auto local_digest = env.digest();
  const auto receive_ack = [&](std::uint64_t digest) { env.ack(env.next_probe(), digest); };
  const auto receive_ping = [&](std::uint64_t digest) {
    auto ping = env.make_packet(2, packet_kind::ping);
    ping.target = identity_of(1);
    ping.digest = digest;
    env.receive(ping);
  };
  for (const auto digest :
       {local_digest + 1, local_digest + 1, local_digest, local_digest + 1, local_digest + 1}) {
    receive_ack(digest);
    receive_ping(digest);
  }
  CHECK(env.out.syncs.empty());
  receive_ack(local_digest + 1);
  CHECK(env.out.syncs == std::vector<endpoint>{address_of(2)});
  env.take_actions();
  env.node.sync_failed();
  receive_ack(local_digest + 1);
  env.run(1s);
  CHECK(has_sync_request(env.out, 2));
}

TEST_CASE("the rate of periodic syncs does not depend on the cluster size") {
  const auto syncs_per_hour = [](std::uint64_t last) {
    swim_fixture env;
    env.add_peers(last);
    env.run(1min);
    env.take_actions();
    env.run(1h);
    return static_cast<double>(env.out.syncs.size());
  };
  CHECK(syncs_per_hour(3) == doctest::Approx(120).epsilon(0.1));
  CHECK(syncs_per_hour(199) == doctest::Approx(120).epsilon(0.1));
}
