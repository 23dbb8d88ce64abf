// Tests the rules by which an actor recognizes the retries of its calls.
#include "virtual_actors/call_log.hpp"

#include <doctest/doctest.h>

#include "virtual_actors/actor_record.hpp"

namespace {

using namespace troupe;
using namespace troupe::virtual_actors;

call_identity numbered(std::uint64_t sequence, std::uint64_t oldest_open, std::string caller = "ann") {
  return {.caller = std::move(caller), .sequence = sequence, .oldest_open = oldest_open, .keep_until = 100};
}

/// Returns "run", "replay" or the name of the error's code.
std::string decide(const call_log& calls, const call_identity& attempt, std::uint64_t now = 0) {
  const auto earlier = calls.check(attempt, now);
  return !earlier ? to_string(earlier.error().code) : *earlier != nullptr ? "replay" : "run";
}

call_log after_reload(const call_log& calls) {
  return actor_record::parse(actor_record{.calls = calls}.serialize().value()).value().calls;
}

}  // namespace

TEST_CASE("the call log keeps only unfinished calls, and rejects late attempts of the others") {
  call_log calls;
  calls.record({numbered(1, 1), call_outcome::completed}, 0);
  calls.record({numbered(2, 1), call_outcome::completed}, 0);
  CHECK(decide(after_reload(calls), numbered(1, 1)) == "replay");
  CHECK(decide(calls, numbered(1, 1, "bob")) == "run");
  calls.record({numbered(3, 3), call_outcome::unchanged}, 0);
  CHECK(calls.entries.size() == 1);
  CHECK(decide(calls, numbered(3, 3)) == "replay");
  CHECK(decide(after_reload(calls), numbered(3, 3)) == "run");
  CHECK(decide(after_reload(calls), numbered(2, 1)) == "ABORTED");
}

TEST_CASE("after a failed attempt the call log admits later attempts but not earlier ones") {
  call_log calls;
  auto attempt = numbered(1, 1);
  attempt.lost_attempts = 1;
  calls.record({attempt, call_outcome::no_effect}, 0);
  CHECK(decide(after_reload(calls), attempt) == "run");
  CHECK(decide(after_reload(calls), numbered(1, 1)) == "ABORTED");
  calls.record({attempt, call_outcome::partial}, 0);
  CHECK(decide(after_reload(calls), attempt) == "ABORTED");
}

TEST_CASE("an idempotency key outlives its call until it expires") {
  call_log calls;
  auto keyed = numbered(1, 1);
  keyed.idempotency_key = "order 7";
  calls.record({keyed, call_outcome::completed}, 0);
  calls.record({numbered(2, 2), call_outcome::completed}, 0);
  keyed.caller = "another gateway";
  CHECK(decide(after_reload(calls), keyed) == "replay");
  CHECK(decide(calls, keyed, 101) == "run");
  keyed.fingerprint = 1;
  CHECK(decide(calls, keyed) == "FAILED_PRECONDITION");
}

TEST_CASE("one client cannot fill the call log") {
  call_log calls;
  auto attempt = numbered(1, 1);
  for (attempt.client = 7; decide(calls, attempt) == "run"; ++attempt.sequence) calls.record({attempt}, 0);
  CHECK(calls.entries.size() == call_log::max_entries_per_client);
  CHECK(decide(after_reload(calls), attempt) == "RESOURCE_EXHAUSTED");
  attempt.client = 8;
  CHECK(decide(calls, attempt) == "run");
}

TEST_CASE("a full call log rejects new callers until entries expire") {
  call_log calls;
  for (std::size_t i = 0; i < call_log::max_entries; ++i)
    calls.entries.push_back(std::make_shared<logged_call>(logged_call{numbered(1, 1, std::to_string(i))}));
  CHECK(decide(calls, numbered(1, 1)) == "RESOURCE_EXHAUSTED");
  CHECK(decide(calls, numbered(2, 2, "7")) == "run");
  CHECK(decide(calls, numbered(1, 1), 101) == "run");
  calls.record({numbered(1, 1)}, 101);
  CHECK(calls.entries.size() == 1);
}
