// The server of the ticket shop. Every node runs all services.
#include <cstdint>
#include <string>

#include "backend.hpp"
#include "web.hpp"

namespace tickets {

/// Stands in for the client of a real provider, which would use a `troupe::connection_pool`. Only a webhook
/// decides a charge.
class pending_payments final : public PaymentsService {
 public:
  task<ChargeStatus> charge(context&, std::string, std::uint64_t, std::string) override {
    co_return ChargeStatus::pending;
  }
  task<> refund(context& ctx, std::string order) override { co_return ctx.log().info("refunded {}", order); }
};

}  // namespace tickets

int main(int argc, char** argv) {
  std::string store_location = "tickets.db", webhook_secret;
  troupe::duration hold_time = std::chrono::minutes(10);
  troupe::program_options options("Run one node of the ticket shop.");
  options.add("store", store_location, "The SQLite file in which actor state is stored.")
      .add("hold_time", hold_time, "How long seats are held for an order.")
      .add_secret("WEBHOOK_SECRET", webhook_secret,
                  "The key with which the payment provider signs its webhooks.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    node.host<tickets::pending_payments>();
    node.host<tickets::web_service>({}, webhook_secret);
    tickets::host_actors(node, troupe::open_store(store_location), hold_time);
  });
}
