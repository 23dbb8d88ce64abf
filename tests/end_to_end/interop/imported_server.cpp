// A replica of the service `Orders` in existing.proto. Each handler returns what it receives.
#include <troupe/troupe.hpp>

#include "existing.troupe.hpp"

namespace {

using existing::Order;

class orders final : public existing::OrdersService {
  troupe::task<Order> place(troupe::context&, Order order) override { co_return order; }
  troupe::task<Order> preview(troupe::context&, Order order) override { co_return order; }
  troupe::task<> syncAll(troupe::context&, troupe::source<Order> requests,
                         troupe::sink<Order> responses) override {
    while (const auto order = co_await requests.next()) co_await responses.send(*order);
  }
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) { node.host<orders>(); });
}
