// Calls of virtual actors, which one replica alone executes.
#include <doctest/doctest.h>

#include "router_fixture.hpp"
#include "virtual_actors/sharding/shards.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

struct owner_fixture : router_fixture {
  owner_fixture() {
    connected(3);
    core.declare_policy(echo, rpc::owner_policy);
  }
  /// Where it goes.
  node_id call_key(std::uint64_t key, rpc::idempotency idempotency = rpc::idempotency::none) {
    auto wanted = spec(idempotency, 10s);
    wanted.affinity = key;
    core.begin(wanted, now, out);
    return asked();
  }
  node_id asked() const { return last<send_attempt>().to; }
  void moved(node_id to) {
    core.answered(last<send_attempt>().attempt,
                  {.outcome = retry::attempt_outcome::redirected,
                   .code = code::unavailable,
                   .message = "moved",
                   .owner = to},
                  now, out);
  }
  /// Key 7 is known to be that one's.
  void settle_at(int number) {
    call_key(7);
    moved(node_number(number));
    pass(10ms);
    answer(last<send_attempt>().attempt);
    out.clear();
  }
};

}  // namespace

TEST_CASE("a caller that was told nothing finds nearly every owner at once") {
  owner_fixture it;
  const auto owners = sharding::place({{{node_number(1)}, {node_number(2)}, {node_number(3)}}});
  int found = 0;
  for (std::uint64_t key = 0; key < owners.size(); ++key, it.out.clear())
    found += it.call_key(key) == owners[key];
  CHECK(found > 970);
}

TEST_CASE("moved leads a non-idempotent call on at once, and all later ones of its shard") {
  owner_fixture it;
  it.settle_at(1);
  it.call_key(7);
  it.moved(node_number(2));
  CHECK(it.asked() == node_number(2));
  CHECK(it.call_key(7 + sharding::shard_count) == node_number(2));
}

TEST_CASE("while its owner is out of reach, others are asked now and then, for free, until one has the key") {
  owner_fixture it;
  it.settle_at(1);
  it.down(1);
  it.call_key(7);
  for (const auto end = it.now + 5s; it.now < end;) {
    REQUIRE(it.asked() != node_number(1));
    const auto before = it.transmits();
    for (it.moved(node_number(1)); it.transmits() == before; it.pass(1ms)) REQUIRE(it.finishes() == 0);
  }
  CHECK(it.transmits() < 100);
  CHECK(it.core.counted().failovers == 0);
  const auto heir = it.asked();
  it.answer(it.last<send_attempt>().attempt);
  CHECK(it.call_key(7) == heir);
}

TEST_CASE(
    "a slow or silent owner gets no backup; once it is gone a safe call goes on, and a non-idempotent one "
    "does "
    "not") {
  owner_fixture it;
  it.settle_at(1);
  it.call_key(7, rpc::idempotency::idempotent);
  it.call_key(7);
  it.core.fell_silent(node_number(1), it.now, it.out);
  it.pass(5s);
  CHECK(it.transmits() == 2);
  it.change(1, node_status::gone);
  it.pass(100ms);
  CHECK(it.transmits() == 3);
  CHECK(it.asked() != node_number(1));
}

TEST_CASE("an owner that is overloaded is not gone around, and holds back no call of another") {
  owner_fixture it;
  it.settle_at(1);
  for (int i = 0; i < 500; ++i, it.out.clear(), it.pass(10ms)) {
    REQUIRE(it.call_key(7) == node_number(1));
    it.refuse_for_good(it.last<send_attempt>().attempt);
    REQUIRE(it.finishes() == 1);
  }
  CHECK(it.core.counted().throttled == 0);
}

TEST_CASE("safe calls that are lost with their owner all go on, however many they are") {
  owner_fixture it;
  it.settle_at(1);
  for (int i = 0; i < 1000; ++i) it.call_key(7, rpc::idempotency::read_only);
  it.down(1);
  it.pass(100ms);
  CHECK(it.transmits() == 2000);
}

TEST_CASE("an owner that drains is asked only on another replica's word") {
  owner_fixture it;
  it.settle_at(1);
  it.change(1, node_status::draining);
  it.call_key(7);
  for (int i = 0; i < 5; ++i, it.pass(200ms)) {
    CHECK(it.asked() != node_number(1));
    it.moved({});
  }
  it.moved(node_number(1));
  it.pass(200ms);
  CHECK(it.asked() == node_number(1));
}

TEST_CASE("a call that is refused until its deadline ends with the reason, as one that was not executed") {
  for (duration way = 1ms; way < 100ms; way += 7ms) {
    owner_fixture it;
    it.call_key(7);
    for (std::size_t refused = 0; it.finishes() == 0; it.pass(1ms))
      if (refused < it.transmits()) ++refused, it.pass(way), it.moved({});
    CHECK(it.last<finish>().failure.code == code::unavailable);
  }
}
