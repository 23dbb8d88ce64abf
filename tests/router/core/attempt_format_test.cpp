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
    record.fate = fate;
    record.note = std::move(note);
    return outcome_text(record);
  };
  CHECK(text(retry::attempt_outcome::never_sent, "link full") == "not sent: link full");
  CHECK(text(retry::attempt_outcome::bounced) == "bounced, not executed");
  CHECK(text(retry::attempt_outcome::refused, "overloaded") == "refused, not executed: overloaded");
  CHECK(text(retry::attempt_outcome::lost) == "no answer");
  CHECK(text(retry::attempt_outcome::answered) == "OK");
}

TEST_CASE("why another attempt followed, or none, is told by what may be repeated") {
  attempt_record first;
  first.node = {1};
  first.fate = retry::attempt_outcome::lost;
  first.ended = time_point{5s};
  attempt_record next;
  next.node = {2};
  next.started = time_point{6s};
  CHECK(sequel_text(first, &next, rpc::safety::read_only) == "tried elsewhere: the method changes nothing");
  CHECK(sequel_text(first, &next, rpc::safety::idempotent) == "tried elsewhere: the method is idempotent");
  CHECK(sequel_text(first, nullptr, rpc::safety::idempotent) ==
        "not repeated: replicas, attempts, budget or time were used up");
  CHECK(sequel_text(first, nullptr, rpc::safety::unsafe) ==
        "not repeated: it may have been executed, and the method is unsafe");
  next.node = {1};
  CHECK(sequel_text(first, &next, rpc::safety::idempotent) == "tried again there: the method is idempotent");
  next.started = time_point{4s};
  CHECK(sequel_text(first, &next, rpc::safety::idempotent) ==
        "a backup was started elsewhere while it did not answer");
  first.fate = retry::attempt_outcome::answered;
  CHECK(sequel_text(first, nullptr, rpc::safety::unsafe) == "its answer is the call's");
}
