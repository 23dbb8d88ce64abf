#include <memory>
#include <string>

#include <doctest/doctest.h>

#include <troupe/result.hpp>

#include "support/forked.hpp"

using namespace troupe;
using test::run_forked;

namespace {

result<int> half_of(int number) {
  if (number % 2 != 0) return {code::invalid_argument, std::to_string(number) + " is odd"};
  return number / 2;
}

template <class Result>
concept has_arrow = requires {
  std::declval<Result>()->size();
};

static_assert(has_arrow<result<std::string>&> && has_arrow<const result<std::string>&>);
static_assert(!has_arrow<result<std::string>>, "a loop over a member of a temporary result would dangle");

}  // namespace

TEST_CASE("a result holds either a value or an error") {
  const auto success = half_of(8);
  REQUIRE(success);
  CHECK(*success == 4);
  const auto failure = half_of(7);
  REQUIRE_FALSE(failure);
  CHECK(failure.error().code == code::invalid_argument);
  CHECK(failure.error().message == "7 is odd");
}

TEST_CASE("a void result is successful unless it is constructed with an error") {
  result<void> success;
  CHECK(success);
  result<void> failure{code::unavailable, "gone"};
  REQUIRE_FALSE(failure);
  CHECK(failure.error() == error{code::unavailable, "gone"});
}

TEST_CASE("a move-only value can be moved out of a result") {
  result<std::unique_ptr<int>> outcome(std::make_unique<int>(5));
  const std::unique_ptr<int> value = *std::move(outcome);
  CHECK(*value == 5);
}

TEST_CASE("the value of a result can be modified in place") {
  result<std::string> outcome(std::string("ann"));
  outcome->append("a");
  *outcome += "!";
  CHECK(outcome.value() == "anna!");
}

TEST_CASE("a violated invariant aborts the process and prints its condition") {
  CHECK_FALSE(run_forked([] { TROUPE_INVARIANT(1 + 1 == 2); }).aborted);
  const auto violation = run_forked([] { TROUPE_INVARIANT(1 + 1 == 3); });
  CHECK(violation.aborted);
  CHECK(violation.stderr_text.find("1 + 1 == 3") != std::string::npos);
}

TEST_CASE("status codes have the same names and numbers as in gRPC") {
  CHECK(to_string(code::ok) == "OK");
  CHECK(to_string(code::deadline_exceeded) == "DEADLINE_EXCEEDED");
  CHECK(static_cast<int>(code::unavailable) == 14);
  CHECK(to_string(code::unavailable) == "UNAVAILABLE");
  CHECK(static_cast<int>(code::unauthenticated) == 16);
  CHECK(to_string(code::unauthenticated) == "UNAUTHENTICATED");
  CHECK(to_string(static_cast<code>(17)) == "CODE_17");
}

TEST_CASE("an unrecognized status code from the wire is mapped to unknown") {
  CHECK(code_from_wire(14) == code::unavailable);
  CHECK(code_from_wire(17) == code::unknown);
  CHECK(code_from_wire(65535) == code::unknown);
}

TEST_CASE("describe returns the status code followed by the message if there is one") {
  CHECK(error{code::unavailable, "no replica of shop.Cart is known"}.describe() ==
        "UNAVAILABLE: no replica of shop.Cart is known");
  CHECK(error{code::cancelled, ""}.describe() == "CANCELLED");
}

TEST_CASE("reading the value of a failed result throws an exception that includes the error") {
  const result<std::string> failed(code::unavailable, "no replica is known");
  CHECK_THROWS_WITH_AS((void)failed->size(),
                       "cannot read the value of a failed result; check the result first. It failed with "
                       "UNAVAILABLE: no replica is known",
                       bad_result_access);
}

TEST_CASE("reading the error of a successful result throws") {
  CHECK_THROWS_AS((void)result<int>(1).error(), bad_result_access);
  CHECK_THROWS_AS((void)result<void>().error(), bad_result_access);
}
