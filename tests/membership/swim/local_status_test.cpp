// Tests how a node gossips its own status, and how changes to it are rate limited. The status consists of the
// queueing delay of its workers (worker lag) and the peers to which it loses packets (lossy peers).
#include "membership/swim/local_status.hpp"

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("each status change increments the incarnation and changes are rate limited") {
  component_fixture env;
  env.add_peers(5);
  local_status status(env.now);
  status.publish({}, env.context());
  CHECK(env.table.self().incarnation == 0);
  status.set_worker_lag(2);
  status.publish({}, env.context());
  CHECK(env.table.self().incarnation == 1);
  CHECK(env.table.self().worker_lag == 2);
  CHECK(env.take_events() == event_kinds{event_kind::changed});
  CHECK(env.gossip.broadcasts().contains({1}));
  CHECK(status.next_deadline() == never);

  status.set_worker_lag(99);
  status.publish({}, env.context());
  CHECK(env.table.self().incarnation == 1);
  CHECK(status.next_deadline() == env.now + local_status::min_publish_interval);
  env.now = status.next_deadline();
  CHECK(status.is_due(env.now));
  status.publish({}, env.context());
  CHECK(env.table.self().worker_lag == max_worker_lag);
  CHECK(status.next_deadline() == never);
}

TEST_CASE("publishing a lossy peer counts as a loss report and emits no event about this node") {
  component_fixture env;
  env.add_peers(5);
  env.settings.degraded_observers = 1;
  local_status status(env.now);
  status.publish({{3}}, env.context());
  CHECK(env.table.self().attributes->lossy_peers == std::vector<node_id>{{3}});
  CHECK(env.table.self().attributes->name == "node-1");
  CHECK(env.record_of(3).degraded);
  // The only event reports that node 3 is now degraded.
  CHECK(env.take_events() == event_kinds{event_kind::changed});
}

TEST_CASE("a node that has left publishes no further status") {
  component_fixture env;
  local_status status(env.now);
  env.table.set_state(env.table.self(), state::left, {}, env.random, env.now);
  status.set_worker_lag(1);
  status.publish({}, env.context());
  CHECK(env.table.self().worker_lag == 0);
  CHECK(status.next_deadline() == never);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("only the latest worker lag is published and at most once per second") {
  swim_fixture env;
  env.add_peers(9);
  env.run(5s);
  env.take_actions();
  env.node.set_worker_lag(2, env.now, env.out);
  env.node.set_worker_lag(2, env.now, env.out);
  CHECK(env.node.self().worker_lag == 2);
  CHECK(env.node.self().incarnation == 1);
  CHECK(kinds_of(env.take_actions()) == event_kinds{event_kind::changed});
  env.node.set_worker_lag(3, env.now, env.out);
  env.node.set_worker_lag(0, env.now, env.out);
  env.node.set_worker_lag(9, env.now, env.out);
  CHECK(env.node.self().worker_lag == 2);
  env.run(1100ms);
  CHECK(env.node.self().worker_lag == 3);
  CHECK(env.node.self().incarnation == 2);
  env.node.set_worker_lag(0, env.now, env.out);
  env.node.set_worker_lag(3, env.now, env.out);
  env.run(5s);
  CHECK(env.node.self().incarnation == 2);
  env.take_actions();
  env.gossip(2, {make_status_update(2, 1, 1)});
  CHECK(kinds_of(env.out) == event_kinds{event_kind::changed});
  CHECK(env.node.find({2})->worker_lag == 1);
}
