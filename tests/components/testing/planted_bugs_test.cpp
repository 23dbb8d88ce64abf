// Plants three common concurrency bugs in examples/shop. The simulator must find and reproduce each bug, and
// the same test must pass without the bug.
#include <doctest/doctest.h>

#include "components/testing/shop_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

// Checks that the simulator finds a reproducible failure in `buggy` whose message ends in `expected_failure`,
// and that `correct` passes with the same random seeds and 20 more. Returns the failing result.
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
  CHECK(testing::simulate(found.seeds_run + 20, correct));
  return found;
}

/// An inventory service with a lost-update bug. It reads the stock count, awaits a price quote, and then
/// overwrites the count with the stale value minus one.
class lost_update_inventory final : public shop::InventoryService {
 public:
  explicit lost_update_inventory(client<shop::Catalog> catalog) : catalog_(std::move(catalog)) {}

  task<std::uint64_t> reserve(context& ctx, std::string, std::vector<shop::Item> items) override {
    const auto old_count = tea_;
    const auto total_cents = (co_await catalog_.quote(ctx, items).result()).value();
    tea_ = old_count - 1;
    co_return total_cents;
  }
  task<std::uint32_t> stock(context&, std::string) override { co_return tea_; }

 private:
  client<shop::Catalog> catalog_;
  std::uint32_t tea_ = 10'000;
};

template <class Inventory>
void check_stock(testing::simulation& sim) {
  start_shop<shop::cart_service, Inventory>(sim);
  const auto bought = run_shoppers(sim, 15, 2);
  const auto remaining = sim.client<shop::Inventory>().stock("tea").result().wait();
  sim.check(remaining.value() + bought == 10'000, "every item is either sold or in stock");
}

/// A cart service with a double-charge bug. It retries a failed charge, although the first attempt may have
/// been executed.
class retrying_cart final : public shop::cart_service {
 public:
  retrying_cart(const client<shop::Inventory>& inventory, const client<shop::Payment>& payment,
                const std::string& node)
      : cart_service(inventory, payment, node), payment_client_(payment) {}

  task<CheckoutResults> checkout(context& ctx, std::string user) override {
    const auto order = ctx.call_id();
    const auto paid = co_await payment_client_.charge(ctx, user, 450, order).result();
    if (!paid) (void)co_await payment_client_.charge(ctx, user, 450, order).result();
    co_return {};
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
  const auto report = sim.client<shop::Payment>().report().timeout(10s).result().wait();
  std::set<std::string> orders;
  for (const auto& charge : report.value().charges)
    sim.check(orders.insert(charge.order_id).second, "no order is charged twice");
}

/// Whether the catalog holds its lock while it calls the inventory. The inventory always holds its own lock
/// while it calls the catalog, so `locked` can deadlock.
enum class call_mode : bool { unlocked, locked };

class locking_inventory final : public shop::inventory_service {
 public:
  using inventory_service::inventory_service;

  task<std::uint64_t> reserve(context& ctx, std::string order_id, std::vector<shop::Item> items) override {
    const auto lock = co_await mutex_.lock();
    co_return co_await inventory_service::reserve(ctx, std::move(order_id), std::move(items));
  }
  task<std::uint32_t> stock(context& ctx, std::string item) override {
    const auto lock = co_await mutex_.lock();
    co_return co_await inventory_service::stock(ctx, std::move(item));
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

  task<std::uint64_t> quote(context& ctx, std::vector<shop::Item> items) override {
    if (items.empty() && mode_ == call_mode::unlocked) (void)co_await inventory_.stock(ctx, "tea").result();
    const auto lock = co_await mutex_.lock();
    if (items.empty() && mode_ == call_mode::locked) (void)co_await inventory_.stock(ctx, "tea").result();
    co_return co_await catalog_service::quote(ctx, std::move(items));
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
  const std::vector<shop::Item> tea{{.name = "tea"}}, nothing;
  sim.run(2, [&](std::size_t user) -> task<> {
    for (int i = 0; i < 20; ++i) {
      co_await troupe::sleep(sim.random.below(1000) * 1ms);
      const auto start_time = sim.now();
      if (user == 0)
        (void)co_await inventory.reserve("", tea).result();
      else
        (void)co_await catalog.quote(nothing).result();
      sim.check(sim.now() - start_time < 200ms, "no call blocks until its deadline");
    }
  });
}

}  // namespace

TEST_CASE("the simulator finds an update that is lost across a co_await") {
  (void)find_and_replay(check_stock<lost_update_inventory>, check_stock<shop::inventory_service>,
                        "sold or in stock");
}

TEST_CASE("the simulator finds a retried non-idempotent call and shrinks the fault schedule" *
          doctest::test_suite("slow")) {
  const auto found =
      find_and_replay(audit_charges<retrying_cart>, audit_charges<shop::cart_service>, "charged twice");
  CHECK(!found.run.faults.empty());
  CHECK(found.run.faults.size() <
        testing::replay(std::to_string(found.seeds_run), audit_charges<retrying_cart>).run.faults.size());
}

TEST_CASE("the simulator finds a deadlock between two services" * doctest::test_suite("slow")) {
  (void)find_and_replay(reserve_and_reprice<call_mode::locked>, reserve_and_reprice<call_mode::unlocked>,
                        "until its deadline");
}
