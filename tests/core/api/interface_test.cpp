// Tests generated code: schema evolution (added parameters and methods) and combinations of annotations.
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "combinations.troupe.hpp"
#include "core/api/lab.hpp"
#include "grown.troupe.hpp"

using namespace troupe;

namespace {

class old_till_service : public grown::TillService {
 public:
  task<std::string> price(context&, std::string item, std::uint32_t count, std::string unit,
                          std::vector<std::string>) override {
    co_return std::to_string(count) + " " + unit + " " + item;
  }
};

class new_till_service final : public old_till_service {
  task<std::uint32_t> refund(context& ctx) override { co_return ctx.attempt(); }
};

}  // namespace

TEST_CASE("trailing arguments that have a default value may be omitted") {
  node server(lab::options_of("here"));
  server.host<old_till_service>();
  const auto price_line = [&](auto... arguments) {
    return server.client<grown::Till>().price(arguments...).wait();
  };
  CHECK(price_line("tea") == "1 kg tea");
  CHECK(price_line("tea", 2u) == "2 kg tea");
  CHECK(price_line("tea", 2u, "g") == "2 g tea");
}

TEST_CASE("a call is not routed to a replica that does not implement the method") {
  node old_replica(lab::options_of("here"));
  node new_replica(lab::options_of("there", {lab::address_of(old_replica)}));
  old_replica.host<old_till_service>();
  new_replica.host<new_till_service>();
  const auto till = old_replica.client<grown::Till>();
  REQUIRE(
      lab::eventually([&] { return bool(till.refund().to_node(new_replica.self().node).result().wait()); }));
  for (int i = 0; i < 20; ++i) CHECK(till.refund().wait() == 1);  // the first attempt
  CHECK(till.refund().to_node(old_replica.self().node).result().wait().error().code == code::unimplemented);
}

TEST_CASE("every valid combination of annotations compiles and appears in the method's descriptor") {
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
