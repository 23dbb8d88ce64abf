// Tests for the bounded log of recent membership events.
#include "membership/swim/event_history.hpp"

#include <doctest/doctest.h>

#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

event make_join_event(std::uint64_t node, std::size_t service_count) {
  event join_event{event_kind::joined, {}};
  join_event.subject.id = identity_of(node);
  join_event.subject.registration.services.assign(service_count, {"shop.Cart", 1, 100});
  return join_event;
}

}  // namespace

TEST_CASE("recorded events are numbered consecutively and keep only the count of services") {
  event_history history;
  CHECK(history.last_number() == 0);
  CHECK(history.events_after(0).empty());
  history.record(make_join_event(2, 3), "", time_point{} + 1s);
  history.record({event_kind::died, {}}, "node-7", time_point{} + 2s);
  CHECK(history.last_number() == 2);
  const auto events = history.events_after(0);
  REQUIRE(events.size() == 2);
  CHECK(events[0].number == 1);
  CHECK(events[0].time == time_point{} + 1s);
  CHECK(events[0].service_count == 3);
  CHECK(events[0].subject.id == identity_of(2));
  CHECK(events[0].subject.registration.services.empty());
  CHECK(events[1].kind == event_kind::died);
  CHECK(events[1].reporter_name == "node-7");
  CHECK(history.events_after(1).size() == 1);
  CHECK(history.events_after(2).empty());
}

TEST_CASE("a full history drops its oldest events without renumbering the rest") {
  event_history history;
  for (std::uint64_t i = 0; i < event_history::max_events + 10; ++i)
    history.record(make_join_event(2, 0), "", time_point{});
  const auto events = history.events_after(0);
  CHECK(events.size() == event_history::max_events);
  CHECK(events.front().number == 11);
  CHECK(events.back().number == history.last_number());
}

TEST_CASE("the changes that an observer sees become the same kinds of events as on a member") {
  event_history history;
  auto subject = make_join_event(2, 1).subject;
  auto now = time_point{} + 1s;
  const auto observe = [&](state new_state, bool is_state_change = true) {
    subject.state = new_state;
    now += 1s;
    if (is_state_change) subject.state_since = now;
    history.record_observed(subject, "", now);
    return history.events_after(0).back().kind;
  };
  CHECK(observe(state::alive) == event_kind::joined);
  CHECK(observe(state::alive, false) == event_kind::changed);
  CHECK(observe(state::suspect) == event_kind::suspected);
  CHECK(observe(state::alive) == event_kind::refuted);
  CHECK(observe(state::dead) == event_kind::died);
  ++subject.id.epoch.value;
  CHECK(observe(state::alive) == event_kind::joined);
  CHECK(observe(state::left) == event_kind::left);
}
