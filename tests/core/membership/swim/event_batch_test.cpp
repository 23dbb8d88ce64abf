// Tests for event coalescing: which membership events are released immediately and which are batched.
#include "membership/swim/event_batch.hpp"

#include <vector>

#include <doctest/doctest.h>

#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

event make_event(event_kind kind) { return {kind, {}}; }

struct batch_fixture {
  options settings;
  time_point now = time_point{} + 1h;
  event_batch batch{settings, now};
  open_suspicions suspicions;

  void add_event(event_kind kind, release_mode timing = release_mode::batched) {
    batch.add(make_event(kind), timing, settings);
  }
  event_kinds release_events() {
    std::vector<event> events;
    batch.release(settings, suspicions, now, events);
    return kinds_of(events);
  }
  void add_suspicion(std::uint64_t node, int reporter_count) {
    suspicion entry({100}, reporter_trust::trusted, suspicion_bounds_for(settings, 50), now);
    for (int i = 1; i < reporter_count; ++i)
      entry.confirm({100u + static_cast<unsigned>(i)}, reporter_trust::trusted, now);
    suspicions.add({node}, entry);
  }
};

}  // namespace

TEST_CASE("events after the first are batched and an immediate event flushes the batch") {
  batch_fixture env;
  CHECK(env.batch.next_deadline() == never);
  env.add_event(event_kind::suspected);
  CHECK(env.release_events() == event_kinds{event_kind::suspected});
  env.add_event(event_kind::suspected);
  env.add_event(event_kind::left);
  CHECK(env.release_events().empty());
  CHECK(env.batch.next_deadline() == env.now + env.settings.event_interval);
  env.add_event(event_kind::joined, release_mode::immediate);
  CHECK(env.release_events() == event_kinds{event_kind::suspected, event_kind::left, event_kind::joined});
  CHECK(env.batch.next_deadline() == never);
}

TEST_CASE("a batch of deaths waits for a limited time if another suspicion is confirmed") {
  batch_fixture env;
  env.add_suspicion(7, 2);
  env.add_event(event_kind::died);
  CHECK(env.release_events().empty());
  const auto limit = env.now + env.settings.death_batch_window;
  env.now = limit - 1ms;
  CHECK(env.release_events().empty());
  env.now = limit;
  CHECK(env.release_events() == event_kinds{event_kind::died});
}

TEST_CASE("deaths are not delayed by an unconfirmed suspicion or if the batch has other events") {
  batch_fixture env;
  env.add_suspicion(7, 1);
  env.add_event(event_kind::died);
  CHECK(env.release_events() == event_kinds{event_kind::died});
  env.add_suspicion(7, 2);
  env.now += 1s;
  env.add_event(event_kind::died);
  env.add_event(event_kind::left);
  CHECK(env.release_events().size() == 2);
}

TEST_CASE("release_all appends all pending events after the existing ones") {
  batch_fixture env;
  env.add_suspicion(7, 2);
  env.add_event(event_kind::died);
  std::vector<event> events{make_event(event_kind::left)};
  env.batch.release_all(env.now, events);
  CHECK(kinds_of(events) == event_kinds{event_kind::left, event_kind::died});
  env.batch.release_all(env.now, events);
  CHECK(events.size() == 2);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("the first event after an idle period is immediate and later ones are batched in order") {
  swim_fixture env{options{}};
  env.add_peers(30);
  env.run(1s);
  env.take_actions();
  env.gossip(2, {make_report(3, state::suspect, 2)});
  CHECK(kinds_of(env.out) == event_kinds{event_kind::suspected});
  env.run(10ms);
  for (const std::uint64_t peer : {4, 5, 6}) env.gossip(2, {make_report(peer, state::suspect, 2)});
  env.gossip(3, {make_update(3, state::alive, 1)});
  env.gossip(3, {make_report(3, state::suspect, 2, 1)});
  CHECK(env.out.events.size() == 1);
  env.take_actions();
  env.run(91ms);
  CHECK(kinds_of(env.out) == event_kinds{event_kind::suspected, event_kind::suspected, event_kind::suspected,
                                         event_kind::refuted, event_kind::suspected});
  CHECK(env.out.events[3].subject.state == state::alive);
  CHECK(env.out.events[4].subject.state == state::suspect);
  env.node.leave(env.now, env.out);
  CHECK(env.out.events.back().kind == event_kind::left);  // leaving flushes the batch
}
