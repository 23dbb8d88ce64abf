// The calls that are kept: how many, in which order, and the words for them.
#include <string>

#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

}  // namespace

TEST_CASE("what is kept is bounded, each reason by itself, and listed from the newest on") {
  router_fixture it;
  const auto failed = it.call();
  it.pass(1h);  // with nobody there
  it.connected(1);
  call_id last;
  for (std::size_t i = 0; i < recent_calls::max_per_reason + 10; ++i) {
    last = it.call();
    it.answer(it.last<send_attempt>().attempt, code::not_found);
    it.out.clear();
  }
  CHECK(it.core.recent().find(failed) != nullptr);
  const auto all = it.core.recent().list("test.Echo", 5000);
  CHECK(all.size() == recent_calls::max_per_reason + 1);
  CHECK(all.front()->id == last);
  CHECK(all.back()->id == failed);
  CHECK(it.core.recent().list("", 3).size() == 3);
  CHECK(it.core.recent().list("test.Nothing", 3).empty());
}

TEST_CASE("the reason why a replica was chosen names the policy and how many there were") {
  router_fixture scored;
  know_replicas(scored, 3);
  const auto call = scored.call();
  scored.answer(scored.last<send_attempt>().attempt, code::not_found);
  const auto why = kept(scored, call).pick_reason(0);
  CHECK_MESSAGE(why.find("of 3 scores") != why.npos, why);

  REQUIRE(scored.core.set_policy("test.Echo", balancing::policy_kind::round_robin));
  const auto next = scored.call();
  scored.answer(scored.last<send_attempt>().attempt, code::not_found);
  CHECK(kept(scored, next).pick_reason(0) == "round_robin among 3");

  auto spec = scored.spec();
  spec.pinned_node = node_number(2);
  const auto pinned = scored.core.begin(spec, scored.now, scored.out);
  scored.answer(scored.last<send_attempt>().attempt, code::not_found);
  CHECK(kept(scored, pinned).pick_reason(0) == "the call was pinned to it");
}

TEST_CASE("all calls that somebody taps are kept, for a while, and no others") {
  recent_calls all;
  const time_point now{100s};
  all.open_tap({"a.B", "get", 20ms}, now);
  CHECK(all.is_tapped("a.B", "get", 20ms, now + 1s));
  CHECK(!all.is_tapped("a.B", "get", 19ms, now));
  CHECK(!all.is_tapped("a.B", "put", 1s, now));
  CHECK(!all.is_tapped("a.B", "get", 1s, now + 2s));
  router_fixture it;
  it.connected(1);
  it.core.open({}, it.now);
  for (int i = 0; i < 10; ++i) {
    const auto call = it.call();
    it.answer(it.last<send_attempt>().attempt, code::ok);
    CHECK(it.core.recent().find(call) != nullptr);
  }
}
