// What generated code does for an interface that has grown.
#include <doctest/doctest.h>

#include "api/lab.hpp"
#include "combinations.troupe.hpp"
#include "grown.troupe.hpp"

using namespace troupe;

namespace {

class old_till : public grown::TillService {
 public:
  task<> price(context&, PriceParams::Reader params, PriceResults::Builder results) override {
    results.setLine(kj::str(params.getCount(), " ", params.getUnit(), " ", params.getItem()));
    co_return;
  }
};

class new_till final : public old_till {
  task<> refund(context& ctx, RefundParams::Reader, RefundResults::Builder results) override {
    results.setAttempt(ctx.attempt());
    co_return;
  }
};

}  // namespace

TEST_CASE("arguments with a default may be left out from the end") {
  node here(lab::options_of("here"));
  here.host<old_till>();
  const auto line_of = [&](auto... arguments) {
    const auto reply = here.client<grown::Till>().price(arguments...).wait();
    return std::string(reply.value().getLine().cStr());
  };
  CHECK(line_of("tea") == "1 kg tea");
  CHECK(line_of("tea", 2u) == "2 kg tea");
  CHECK(line_of("tea", 2u, "g") == "2 g tea");
}

TEST_CASE("a replica is not asked for a method that its class does not override") {
  node here(lab::options_of("here"));
  node there(lab::options_of("there", {lab::address_of(here)}));
  here.host<old_till>();
  there.host<new_till>();
  const auto till = here.client<grown::Till>();
  REQUIRE(lab::eventually([&] { return bool(till.refund().to_node(there.self().node).wait()); }));
  for (int i = 0; i < 20; ++i) {
    const auto reply = till.refund().wait();
    CHECK(reply.value().getAttempt() == 1);
  }
  CHECK(till.refund().to_node(here.self().node).wait().error().code == code::unimplemented);
}

TEST_CASE("every valid combination of annotations compiles and reaches the method's descriptor") {
  const auto methods = combinations::TraitsService::descriptor().methods;
  CHECK(methods.size() == 80);
  for (const auto& method : methods) {
    CAPTURE(std::string(method.name));
    const auto bits = std::stoul(std::string(method.name.substr(std::string_view("traits").size())));
    rpc::method_traits expected;
    if ((bits & 1) != 0) expected.idempotency = rpc::idempotency::idempotent;
    if ((bits & 2) != 0) expected.hedge = hedging::on;
    if ((bits & 4) != 0) expected.hedge_on_stall = rpc::stall_hedging::off;
    if ((bits & 8) != 0) expected.criticality = criticality::critical;
    if ((bits & 16) != 0) expected.on_call_cycle = rpc::call_cycle::reject;
    if ((bits & 32) != 0) expected.timeout = std::chrono::seconds(5);
    if ((bits & 64) != 0) expected.stream_idle_timeout = rpc::method_traits::idle_duration(30);
    CHECK(method.traits == expected);
  }
  CHECK(combinations::ShapesService::descriptor().methods.size() == 20);
}
