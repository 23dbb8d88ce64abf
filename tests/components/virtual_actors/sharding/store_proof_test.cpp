// When a replica believes that it has the same store as the others.
#include "virtual_actors/sharding/store_proof.hpp"

#include <doctest/doctest.h>

namespace store_proof_test {

using namespace troupe;
using namespace troupe::sharding;

/// The view of node 5. A node with a lower number is older.
struct newcomer {
  static constexpr std::uint32_t self = 5;

  newcomer() { add_member(self).readiness = ready_state::starting; }

  peer& add_member(std::uint32_t number) {
    return view.members[{number}] = {
               .epoch = {number}, .name = "n" + std::to_string(number), .weight = 100, .hosts_service = true};
  }
  void list(std::uint32_t number) {
    listed.replicas.push_back({.id = {{number}, {number}}, .name = "", .heartbeat_slot = number});
  }
  /// Polls for `elapsed`, and returns the last verdict.
  code run(duration elapsed) {
    for (const auto end = now + elapsed;; now += 100ms) {
      for (const auto& writer : proof.heartbeats_to_read(listed, view))
        proof.observe_heartbeat(writer, heartbeat += do_heartbeats_arrive, now);
      const auto verdict = proof.check(listed, view, now);
      if (now >= end) return verdict ? code::ok : verdict.error().code;
    }
  }

  store_proof proof{{self}, 1s};
  membership_snapshot view;
  directory listed;
  time_point now{};
  std::uint64_t heartbeat = 7;
  bool do_heartbeats_arrive = false;
};

TEST_CASE_FIXTURE(newcomer, "store proof: a heartbeat proves the store, and no more are read for now") {
  add_member(1), list(1);
  CHECK(run(1s) == code::unavailable);
  do_heartbeats_arrive = true;
  CHECK(run(0s) == code::ok);
  CHECK(proof.heartbeats_to_read(listed, view).empty());
}

TEST_CASE_FIXTURE(newcomer, "store proof: a copy is not accepted when the other replicas stop") {
  add_member(1), list(1);
  CHECK(run(10s) == code::failed_precondition);
  heartbeat += 100;  // a new copy
  CHECK(run(10s) == code::failed_precondition);
  view.members.at({1}).state = member_state::left;
  CHECK(run(1min) == code::failed_precondition);
}

TEST_CASE_FIXTURE(newcomer, "store proof: a replica that cannot write does not block its replacement") {
  auto& other = add_member(1);
  list(1);
  CHECK(run(4s) == code::unavailable);
  SUBCASE("it has lost its store") { other.readiness = ready_state::not_ready; }
  SUBCASE("it has crashed") { other.state = member_state::suspect; }
  SUBCASE("it has crashed, and this process is paused") {
    now += 1min;
    CHECK(run(0s) == code::unavailable);
    other.state = member_state::dead;
  }
  SUBCASE("its longer lease keeps it ready") {
    listed.replicas.front().lease = 3s;
    CHECK(run(6s) == code::unavailable);
    other.readiness = ready_state::not_ready;
  }
  CHECK(run(0s) == code::ok);
}

TEST_CASE_FIXTURE(newcomer, "store proof: replicas that start together wait briefly for the oldest") {
  add_member(6).readiness = ready_state::starting;
  SUBCASE("this one is the oldest") { CHECK(run(0s) == code::ok); }
  SUBCASE("the oldest enrolls") {
    add_member(1).readiness = ready_state::starting;
    CHECK(run(200ms) == code::unavailable);
    add_member(1), list(1);
    CHECK(run(0s) == code::ok);
  }
  SUBCASE("the oldest never becomes ready") {
    add_member(1).readiness = ready_state::starting;
    CHECK(run(1s) == code::ok);
  }
}

TEST_CASE_FIXTURE(newcomer, "store proof: of two groups that meet, the larger or else the older serves") {
  list(self);
  REQUIRE(run(0s) == code::ok);
  add_member(6);
  CHECK(run(1min) == code::ok);
  SUBCASE("the other group is larger") { add_member(7); }
  SUBCASE("the other group is older") { view.members.erase({6}), add_member(1); }
  CHECK(run(5s) == code::ok);
  CHECK(run(2s) == code::failed_precondition);
}

TEST_CASE_FIXTURE(newcomer, "store proof: a copy that was accepted during an outage stops serving after it") {
  list(1);
  add_member(1).readiness = ready_state::not_ready;
  REQUIRE(run(0s) == code::ok);
  add_member(1);
  CHECK(run(7s) == code::failed_precondition);
}

TEST_CASE_FIXTURE(newcomer, "store proof: evicted replicas are not another group") {
  list(self), list(1), list(2);
  add_member(1), add_member(2);
  do_heartbeats_arrive = true;
  REQUIRE(run(100ms) == code::ok);
  listed.replicas.resize(1);
  CHECK(run(1min) == code::ok);
}

/// Has run for a while on one store with the newer nodes 6 and 7.
struct veteran : newcomer {
  veteran() {
    list(self), list(6), list(7);
    add_member(6), add_member(7);
    do_heartbeats_arrive = true;
    REQUIRE(run(1min) == code::ok);
  }
};

TEST_CASE_FIXTURE(veteran, "store proof: a proof expires, which costs few reads") {
  const auto before = heartbeat;
  CHECK(run(90s) == code::ok);
  CHECK(heartbeat - before <= 2 * 11);
  do_heartbeats_arrive = false;
  CHECK(run(30s) == code::failed_precondition);
}

TEST_CASE_FIXTURE(veteran, "store proof: replicas on a copy have time to yield, whenever they switch") {
  for (duration delay = 0s; delay < 20s; delay += 500ms) {
    auto other = static_cast<const newcomer&>(*this);
    other.run(delay);
    other.do_heartbeats_arrive = false;
    CHECK(other.run(11s) == code::ok);
  }
}

TEST_CASE_FIXTURE(veteran, "store proof: after an outage, replicas on a copy have time to yield") {
  for (const std::uint32_t number : {6, 7}) view.members.at({number}).readiness = ready_state::not_ready;
  do_heartbeats_arrive = false;
  CHECK(run(1min) == code::ok);
  add_member(6), add_member(7);
  CHECK(run(12s) == code::ok);
}

TEST_CASE_FIXTURE(veteran,
                  "store proof: a replica whose store has just lost data yields to a smaller group") {
  proof.record_rollback();
  CHECK(run(1s) == code::ok);
  SUBCASE("soon afterwards") {
    add_member(8);
    CHECK(run(7s) == code::failed_precondition);
    CHECK(run(1min) == code::failed_precondition);
  }
  SUBCASE("but not later") {
    CHECK(run(1min) == code::ok);
    add_member(8);
    CHECK(run(1min) == code::ok);
  }
}

}  // namespace store_proof_test
