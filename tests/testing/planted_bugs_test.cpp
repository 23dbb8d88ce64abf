// Plants three common concurrency bugs in examples/shop. The simulator must find and reproduce each bug, and
// the same test must pass without the bug.
#include <doctest/doctest.h>

#include "testing/shop_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

// Checks that the simulator finds a reproducible failure in `buggy` whose message ends in `expected_failure`,
// and that `correct` passes with the same random seeds. Returns the failing result.
testing::simulation_result find_and_replay(const testing::simulation::test& buggy,
                                           const testing::simulation::test& correct,
                                           const std::string& expected_failure) {
  auto found = testing::simulate(1000, buggy);
  INFO(found);
  REQUIRE(found.run.failure.value_or("").ends_with(expected_failure));
  const auto replayed = testing::replay(found.plan, buggy);
  CHECK(replayed.run.failure == found.run.failure);
  CHECK(replayed.run.steps == found.run.steps);
  CHECK((replayed.run.trace == found.run.trace));
  CHECK(testing::simulate(found.seeds_run, correct));
  return found;
}

/// An inventory service with a lost-update bug. It reads the stock count, awaits a price quote, and then
/// overwrites the count with the stale value minus one.
class lost_update_inventory final : public shop::InventoryService {
 public:
  explicit lost_update_inventory(client<shop::Catalog> catalog) : catalog_(std::move(catalog)) {}

  task<> reserve(context& ctx, ReserveParams::Reader params, ReserveResults::Builder results) override {
    const auto old_count = tea_;
    const auto quoted =
        co_await catalog_.quote(ctx, [&](auto request) { request.setItems(params.getItems()); });
    results.setTotalCents(quoted.value().getTotalCents());
    tea_ = old_count - 1;
  }
  task<> stock(context&, StockParams::Reader, StockResults::Builder results) override {
    co_return results.setCount(tea_);
  }

 private:
  client<shop::Catalog> catalog_;
  std::uint32_t tea_ = 10'000;
};

template <class Inventory>
void check_stock(testing::simulation& sim) {
  start_shop<shop::cart_service, Inventory>(sim);
  const auto bought = run_shoppers(sim, 3, 10);
  const auto remaining = sim.client<shop::Inventory>().stock("tea").wait();
  sim.check(remaining.value().getCount() + bought == 10'000, "every item is either sold or in stock");
}

/// A cart service with a double-charge bug. It retries a failed charge, although the first attempt may have
/// been executed.
class retrying_cart final : public shop::cart_service {
 public:
  retrying_cart(const client<shop::Inventory>& inventory, const client<shop::Payment>& payment,
                const std::string& node)
      : cart_service(inventory, payment, node), payment_client_(payment) {}

  task<> checkout(context& ctx, CheckoutParams::Reader params, CheckoutResults::Builder) override {
    const std::string user = params.getUser().cStr(), order = ctx.call_id();
    const auto paid = co_await payment_client_.charge(ctx, user, 450, order);
    if (!paid) (void)co_await payment_client_.charge(ctx, user, 450, order);
  }

 private:
  client<shop::Payment> payment_client_;
};

template <class Cart>
void audit_charges(testing::simulation& sim) {
  start_shop<Cart>(sim);
  sim.start_faults();
  run_shoppers(sim, 3, 20);
  sim.stop_faults();
  const auto report = sim.client<shop::Payment>().report().timeout(10s).wait();
  std::set<std::string> orders;
  for (const auto charge : report.value().getCharges())
    sim.check(orders.insert(charge.getOrderId()).second, "no order is charged twice");
}

/// Whether the catalog holds its lock while it calls the inventory. The inventory always holds its own lock
/// while it calls the catalog, so `locked` can deadlock.
enum class call_mode : bool { unlocked, locked };

class locking_inventory final : public shop::inventory_service {
 public:
  using inventory_service::inventory_service;

  task<> reserve(context& ctx, ReserveParams::Reader params, ReserveResults::Builder results) override {
    const auto lock = co_await mutex_.lock();
    co_await inventory_service::reserve(ctx, params, results);
  }
  task<> stock(context& ctx, StockParams::Reader params, StockResults::Builder results) override {
    const auto lock = co_await mutex_.lock();
    co_await inventory_service::stock(ctx, params, results);
  }

 private:
  async_mutex mutex_;
};

/// A catalog service that takes a lock for each quote. For a request without items it also calls the
/// inventory, either before taking the lock or while holding it, depending on `mode`.
class locking_catalog final : public shop::catalog_service {
 public:
  locking_catalog(client<shop::Inventory> inventory, call_mode mode)
      : inventory_(std::move(inventory)), mode_(mode) {}

  task<> quote(context& ctx, QuoteParams::Reader params, QuoteResults::Builder results) override {
    if (!params.hasItems() && mode_ == call_mode::unlocked) (void)co_await inventory_.stock(ctx, "tea");
    const auto lock = co_await mutex_.lock();
    if (!params.hasItems() && mode_ == call_mode::locked) (void)co_await inventory_.stock(ctx, "tea");
    co_await catalog_service::quote(ctx, params, results);
  }

 private:
  client<shop::Inventory> inventory_;
  call_mode mode_;
  async_mutex mutex_;
};

template <call_mode Mode>
void reserve_and_reprice(testing::simulation& sim) {
  const auto inventory = sim.host<locking_inventory>(1, testing::client_of<shop::Catalog>);
  const auto catalog = sim.host<locking_catalog>(1, testing::client_of<shop::Inventory>, Mode);
  sim.run(2, [&](std::size_t user) -> task<> {
    for (int i = 0; i < 20; ++i) {
      co_await troupe::sleep(sim.random.below(1000) * 1ms);
      const auto start_time = sim.now();
      if (user == 0)
        (void)co_await inventory.reserve([](auto request) { request.initItems(1)[0].setName("tea"); });
      else
        (void)co_await catalog.quote([](auto) {});
      sim.check(sim.now() - start_time < 200ms, "no call blocks until its deadline");
    }
  });
}

}  // namespace

TEST_CASE("the simulator finds an update that is lost across a co_await") {
  (void)find_and_replay(check_stock<lost_update_inventory>, check_stock<shop::inventory_service>,
                        "sold or in stock");
}

TEST_CASE("the simulator finds a retried non-idempotent call and shrinks the fault schedule") {
  const auto found =
      find_and_replay(audit_charges<retrying_cart>, audit_charges<shop::cart_service>, "charged twice");
  CHECK(!found.run.faults.empty());
  CHECK(found.run.faults.size() <
        testing::replay(std::to_string(found.seeds_run), audit_charges<retrying_cart>).run.faults.size());
}

TEST_CASE("the simulator finds a deadlock between two services") {
  (void)find_and_replay(reserve_and_reprice<call_mode::locked>, reserve_and_reprice<call_mode::unlocked>,
                        "until its deadline");
}
