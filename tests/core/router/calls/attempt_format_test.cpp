// Tests for the strings that describe an attempt's outcome and the router's next step.
#include "router/calls/attempt_format.hpp"

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::router;

}  // namespace

TEST_CASE("an attempt's description consists of its outcome and its note") {
  attempt_record record;
  const auto describe = [&](rpc::attempt_outcome outcome, std::string note = {}) {
    record.outcome = outcome;
    record.note = std::move(note);
    return describe_outcome(record);
  };
  CHECK(describe(rpc::attempt_outcome::never_sent, "link full") == "not sent: link full");
  CHECK(describe(rpc::attempt_outcome::redirected) == "redirected, not executed");
  CHECK(describe(rpc::attempt_outcome::rejected, "overloaded") == "rejected, not executed: overloaded");
  CHECK(describe(rpc::attempt_outcome::lost) == "no response");
  CHECK(describe(rpc::attempt_outcome::responded) == "OK");
}

TEST_CASE("the description of the next step explains why the call was or was not retried") {
  attempt_record first;
  first.node = {1};
  first.outcome = rpc::attempt_outcome::lost;
  first.ended = time_point{5s};
  attempt_record next;
  next.node = {2};
  next.started = time_point{6s};
  CHECK(describe_next_step(first, &next, rpc::idempotency::read_only) ==
        "retried on another replica: the method is read-only");
  CHECK(describe_next_step(first, &next, rpc::idempotency::idempotent) ==
        "retried on another replica: the method is idempotent");
  CHECK(describe_next_step(first, nullptr, rpc::idempotency::idempotent) ==
        "no further attempt: out of replicas, attempts, retry budget or time");
  CHECK(describe_next_step(first, nullptr, rpc::idempotency::none) ==
        "not retried: the request may have been executed, and the method is non-idempotent");
  next.node = {1};
  CHECK(describe_next_step(first, &next, rpc::idempotency::idempotent) ==
        "retried on the same replica: the method is idempotent");
  next.started = time_point{4s};
  CHECK(describe_next_step(first, &next, rpc::idempotency::idempotent) ==
        "hedged on another replica while waiting for a response");
  first.outcome = rpc::attempt_outcome::rejected;
  first.is_final = true;
  CHECK(describe_next_step(first, nullptr, rpc::idempotency::idempotent) ==
        "not retried: the rejection is final");
  first.outcome = rpc::attempt_outcome::responded;
  CHECK(describe_next_step(first, nullptr, rpc::idempotency::none) ==
        "this response is the result of the call");
}
