// The code and the claims of framework/docs/guides/virtual-actors.md.
#include <chrono>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/simulate.hpp>
#include <troupe/troupe.hpp>

#include "virtual_actors.troupe.hpp"

namespace guides::virtual_actors {

using namespace std::chrono_literals;
using troupe::testing::simulation;

class counter final : public CounterService {
 public:
  using State = CounterState;

  counter(const troupe::actor_key&, troupe::state<State> state) : state_(state) {}

  troupe::task<> add(troupe::context&, AddParams::Reader params, AddResults::Builder results) override {
    co_await state_.save([&](State::Builder next) { next.setSum(next.getSum() + params.getAmount()); });
    results.setSum(state_->getSum());
  }

  troupe::task<> get(troupe::context&, GetParams::Reader, GetResults::Builder results) override {
    results.setSum(state_->getSum());
    co_return;
  }

  troupe::task<> expire(troupe::context&, ExpireParams::Reader params, ExpireResults::Builder) override {
    set_reminder("expire", {.delay = std::chrono::seconds(params.getSeconds())});
    co_return;
  }

  troupe::task<> on_reminder(troupe::context&, const std::string& /*name*/) override {
    co_await state_.clear();
  }

 private:
  troupe::state<State> state_;
};

TEST_CASE("virtual actors: state and reminders survive the owner") {
  const auto result = troupe::testing::simulate(1, [](simulation& sim) {
    const auto counters = sim.host<counter>(3);
    const auto sum_of = [&](const char* name) {
      const auto current = counters.get(name).wait();
      return current.value().getSum();
    };
    const auto reply = counters.add("visits", 5).wait();
    sim.check(reply.value().getSum() == 5 && sum_of("other") == 0, "each key has its own state");

    const auto scheduled = counters.expire("visits", 20).wait();
    std::size_t owner = 0;
    while (sim[owner].self().node != scheduled.replica()) ++owner;
    sim.kill(owner);
    sim.check(sum_of("visits") == 5, "the next owner loads the state");
    sim.wait(20s);
    sim.check(sum_of("visits") == 0, "the next owner fires the reminder");
  });
  INFO(result);
  CHECK(result);
}

}  // namespace guides::virtual_actors
