// A client: adds items to a cart, prints the cart and checks out.
#include <cstdio>
#include <string>

#include <troupe/troupe.hpp>

#include "shop.troupe.hpp"

namespace {

using namespace std::chrono_literals;

/// Opens a connection to every cart replica. The router only picks replicas that it is connected to, so
/// without this step the first calls would go to the replica that connects first, instead of the one that the
/// user's name hashes to.
void connect_to_carts(const troupe::node& node) {
  const auto cart = node.client<shop::Cart>();
  for (const auto& member : node.members())
    for (const auto& service : member.services)
      if (service.name == "shop.Cart")
        (void)cart.get("").timeout(100ms).to_node(member.id.node).result().wait();
}

void buy(const troupe::client<shop::Cart>& cart, const std::string& user, int item_count, char** item_names) {
  for (int i = 0; i < item_count; ++i) cart.add(user, {.name = item_names[i]}).wait();
  const auto contents = cart.get(user).wait();
  std::printf("cart for %s (served by %s):\n", user.c_str(), contents.served_by.c_str());
  for (const auto& item : contents.items) std::printf("  %u %s\n", item.count, item.name.c_str());
  const auto order = cart.checkout(user).wait();
  std::printf("order %s: %.2f paid\n", order.order_id.c_str(), static_cast<double>(order.total_cents) / 100);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 4) return std::fputs("usage: shop_buy ADDRESS:PORT USER ITEM...\n", stderr), 2;
  try {
    auto node = troupe::connect(argv[1], {.log = {.level = "warn"}});
    connect_to_carts(node);
    buy(node.client<shop::Cart>(), argv[2], argc - 3, argv + 3);
  } catch (const troupe::call_failed& failure) {
    return std::fprintf(stderr, "%s\n", failure.what()), 1;
  } catch (const troupe::start_error& error) {
    return std::fprintf(stderr, "shop_buy: %s\n", error.what()), 1;
  }
}
