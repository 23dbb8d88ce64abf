// Twelve buyers compete for six seats while nodes, the network, the store and the payment provider fail. To
// try more random seeds, set TROUPE_SEEDS.
#include <cstddef>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>

#include "backend.hpp"

namespace tickets {

using troupe::testing::simulation;

struct provider_records {
  troupe::random_source random;
  std::set<std::string> charged{}, refunded{};
};

/// Sends no webhooks, and loses a third of its responses.
class flaky_payments final : public PaymentsService {
 public:
  explicit flaky_payments(provider_records* records) : records_(*records) {}

  task<ChargeStatus> charge(context&, std::string order, std::uint64_t, std::string card) override {
    if (card == "empty") co_return ChargeStatus::declined;
    const bool is_new = records_.charged.insert(order).second;
    maybe_lose_response();
    co_return is_new ? ChargeStatus::pending : ChargeStatus::succeeded;
  }
  task<> refund(context&, std::string order) override {
    records_.refunded.insert(order);
    co_return maybe_lose_response();
  }

 private:
  void maybe_lose_response() {
    if (records_.random.below(3) == 0) throw application_error(code::unavailable, "the response was lost");
  }

  provider_records& records_;
};

constexpr std::size_t buyers = 12;

task<> buy(simulation& sim, troupe::client<Order> orders, std::size_t number) {
  const auto id = fmt::format("o{}", number);
  const troupe::end_user user(id);
  const std::vector seats{fmt::format("A{}", 1 + sim.random.below(6))};
  co_await troupe::sleep(sim.random.below(30'000) * 1ms);
  if (!co_await orders.place(id, "gig", seats).as_user(user).result()) co_return;
  co_await troupe::sleep(sim.random.below(8'000) * 1ms);
  (void)co_await orders.pay(id, number % 5 == 0 ? "empty" : "visa").as_user(user).result();
}

void rush(simulation& sim) {
  auto& records = sim.make_fixture<provider_records>(provider_records{troupe::random_source(sim.random())});
  sim.add("shop", 3, [&records, store = store_of(sim)](troupe::node& node) {
    node.host<flaky_payments>({}, &records);
    host_actors(node, store, 12s);
  });
  const auto events = sim.client<Event>();
  const auto orders = sim.client<Order>();
  const auto organizer = troupe::end_user("olga").add_claim("roles", "organizer");
  events.create("gig", 1999, 1, 6).as_user(organizer).wait();

  sim.start_faults();
  sim.run(buyers, [&](std::size_t number) { return buy(sim, orders, number); });
  sim.stop_faults();
  sim.wait(60s);

  std::size_t paid = 0;
  for (std::size_t number = 0; number < buyers; ++number) {
    const auto id = fmt::format("o{}", number);
    const auto status = orders.get(id).as_user(troupe::end_user(id)).result().wait();
    const bool is_paid = status && *status == Status::paid;
    paid += is_paid;
    sim.check(is_paid == (records.charged.contains(id) && !records.refunded.contains(id)),
              "the shop keeps money only for tickets");
  }
  sim.check(events.seatMap("gig").as_user(organizer).wait().taken.size() == paid,
            "each taken seat has one paid order");
}

TEST_CASE("tickets: no seat is sold twice, and no buyer pays without getting a ticket") {
  const auto result = troupe::testing::simulate(5, rush);
  CHECK_MESSAGE(result, result);
}

}  // namespace tickets
