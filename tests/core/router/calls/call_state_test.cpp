// Tests for `call_state`: attempt IDs, attempt records, and which attempts count against `max_attempts`.
#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

}  // namespace

TEST_CASE("an attempt ID combines the call ID and the attempt number") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const call_id call = fixture.start_call();
  const auto sent = fixture.last<send_attempt>();
  CHECK(sent.call == call);
  CHECK(sent.number == 1);
  CHECK(sent.attempt.value == (call.value << 4 | 1));
  CHECK(router_core::call_of(sent.attempt) == call);
  CHECK(router_core::slot_of(call) == 1);
  CHECK(sent.remaining == 1s);
}

TEST_CASE("an attempt ID decodes to its call and index and attempt number 0 is invalid") {
  call_state call;
  call.id = {0x5000007};
  CHECK(call_state::call_of(call.attempt(3)) == call.id);
  CHECK(call_state::index_of(call.attempt(3)) == 3);
  CHECK(call_state::index_of({0}) >= call_state::max_recorded_attempts);
}

TEST_CASE("an open attempt is in flight and has the provisional outcome lost") {
  call_state call;
  balancing::picked_replica picked;
  picked.score = 2.5;
  CHECK(call.open_attempt(picked, node_number(1), time_point{3s}) == 0);
  CHECK(call.open_attempt(picked, node_number(2), time_point{4s}) == 1);
  CHECK(call.attempts_in_flight == 2);
  CHECK(call.states[0].in_flight);
  CHECK(call.records[0].outcome == rpc::attempt_outcome::lost);
  CHECK(call.records[0].score == 2.5);
  CHECK(call.records[0].ended == call.records[0].started);
  call.close_attempt(0, time_point{5s});
  CHECK(call.attempts_in_flight == 1);
  CHECK_FALSE(call.states[0].in_flight);
  CHECK(call.records[0].ended == time_point{5s});
}

TEST_CASE("an attempt does not count against max_attempts if it was unsent, redirected or exempted") {
  call_state call;
  const auto add_attempt = [&](rpc::attempt_outcome outcome) {
    const auto index = call.open_attempt({}, node_number(1), {});
    call.records[index].outcome = outcome;
    return index;
  };
  CHECK_FALSE(call.counts_against_limit(add_attempt(rpc::attempt_outcome::never_sent)));
  CHECK_FALSE(call.counts_against_limit(add_attempt(rpc::attempt_outcome::redirected)));
  CHECK(call.counts_against_limit(add_attempt(rpc::attempt_outcome::rejected)));
  CHECK(call.counts_against_limit(add_attempt(rpc::attempt_outcome::lost)));
  CHECK(call.counts_against_limit(add_attempt(rpc::attempt_outcome::responded)));
  CHECK(call.counted_attempts() == 3);
  call.states[2].exempt = true;
  CHECK(call.counted_attempts() == 2);
}

TEST_CASE("the last attempt number is reused once a call has seven uncounted attempts") {
  call_state call;
  for (std::size_t i = 0; i < 20; ++i) {
    const auto index = call.open_attempt({}, node_number(1), {});
    CHECK(index == std::min<std::size_t>(i, retry::max_uncounted_attempts - 1));
    call.records[index].outcome = rpc::attempt_outcome::never_sent;
    call.close_attempt(index, {});
  }
  // A lost attempt counts against `max_attempts`, so its attempt number is not reused.
  call.records.back().outcome = rpc::attempt_outcome::lost;
  CHECK(call.open_attempt({}, node_number(1), {}) == retry::max_uncounted_attempts);
}
