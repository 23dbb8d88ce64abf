// The words for what became of an attempt.
#include "router/core/attempt_format.hpp"

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::router;

}  // namespace

TEST_CASE("what became of an attempt is told by how far it got, and by its note") {
  attempt_record record;
  const auto text = [&](retry::attempt_outcome fate, std::string note = {}) {
    record.outcome = fate;
    record.note = std::move(note);
    return outcome_text(record);
  };
  CHECK(text(retry::attempt_outcome::never_sent, "link full") == "not sent: link full");
  CHECK(text(retry::attempt_outcome::redirected) == "redirected, not executed");
  CHECK(text(retry::attempt_outcome::rejected, "overloaded") == "rejected, not executed: overloaded");
  CHECK(text(retry::attempt_outcome::lost) == "no response");
  CHECK(text(retry::attempt_outcome::responded) == "OK");
}

TEST_CASE("why another attempt followed, or none, is told by what may be repeated") {
  attempt_record first;
  first.node = {1};
  first.outcome = retry::attempt_outcome::lost;
  first.ended = time_point{5s};
  attempt_record next;
  next.node = {2};
  next.started = time_point{6s};
  CHECK(sequel_text(first, &next, rpc::idempotency::read_only) ==
        "tried elsewhere: the method changes nothing");
  CHECK(sequel_text(first, &next, rpc::idempotency::idempotent) ==
        "tried elsewhere: the method is idempotent");
  CHECK(sequel_text(first, nullptr, rpc::idempotency::idempotent) ==
        "not repeated: replicas, attempts, budget or time were used up");
  CHECK(sequel_text(first, nullptr, rpc::idempotency::none) ==
        "not repeated: it may have been executed, and the method is non-idempotent");
  next.node = {1};
  CHECK(sequel_text(first, &next, rpc::idempotency::idempotent) ==
        "tried again there: the method is idempotent");
  next.started = time_point{4s};
  CHECK(sequel_text(first, &next, rpc::idempotency::idempotent) ==
        "a backup was started elsewhere while it did not answer");
  first.outcome = retry::attempt_outcome::responded;
  CHECK(sequel_text(first, nullptr, rpc::idempotency::none) == "its answer is the call's");
}
