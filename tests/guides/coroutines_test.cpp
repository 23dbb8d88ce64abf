// Checks the code and the claims in framework/docs/guides/coroutines.md. tests/core/api/waits_test.cpp covers
// the corner cases.
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "coroutines.troupe.hpp"

namespace guides::coroutines {

using namespace std::chrono_literals;
using troupe::testing::simulation;

struct ledger {
  int charged = 0;
  int receipts = 0;
};

class kitchen_service final : public KitchenService {
 public:
  explicit kitchen_service(ledger* books) : books_(books) {}

  troupe::task<> order(troupe::context&, std::string dish) override {
    if (!co_await orders_.send(dish))
      throw troupe::application_error(troupe::code::failed_precondition, "the kitchen is closed");
  }

  troupe::task<std::string> takeOrder(troupe::context&) override {
    const auto next = co_await troupe::with_timeout(2s, orders_.receive()).result();
    if (!next) throw troupe::application_error(troupe::code::not_found, "no order arrived within 2 s");
    co_return next->value_or("closed");
  }

  troupe::task<unsigned> cookMenu(troupe::context&) override {
    const auto [starter, main] = co_await troupe::when_all(cook("soup"), cook("pasta"));
    co_return starter + main;
  }

  troupe::task<unsigned> cookAll(troupe::context&, std::vector<std::string> dishes) override {
    const auto prepare = [&](const std::string& dish) -> troupe::task<unsigned> {
      co_return co_await cook(dish);
    };
    const std::vector<unsigned> minutes = co_await troupe::when_all(dishes, prepare);
    co_return std::accumulate(minutes.begin(), minutes.end(), 0u);
  }

  troupe::task<> watch(troupe::context&, troupe::sink<std::string> dishes) override {
    co_await dishes.open();
    while (true) {
      const auto first = co_await troupe::when_any(orders_.receive(), closed_.wait());
      if (first.index() == 1) co_return;
      if (const auto& dish = std::get<0>(first)) co_await dishes.send(*dish);
    }
  }

  troupe::task<> close(troupe::context&) override {
    closed_.set();
    orders_.close();
    co_return;
  }

  troupe::task<> pay(troupe::context&) override {
    co_await troupe::uninterruptible(charge_and_print_receipt());
  }

 private:
  troupe::task<unsigned> cook(std::string dish) {
    co_await troupe::sleep(100ms);
    co_return static_cast<unsigned>(dish.size());
  }
  troupe::task<> charge_and_print_receipt() {
    ++books_->charged;
    co_await troupe::sleep(100ms);
    ++books_->receipts;
  }

  troupe::async_channel<std::string> orders_{2};
  troupe::async_event closed_;
  ledger* books_;
};

TEST_CASE("coroutines: when_all runs tasks concurrently") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto kitchen = sim.host<kitchen_service>(1, &sim.make_fixture<ledger>());
    const auto menu = kitchen.cookMenu().timeout(190ms).wait();
    sim.check(menu == 9, "two tasks of 100 ms take less than 200 ms");
    const auto all = kitchen.cookAll({"a", "bb", "ccc"}).timeout(190ms).wait();
    sim.check(all == 6, "so do three");
  }));
}

TEST_CASE("coroutines: a channel applies backpressure, and a timeout loses no item") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto kitchen = sim.host<kitchen_service>(1, &sim.make_fixture<ledger>());
    sim.check(kitchen.takeOrder().result().wait().error().code == troupe::code::not_found,
              "the wait times out");
    sim.check(kitchen.order("soup").result().wait() && kitchen.order("pasta").result().wait(),
              "two orders fit");
    sim.check(!kitchen.order("cake").timeout(100ms).result().wait(), "the third waits until it is cancelled");
    sim.wait(100ms);
    sim.check(kitchen.close().result().wait() && !kitchen.order("tea").result().wait(),
              "a closed channel takes no item");
    for (const auto* const expected : {"soup", "pasta", "closed"}) {
      const auto next = kitchen.takeOrder().wait();
      sim.check(next == expected, "the items arrive in order, and then the end");
    }
  }));
}

TEST_CASE("coroutines: when_any continues with the first operation") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto kitchen = sim.host<kitchen_service>(1, &sim.make_fixture<ledger>());
    auto dishes = kitchen.watch().wait();
    sim.check(kitchen.order("soup").result().wait(), "the order is accepted");
    const auto dish = dishes.next().wait();
    sim.check(dish == "soup", "the channel wins");
    sim.check(kitchen.close().result().wait() && !dishes.next().wait(), "the event wins");
  }));
}

TEST_CASE("coroutines: an uninterruptible step finishes after a cancellation") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto& books = sim.make_fixture<ledger>();
    const auto kitchen = sim.host<kitchen_service>(1, &books);
    sim.check(!kitchen.pay().timeout(50ms).result().wait(), "the call times out");
    sim.wait(1s);
    sim.check(books.charged == 1 && books.receipts == 1, "both steps ran");
  }));
}

}  // namespace guides::coroutines
