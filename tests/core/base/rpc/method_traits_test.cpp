// Tests the defaults of `method_traits` and the validation of conflicting annotations.
#include <doctest/doctest.h>

#include <troupe/method_traits.hpp>

using namespace troupe;
using namespace troupe::rpc;

TEST_CASE("by default a method is non-idempotent and not hedged and times out after one second") {
  const method_traits defaults;
  CHECK(defaults.idempotency == idempotency::none);
  CHECK(defaults.hedge == hedging::off);
  CHECK(!defaults.hedge_on_stall);
  CHECK_FALSE(defaults.criticality);
  CHECK(defaults.timeout == 1s);
  CHECK(validate(defaults));
}

TEST_CASE("hedging is rejected on a non-idempotent method") {
  method_traits declared{.hedge = hedging::on};
  REQUIRE_FALSE(validate(declared));
  CHECK(validate(declared).error().code == code::invalid_argument);
  CHECK(validate(declared).error().message.find("a non-idempotent method twice") != std::string::npos);
  for (const auto retryable : {idempotency::idempotent, idempotency::read_only}) {
    declared.idempotency = retryable;
    CHECK(validate(declared));
  }
}

TEST_CASE("hedging is rejected if stall hedging is disabled") {
  const method_traits declared{
      .idempotency = idempotency::read_only, .hedge = hedging::on, .hedge_on_stall = stall_hedging::off};
  REQUIRE_FALSE(validate(declared));
  CHECK(validate(declared).error().message.find("$Troupe.hedgeOnStall(false)") != std::string::npos);
}

TEST_CASE("hedging is rejected on a long poll") {
  CHECK_FALSE(validate({.idempotency = idempotency::read_only, .hedge = hedging::on, .is_long_poll = true}));
}
