// Server for `chaos_actors`. It hosts the accounts of examples/bank, actors that each store one integer,
// and wallets that call each other.
#include <cstdint>
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "actors.troupe.hpp"
#include "bank/account.hpp"
#include "components/virtual_actors/cell.hpp"

namespace {

class wallet final : public bench::WalletService {
 public:
  troupe::task<> pay(troupe::context& ctx, std::string payee, bool has_key) override {
    ++state_.edit()->payments;
    co_await ctx.actor<bench::Wallet>(payee).receive().metadata("idempotency-key",
                                                                has_key ? ctx.idempotency_key("pay") : "");
    co_await ctx.sleep(
        std::chrono::milliseconds(50));  // so that many faults strike between the call and the commit
  }
  troupe::task<> receive(troupe::context&) override { co_return void(++state_.edit()->receipts); }
  troupe::task<std::uint32_t> receipts(troupe::context&) override { co_return state_->receipts; }
};

}  // namespace

int main(int argc, char** argv) {
  std::string store_uri;
  std::uint32_t instances = 1;
  troupe::program_options options;
  options.add_required("store", store_uri, "SQLite file or PostgreSQL URI where actor state is stored.");
  options.add("instances", instances, "The number of instances of each service.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    const auto store = troupe::open_store(store_uri);
    const troupe::service_config config{.instances = instances};
    troupe::host_virtual<wallet>(node, config, store);
    troupe::host_virtual<account>(node, config, store);
    troupe::host_virtual<troupe::test::cell>(node, config, store, node.name());
  });
}
