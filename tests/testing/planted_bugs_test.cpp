// Three bugs that people do write, each planted in examples/shop. A simulation finds them, and sees them
// again; the shop without them passes the same test.
#include <doctest/doctest.h>

#include "testing/shop_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

testing::simulation_result find_and_replay(const testing::simulation::test& buggy,
                                           const testing::simulation::test& sound, const std::string& what) {
  auto found = testing::simulate(1000, buggy);
  INFO(found);
  REQUIRE(found.run.failure.value_or("").ends_with(what));
  const auto again = testing::replay(found.plan, buggy);
  CHECK(again.run.failure == found.run.failure);
  CHECK(again.run.steps == found.run.steps);
  CHECK((again.run.trace == found.run.trace));
  CHECK(testing::simulate(found.seeds_run, sound));
  return found;
}

/// Looks at the shelf, awaits the price, and writes back what it saw less one.
class forgetful_inventory final : public shop::InventoryService {
 public:
  explicit forgetful_inventory(client<shop::Catalog> catalog) : catalog_(std::move(catalog)) {}

  task<> reserve(context& ctx, ReserveParams::Reader params, ReserveResults::Builder results) override {
    const auto seen = tea_;
    const auto quoted = co_await catalog_.quote(ctx, [&](auto to) { to.setItems(params.getItems()); });
    results.setTotalCents(quoted.value().getTotalCents());
    tea_ = seen - 1;
  }
  task<> stock(context&, StockParams::Reader, StockResults::Builder results) override {
    co_return results.setCount(tea_);
  }

 private:
  client<shop::Catalog> catalog_;
  std::uint32_t tea_ = 10'000;
};

template <class Inventory>
void take_stock(testing::simulation& in) {
  open_shop<shop::cart_service, Inventory>(in);
  const auto bought = go_shopping(in, 3, 10);
  const auto left = in.client<shop::Inventory>().stock("tea").wait();
  in.check(left.value().getCount() + bought == 10'000, "all tea is sold or on the shelf");
}

/// Repeats a charge that has failed, though it may have been made.
class insistent_cart final : public shop::cart_service {
 public:
  insistent_cart(const client<shop::Inventory>& inventory, const client<shop::Payment>& payment,
                 const std::string& node)
      : cart_service(inventory, payment, node), till_(payment) {}

  task<> checkout(context& ctx, CheckoutParams::Reader params, CheckoutResults::Builder) override {
    const std::string user = params.getUser().cStr(), order = ctx.call_id();
    const auto paid = co_await till_.charge(ctx, user, 450, order);
    if (!paid) (void)co_await till_.charge(ctx, user, 450, order);
  }

 private:
  client<shop::Payment> till_;
};

template <class Cart>
void audit_charges(testing::simulation& in) {
  open_shop<Cart>(in);
  in.start_faults();
  go_shopping(in, 3, 20);
  in.stop_faults();
  const auto book = in.client<shop::Payment>().report().timeout(10s).wait();
  std::set<std::string> orders;
  for (const auto each : book.value().getCharges())
    in.check(orders.insert(each.getOrderId()).second, "no order is charged twice");
}

/// Two services that each hold their own lock while they ask the other.
enum class asks : bool { unlocked, locked };

class locking_inventory final : public shop::inventory_service {
 public:
  using inventory_service::inventory_service;

  task<> reserve(context& ctx, ReserveParams::Reader params, ReserveResults::Builder results) override {
    const auto held = co_await shelves_.lock();
    co_await inventory_service::reserve(ctx, params, results);
  }
  task<> stock(context& ctx, StockParams::Reader params, StockResults::Builder results) override {
    const auto held = co_await shelves_.lock();
    co_await inventory_service::stock(ctx, params, results);
  }

 private:
  async_mutex shelves_;
};

/// A quote of nothing has it look at the stock, for its prices.
class locking_catalog final : public shop::catalog_service {
 public:
  locking_catalog(client<shop::Inventory> inventory, asks how)
      : inventory_(std::move(inventory)), how_(how) {}

  task<> quote(context& ctx, QuoteParams::Reader params, QuoteResults::Builder results) override {
    if (!params.hasItems() && how_ == asks::unlocked) (void)co_await inventory_.stock(ctx, "tea");
    const auto held = co_await prices_.lock();
    if (!params.hasItems() && how_ == asks::locked) (void)co_await inventory_.stock(ctx, "tea");
    co_await catalog_service::quote(ctx, params, results);
  }

 private:
  client<shop::Inventory> inventory_;
  asks how_;
  async_mutex prices_;
};

template <asks How>
void reserve_and_reprice(testing::simulation& in) {
  const auto inventory = in.host<locking_inventory>(1, testing::client_of<shop::Catalog>);
  const auto catalog = in.host<locking_catalog>(1, testing::client_of<shop::Inventory>, How);
  in.run(2, [&](std::size_t user) -> task<> {
    for (int i = 0; i < 20; ++i) {
      co_await in.sleep(in.random.below(1000) * 1ms);
      const auto began = in.now();
      if (user == 0)
        (void)co_await inventory.reserve([](auto to) { to.initItems(1)[0].setName("tea"); });
      else
        (void)co_await catalog.quote([](auto) {});
      in.check(in.now() - began < 200ms, "no call waits for its deadline");
    }
  });
}

}  // namespace

TEST_CASE("an update that is lost between two awaits is found") {
  (void)find_and_replay(take_stock<forgetful_inventory>, take_stock<shop::inventory_service>, "on the shelf");
}

TEST_CASE(
    "a non-idempotent call that its caller repeats is found, with hardly more than the fault that it takes") {
  const auto found =
      find_and_replay(audit_charges<insistent_cart>, audit_charges<shop::cart_service>, "charged twice");
  CHECK(!found.run.faults.empty());
  CHECK(found.run.faults.size() <
        testing::replay(std::to_string(found.seeds_run), audit_charges<insistent_cart>).run.faults.size());
}

TEST_CASE("two services that wait for each other are found") {
  (void)find_and_replay(reserve_and_reprice<asks::locked>, reserve_and_reprice<asks::unlocked>,
                        "for its deadline");
}
