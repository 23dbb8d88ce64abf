// Tests the rules by which an actor recognizes the retries of its calls, both in its head row and in entries.
#include <doctest/doctest.h>

#include "manager_fixture.hpp"

namespace call_log_test {

using namespace troupe;
using namespace troupe::test;
using namespace troupe::virtual_actors;

struct call_log_fixture : manager_fixture {
  call_log_fixture() : manager_fixture({.lease = 1min}, 1, 1, /*result_limit=*/100'000) { advance(1min); }

  call_identity numbered(std::uint64_t sequence, std::uint64_t oldest_open,
                         const std::string& caller = "ann") {
    return {.caller = caller + '\0',
            .sequence = sequence,
            .oldest_open = oldest_open,
            .keep_until = to_micros(now.time_since_epoch() + 1000h + 10min)};
  }
  void record(const call_identity& identity, call_outcome ending = call_outcome::COMPLETED) {
    const cells::Item results{.note = std::string(result_bytes, 'x')};
    const auto write = [&](auto target) { detail::write_pointer(target, results); };
    const logged_call logged{identity, ending, flat_struct::written_by(write)};
    CHECK(run([&](activation& actor) { return record_call(actor.storage(), logged); }) == "");
  }
  /// Returns "run", "replay" or the name of the error's code. It reloads the actor first.
  std::string decide(const call_identity& attempt) {
    run([](activation& actor) { return actor.end("reload"), do_nothing(); });
    std::string decision;
    run([&](activation& actor) -> task<> {
      const auto earlier = co_await check_call(actor.storage(), attempt);
      decision = !earlier ? to_string(earlier.error().code) : *earlier ? "replay" : "run";
    });
    return decision;
  }
  std::size_t count_entries() {
    std::size_t count = 0;
    store->read({.range = {service, "1", "", "x"}, .limit = 1000},
                [&](const auto& page) { count = page->entries.size(); });
    return count;
  }

  std::size_t result_bytes = 8;
};

TEST_CASE("the call log keeps only unfinished calls, and rejects late attempts of the others") {
  call_log_fixture calls;
  SUBCASE("the results fit into the head row") {}
  SUBCASE("the results are entries") { calls.result_bytes = 2000; }
  calls.record(calls.numbered(1, 1));
  calls.record(calls.numbered(2, 1));
  CHECK(calls.count_entries() == (calls.result_bytes > 1000 ? 3 : 0));
  CHECK(calls.decide(calls.numbered(1, 1)) == "replay");
  CHECK(calls.decide(calls.numbered(1, 1, "bob")) == "run");
  calls.result_bytes = 8;
  calls.record(calls.numbered(3, 3));
  CHECK(calls.count_entries() <= 1);
  CHECK(calls.decide(calls.numbered(3, 3)) == "replay");
  CHECK(calls.decide(calls.numbered(2, 1)) == "ABORTED");
  calls.advance(12min);
  CHECK(calls.count_entries() == 0);
}

TEST_CASE("a write drops the settled calls of other callers, unless one of them rejects a late attempt") {
  call_log_fixture calls;
  const auto settle = [&](const std::string& caller, rpc::sequence_range range) {
    calls.run([&](activation& actor) {
      return actor.storage().runtime().settled.add(caller + '\0', range, calls.now), do_nothing();
    });
  };
  auto after_loss = calls.numbered(2, 2);
  after_loss.follows_loss = true;
  calls.record(after_loss);
  settle("ann", {2, 3});
  for (int caller = 0; caller < 100; ++caller) {
    calls.record(calls.numbered(7, 7, std::to_string(caller)));
    if (caller > 0) settle(std::to_string(caller), {1, 8});
  }
  CHECK(calls.count_entries() == 0);
  CHECK(calls.decide(calls.numbered(1, 1)) == "ABORTED");
  CHECK(calls.decide(calls.numbered(7, 7, "0")) == "replay");
}

TEST_CASE("the reports of settled calls take bounded memory") {
  settled_calls settled;
  const time_point start{1h};
  for (std::uint64_t first = 0; first < 1000; first += 10) settled.add("ann", {first, first + 5}, start);
  CHECK(settled.contains("ann", 994));
  CHECK_FALSE(settled.contains("ann", 995));
  CHECK_FALSE(settled.contains("ann", 4));
  for (std::size_t i = 0; i < settled_calls::max_callers; ++i) settled.add(std::to_string(i), {1, 2}, start);
  settled.add("bob", {1, 2}, start);
  CHECK_FALSE(settled.contains("bob", 1));
  settled.add("bob", {1, 2}, start + 11min);
  CHECK(settled.contains("bob", 1));
  CHECK_FALSE(settled.contains("ann", 994));
}

TEST_CASE("after a failed attempt the call log admits later attempts but not earlier ones") {
  call_log_fixture calls;
  SUBCASE("in the head row") {}
  SUBCASE("in an entry") { calls.result_bytes = 2000; }
  auto attempt = calls.numbered(1, 1);
  attempt.lost_attempts = 1;
  calls.record(attempt, call_outcome::NO_EFFECT);
  CHECK(calls.decide(attempt) == "run");
  CHECK(calls.decide(calls.numbered(1, 1)) == "ABORTED");
  calls.record(attempt, call_outcome::PARTIAL);
  CHECK(calls.decide(attempt) == "ABORTED");
  calls.result_bytes = 2008 - calls.result_bytes;
  calls.record(attempt);
  CHECK(calls.decide(attempt) == "replay");
}

TEST_CASE("an idempotency key outlives its call until it expires") {
  call_log_fixture calls;
  auto keyed = calls.numbered(1, 1);
  keyed.idempotency_key = "order 7";
  calls.record(keyed);
  calls.record(calls.numbered(2, 2));
  keyed.caller = "another gateway";
  CHECK(calls.decide(keyed) == "replay");
  keyed.fingerprint = 1;
  CHECK(calls.decide(keyed) == "FAILED_PRECONDITION");
  calls.advance(10min);
  CHECK(calls.decide(keyed) == "run");
}

TEST_CASE("the stored results of one principal are limited in bytes, and affect no other") {
  call_log_fixture calls;
  calls.result_bytes = 10'000;
  bool has_keys = false;
  SUBCASE("it never acknowledges its calls") {}
  SUBCASE("it uses idempotency keys") { has_keys = true; }
  const auto attempt = [&](std::uint64_t sequence, std::uint64_t account) {
    auto identity = calls.numbered(sequence, 1, std::to_string(account));
    identity.account = account;
    if (has_keys) identity.idempotency_key = std::to_string(sequence);
    return identity;
  };
  std::uint64_t sequence = 1;
  for (; calls.decide(attempt(sequence, 7)) == "run" && sequence < 20; ++sequence)
    calls.record(attempt(sequence, 7));
  CHECK(sequence == 11);
  CHECK(calls.decide(attempt(sequence, 7)) == "RESOURCE_EXHAUSTED");
  CHECK(calls.decide(attempt(1, 7)) == "replay");
  CHECK(calls.decide(attempt(sequence, 8)) == "run");
  calls.advance(12min);
  CHECK(calls.decide(attempt(sequence, 7)) == "run");
  CHECK(calls.count_entries() == 0);
}

TEST_CASE("a client that acknowledges its calls never reaches its limit") {
  call_log_fixture calls;
  calls.result_bytes = 10'000;
  for (std::uint64_t sequence = 3; sequence < 100; ++sequence) {
    auto attempt = calls.numbered(sequence, sequence - 2);
    attempt.account = 7;
    REQUIRE(calls.decide(attempt) == "run");
    calls.record(attempt);
  }
  CHECK(calls.count_entries() == 5);  // three calls, their caller and its usage
}

}  // namespace call_log_test
