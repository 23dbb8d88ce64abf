// What callers are told when a call fails.
#include "router/core/error_messages.hpp"

#include <doctest/doctest.h>

#include "parts_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

/// A call to test.Echo that began a quarter of a second ago.
struct failure_fixture : parts_fixture {
  call_state call;

  failure_fixture() {
    call.spec = spec();
    call.began = now - 250ms;
  }
  failure_view view() const { return {call, services, links.nodes(), now}; }
  attempt_record& failed_on(int number) {
    attempt_record& record = call.records[call.open({}, node_number(number), now)];
    record.outcome = retry::attempt_outcome::rejected;
    record.note = "too busy";
    return record;
  }
};

}  // namespace

TEST_CASE("where nobody offers a service, the caller is told of others, or that there are none") {
  failure_fixture it;
  CHECK(nobody_offers(it.view()).code == code::unavailable);
  CHECK(contains(nobody_offers(it.view()).message, "No replica of test.Echo is known; waited 250 ms"));
  CHECK(contains(nobody_offers(it.view()).message, "No service at all is known"));
  CHECK(nobody_reachable(it.view()) == nobody_offers(it.view()));
  it.links.node_changed(view_of(1, "test.Other"), it.now, it.out);
  CHECK(contains(nobody_offers(it.view()).message, "Known services: test.Other."));
  it.links.node_changed(view_of(2), it.now - 9s, it.out);
  auto gone = view_of(2);
  gone.status = node_status::gone;
  it.links.node_changed(gone, it.now - 4s, it.out);
  CHECK(contains(nobody_offers(it.view()).message,
                 "No replica of test.Echo is left: echo-2 has been gone for 4 s;"));
  it.call.spec.pinned_node = node_number(3);
  CHECK(contains(nobody_offers(it.view()).message, "alone, which is not there"));
}

TEST_CASE("what is known of the replicas is told in one sentence, with the first link that is missing") {
  failure_fixture it;
  it.connected(3);
  it.links.node_changed(view_of(4, "test.Other"), it.now, it.out);
  CHECK(contains(nobody_reachable(it.view()).message,
                 "could be reached: 3 replicas are known, 3 connected. Check"));
  it.links.fell_silent(node_number(1));
  it.links.link_down(node_number(2), "connection reset", it.now);
  CHECK(contains(nobody_reachable(it.view()).message,
                 "3 replicas are known, 2 connected, 1 silent or suspected "
                 "(echo-2 (10.0.0.2:7000): connection reset). Check"));
  failure_fixture fresh;
  fresh.links.node_changed(view_of(1), fresh.now, fresh.out);
  CHECK(contains(nobody_reachable(fresh.view()).message,
                 "1 replica is known, 0 connected (echo-1 (10.0.0.1:7000): still connecting)."));
}

TEST_CASE("a last attempt is told with its reason and its node, by id when that is gone") {
  failure_fixture it;
  it.connected(1);
  attempt_record last = it.failed_on(1);
  CHECK(contains(not_repeated(it.view(), last).message,
                 "test.Echo: too busy, on echo-1 (10.0.0.1:7000), after"));
  CHECK(contains(budget_empty(it.view(), last).message, "too busy, on echo-1"));
  CHECK(contains(told_not_to_retry(it.view(), last).message, "too busy, on echo-1"));
  last.note.clear();
  last.node = node_number(7);
  CHECK(contains(not_repeated(it.view(), last).message, "rejected, not executed, on node 000000000000006b"));
}

TEST_CASE("attempts that are used up end with the last one's code, and advice that fits it") {
  failure_fixture it;
  it.connected(1);
  attempt_record& last = it.failed_on(1);
  last.code = code::resource_exhausted;
  CHECK(attempts_used(it.view(), last).code == code::resource_exhausted);
  CHECK(contains(attempts_used(it.view(), last).message, "all 1 attempt failed, the last on echo-1"));
  CHECK(contains(attempts_used(it.view(), last).message, "Send less, or add replicas."));
  last.code = code::ok;  // a link that broke has none
  CHECK(attempts_used(it.view(), last).code == code::unavailable);
  CHECK(contains(attempts_used(it.view(), last).message, "Look at the logs of these nodes."));
  CHECK(budget_empty(it.view(), last).code == code::unavailable);
}

TEST_CASE("a deadline says whether there was an attempt") {
  failure_fixture it;
  CHECK(out_of_time(it.view()).code == code::deadline_exceeded);
  CHECK(contains(out_of_time(it.view()).message, "had passed before it began"));
  it.failed_on(1);
  CHECK(contains(out_of_time(it.view()).message, "No answer from test.Echo came in time"));
  it.call.failovers = 2;
  CHECK(contains(still_refused(it.view()).message,
                 "nobody else took the call within 250 ms (3 refusals in all)"));
  CHECK(contains(still_refused(it.view()).message, "The call to test.Echo was not executed."));
  it.call.spec.resumption = "call 1 from echo-2, behind 3 items";
  CHECK_FALSE(contains(still_refused(it.view()).message, "not executed"));
  CHECK(contains(still_refused(it.view()).message, "The stream had already started"));
}

TEST_CASE("whatever is refused here is RESOURCE_EXHAUSTED and says what to do") {
  failure_fixture it;
  it.connected(1);
  for (const error& each : {all_congested(it.view()), throttled(it.view()), too_many_calls(5)}) {
    CHECK(each.code == code::resource_exhausted);
    CHECK_FALSE(each.message.empty());
  }
  CHECK(contains(all_congested(it.view()).message, "1 replica is known, 1 connected."));
  CHECK(contains(too_many_calls(5).message, "5 calls are under way"));
  CHECK(cancelled(it.view()).code == code::cancelled);
}
