// The code of framework/docs/guides/topics.md. The tests in tests/components/virtual_actors/push check its
// other claims.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "alerts.troupe.hpp"

namespace guides::alerts {

class sensor_actor final : public SensorService {
 public:
  troupe::task<> record(troupe::context& ctx, std::int32_t celsius) override {
    send_message(troupe::topic<Alert>(ctx, "plant-7").publish({.sensor = key(), .celsius = celsius}));
    co_return;
  }
};

TEST_CASE("topics: a durable message waits until the host lists its struct") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    auto& is_upgraded = sim.make_fixture<bool>(false);
    sim.add("host", 1, [store = store_of(sim), &is_upgraded](troupe::node& node) {
      if (is_upgraded)
        troupe::host_topics<Alert>(node, store);
      else
        troupe::host_topics(node, store);
    });
    sim.host<sensor_actor>();
    sim.wait(std::chrono::seconds(5));
    sim.actor<Sensor>("pump").record(95).wait();
    sim.wait(std::chrono::seconds(10));
    is_upgraded = true;
    sim.restart(0);
    sim.wait(std::chrono::seconds(30));
    auto subscription = troupe::topic<Alert>(sim[0], "plant-7").subscribe({.from_oldest = true}).wait();
    sim.check(subscription.next().wait()->value.sensor == "pump", "the message is published");
  });
  CHECK_MESSAGE(result, result);
}

TEST_CASE("topics: a subscriber receives the structs that a client and an actor publish") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    sim.add("host", 1,
            [store = store_of(sim)](troupe::node& node) { troupe::host_topics<Alert>(node, store); });
    sim.host<sensor_actor>();
    auto& node = sim[0];

    const troupe::topic<Alert> alerts(node, "plant-7");
    const auto position = alerts.publish({.sensor = "boiler", .celsius = 140}).wait();

    auto subscription = alerts.subscribe({.from_oldest = true}).wait();
    const auto message = subscription.next().wait();
    CHECK(message->value.sensor == "boiler");
    CHECK(message->position == position);

    CHECK_NOTHROW(sim.actor<Sensor>("pump").record(95).wait());
    CHECK(subscription.next().wait()->value == Alert{.sensor = "pump", .celsius = 95});
    CHECK(troupe::topic<std::string>(node, "plant-7").publish("hot").result().wait().error().code ==
          troupe::code::failed_precondition);
  });
  INFO(result);
  CHECK(result);
}

}  // namespace guides::alerts
