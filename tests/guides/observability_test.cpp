// Tests the code in framework/docs/guides/observability.md.
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "observability.troupe.hpp"

namespace guides::observability {

class orders_service final : public OrdersService {
 public:
  troupe::task<std::string> place(troupe::context& ctx, std::string item) override {
    ctx.log().info("placing an order for {}", item);
    co_return ctx.trace().traceparent();
  }
};

auto place_in_trace(const troupe::client<Orders>& orders, std::string_view traceparent_header) {
  const auto parent = troupe::trace_context::parse(traceparent_header);
  return orders.place("tea").parent_trace(parent.value_or(troupe::trace_context{})).wait();
}

TEST_CASE("observability: a call continues an external trace, and its handler logs") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    const auto orders = sim.host<orders_service>(1);
    const std::string prefix = "00-4bf92f3577b34da6a3ce929d0e0e4736-";

    const auto traced = place_in_trace(orders, prefix + "00f067aa0ba902b7-01");
    CHECK(traced.starts_with(prefix));
    CHECK(sim.log().find("placing an order for tea") != std::string::npos);

    // Without a valid header, the call starts a new trace.
    const auto untraced = place_in_trace(orders, "");
    CHECK(troupe::trace_context::parse(untraced).has_value());
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

}  // namespace guides::observability
