// The migration in framework/docs/guides/stored-data.md.
#include <cmath>
#include <cstdint>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "stored_data.troupe.hpp"
#include "stored_data_old.troupe.hpp"

namespace guides::stored_data {

class old_wallet final : public old::WalletService {
 public:
  troupe::task<std::int64_t> deposit(troupe::context&, std::int64_t cents) override {
    state_.edit()->euros += static_cast<double>(cents) / 100;
    co_return std::llround(state_->euros * 100);
  }
};

class wallet final : public WalletService {
 public:
  troupe::task<> on_migrate(troupe::context&, std::uint32_t stored_version) override {
    if (stored_version < 1) state_.edit()->cents = std::llround(state_->euros * 100);
    co_return;
  }

  void update_old_fields(State& state) const override {
    state.euros = static_cast<double>(state.cents) / 100;
  }

  troupe::task<std::int64_t> deposit(troupe::context&, std::int64_t cents) override {
    co_return state_.edit()->cents += cents;
  }
};

TEST_CASE("stored data: a migration can be rolled back, and forward again") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    bool& is_upgraded = sim.make_fixture<bool>(false);
    sim.add("wallet", 1, [&is_upgraded, store = store_of(sim)](troupe::node& node) {
      if (is_upgraded)
        troupe::host_virtual<wallet>(node, store);
      else
        troupe::host_virtual<old_wallet>(node, store);
    });
    for (const char* owner : {"ann", "bob"}) sim[0].actor<old::Wallet>(owner).deposit(250).wait();

    is_upgraded = true;
    for (const int deposits : {1, 2}) {
      sim.restart(0);
      CHECK(sim[0].actor<Wallet>("ann").deposit(1).wait() == 250 + deposits);
      CHECK(sim[0].actor<Wallet>("eve").deposit(1).wait() == deposits);
    }

    is_upgraded = false;
    sim.restart(0);
    CHECK(sim[0].actor<old::Wallet>("bob").deposit(1).wait() == 251);
    CHECK(sim[0].actor<old::Wallet>("ann").deposit(1).wait() == 253);
    CHECK(sim[0].actor<old::Wallet>("eve").deposit(1).wait() == 3);

    is_upgraded = true;
    sim.restart(0);
    CHECK(sim[0].actor<Wallet>("ann").deposit(1).wait() == 254);
  });
  INFO(result);
  CHECK(result);
}

}  // namespace guides::stored_data
