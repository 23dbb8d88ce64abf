// Tests the annotation table: how each method annotation is parsed, displayed and emitted as C++.
#include "base/rpc/annotation_table.hpp"

#include <set>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::rpc;

namespace {

const declared_trait& trait(std::string_view name) {
  for (const auto& entry : declared_traits())
    if (entry.name == name) return entry;
  FAIL("unknown trait: " << name);
  return declared_traits().front();
}

/// Returns the traits of a method that has only the given annotation.
method_traits parse_trait(std::string_view name, annotation_value value) {
  method_traits traits;
  REQUIRE(trait(name).read(value, traits));
  return traits;
}

std::string parse_error(std::string_view name, annotation_value value) {
  method_traits traits;
  const auto status = trait(name).read(value, traits);
  REQUIRE_FALSE(status);
  CHECK(traits == method_traits());  // a failed parse leaves the traits unchanged
  return status.error().message;
}

}  // namespace

TEST_CASE("every trait has a unique name and annotation ID") {
  std::set<std::string_view> names;
  std::set<std::uint64_t> ids;
  for (const auto& entry : declared_traits()) {
    names.insert(entry.name);
    ids.insert(entry.annotation);
  }
  CHECK(names == std::set<std::string_view>{"idempotency", "hedge", "hedgeOnStall", "longPoll", "criticality",
                                            "onCallCycle", "timeout", "streamIdleTimeout"});
  CHECK(ids.size() == names.size());
}

TEST_CASE("an annotation's value is parsed into its trait") {
  CHECK(parse_trait("idempotency", std::int64_t{2}).idempotency == idempotency::read_only);
  CHECK(parse_trait("hedge", true).hedge == hedging::on);
  CHECK(parse_trait("hedge", false).hedge == hedging::off);
  CHECK(parse_trait("hedgeOnStall", false).hedge_on_stall == stall_hedging::off);
  CHECK(parse_trait("longPoll", true).is_long_poll);
  CHECK(parse_trait("criticality", std::int64_t{0}).criticality == criticality::sheddable);
  CHECK(parse_trait("onCallCycle", std::int64_t{2}).on_call_cycle == call_cycle::reject);
  CHECK(parse_trait("timeout", std::string_view("250ms")).timeout == 250ms);
  CHECK(parse_trait("streamIdleTimeout", std::string_view("2m")).stream_idle_timeout == 120s);
}

TEST_CASE("an unknown enumerant or a value of the wrong type is rejected") {
  for (const auto* name : {"idempotency", "criticality"}) {
    CHECK(parse_error(name, std::int64_t{3}).find("unknown enumerant number 3") != std::string::npos);
    CHECK(parse_error(name, true).find("wrong type") != std::string::npos);
  }
  CHECK(parse_error("hedge", std::int64_t{1}).find("wrong type") != std::string::npos);
  CHECK(parse_error("timeout", std::int64_t{1}).find("wrong type") != std::string::npos);
}

TEST_CASE("a timeout must be a positive duration") {
  CHECK(parse_error("timeout", std::string_view("fast")).find("'fast' is not a valid duration") == 0);
  CHECK(parse_error("timeout", std::string_view("0s"))
            .find("'0s' is not a valid timeout; use a positive duration") == 0);
}

TEST_CASE("a stream idle timeout must be a whole number of seconds within its bounds") {
  for (const auto* value : {"500ms", "1500ms", "19h"})
    CHECK(parse_error("streamIdleTimeout", std::string_view(value))
              .find("must be a whole number of seconds from 1s to 18h") != std::string::npos);
  CHECK(trait("streamIdleTimeout").format(parse_trait("streamIdleTimeout", std::string_view("30s"))) ==
        "30 s");
  CHECK(trait("streamIdleTimeout").format({}) == "-");
}

TEST_CASE("a trait is formatted as display text and as a C++ expression") {
  const method_traits declared{.idempotency = idempotency::read_only,
                               .hedge = hedging::on,
                               .criticality = criticality::critical,
                               .timeout = 300ms};
  CHECK(trait("idempotency").format(declared) == "readOnly");
  CHECK(trait("idempotency").expression(declared) == "::troupe::rpc::idempotency::read_only");
  CHECK(trait("hedge").format(declared) == "on");
  CHECK(trait("hedge").expression(declared) == "::troupe::rpc::hedging::on");
  CHECK(trait("hedgeOnStall").format({.idempotency = idempotency::read_only}) == "on");
  CHECK(trait("hedgeOnStall").format({.idempotency = idempotency::idempotent}) == "off");
  CHECK(trait("hedgeOnStall").expression({.hedge_on_stall = stall_hedging::off}) ==
        "::troupe::rpc::stall_hedging::off");
  CHECK(trait("criticality").format(declared) == "critical");
  CHECK(trait("criticality").format({}) == "-");
  CHECK(trait("criticality").expression(declared) == "::troupe::rpc::criticality::critical");
  CHECK(trait("timeout").format(declared) == "300 ms");
}

TEST_CASE("a duration's C++ expression uses the largest unit that represents it exactly") {
  const auto expression_for = [](duration value) { return trait("timeout").expression({.timeout = value}); };
  CHECK(expression_for(120s) == "std::chrono::seconds(120)");
  CHECK(expression_for(1500ms) == "std::chrono::milliseconds(1500)");
  CHECK(expression_for(250us) == "std::chrono::microseconds(250)");
  CHECK(expression_for(7ns) == "std::chrono::nanoseconds(7)");
}
