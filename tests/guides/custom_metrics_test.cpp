// Tests the metrics code in framework/docs/guides/custom-metrics.md. The code for spans needs a
// collector, so it is in tests/components/monitoring/custom_spans_test.cpp.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "custom_metrics.troupe.hpp"

namespace guides::custom_metrics {

class orders_service final : public OrdersService {
 public:
  explicit orders_service(const troupe::metrics::registry& metrics)
      : placed_(metrics.counter_family("shop_orders_total", "Orders placed", {"country"})),
        open_(metrics.gauge("shop_open_orders", "Orders that have not shipped")),
        value_(metrics.histogram("shop_order_value_euros", "The value of orders", {10, 50, 250})) {}

  troupe::task<> place(troupe::context&, std::string country, std::uint32_t cents) override {
    placed_.with(country).increment();
    open_.increment();
    value_.observe(cents / 100.0);
    co_return;
  }

  troupe::task<> cancel(troupe::context& ctx) override {
    ctx.metrics().counter("shop_cancellations_total", "Orders cancelled").increment();
    open_.decrement();
    co_return;
  }

 private:
  troupe::metrics::family<troupe::metrics::counter> placed_;
  troupe::metrics::gauge open_;
  troupe::metrics::histogram value_;
};

void host_orders(troupe::node& node) {
  // Each instance of the service receives the same registry.
  node.host<orders_service>({.instances = 2}, node.metrics());
}

TEST_CASE("custom metrics: a test reads the metrics of a simulated node") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    const auto orders = sim.host<orders_service>(1, troupe::testing::node_metrics);
    CHECK_NOTHROW(orders.place("fr", 1999).wait());
    CHECK(sim[0].metrics().value("shop_orders_total", {"fr"}) == 1);

    CHECK(sim[0].metrics().value("shop_order_value_euros") == 1);
    CHECK_NOTHROW(orders.cancel().wait());
    CHECK(sim[0].metrics().value("shop_cancellations_total") == 1);
    CHECK(sim[0].metrics().value("shop_open_orders") == 0);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

TEST_CASE("custom metrics: the instances on a node share their metrics, but nodes do not") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    sim.add("orders", 2, host_orders);
    for (int i = 0; i < 10; ++i)
      CHECK_NOTHROW(sim.client<Orders>().place("fr", 100).to_node(sim[0].self().node).wait());
    CHECK(sim[0].metrics().value("shop_orders_total", {"fr"}) == 10);
    CHECK(!sim[1].metrics().value("shop_orders_total", {"fr"}));
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

}  // namespace guides::custom_metrics
