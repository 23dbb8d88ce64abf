// What a method declares: the defaults, and what contradicts itself.
#include <doctest/doctest.h>

#include <troupe/rpc/method_traits.hpp>

using namespace troupe;
using namespace troupe::rpc;

TEST_CASE("a method of which nothing is declared is non-idempotent, not hedged, and has a second") {
  const method_traits silent;
  CHECK(silent.idempotency == idempotency::none);
  CHECK(silent.hedge == hedging::off);
  CHECK(silent.hedge_on_stall == stall_hedging::on);
  CHECK_FALSE(silent.criticality);
  CHECK(silent.timeout == 1s);
  CHECK(validate(silent));
}

TEST_CASE("hedging and a non-idempotent method contradict each other") {
  method_traits declared{.hedge = hedging::on};
  REQUIRE_FALSE(validate(declared));
  CHECK(validate(declared).error().code == code::invalid_argument);
  CHECK(validate(declared).error().message.find("a non-idempotent method twice") != std::string::npos);
  for (const auto sound : {idempotency::idempotent, idempotency::read_only}) {
    declared.idempotency = sound;
    CHECK(validate(declared));
  }
}

TEST_CASE("hedging and no second attempt contradict each other") {
  const method_traits declared{
      .idempotency = idempotency::read_only, .hedge = hedging::on, .hedge_on_stall = stall_hedging::off};
  REQUIRE_FALSE(validate(declared));
  CHECK(validate(declared).error().message.find("$Troupe.hedgeOnStall(false)") != std::string::npos);
}
