// The cart service. Each cart is held in the memory of the replica that the user's name hashes to. Checkout
// calls the inventory and payment services.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <troupe/troupe.hpp>

#include "shop.troupe.hpp"

namespace shop {

using cart = std::map<std::string, std::uint32_t>;  // item name to quantity

inline std::vector<Item> to_list(const cart& items) {
  std::vector<Item> list;
  for (const auto& [name, count] : items) list.push_back({.name = name, .count = count});
  return list;
}

/// Returns true if the server may have executed the failed call. That is the case for two codes: UNAVAILABLE,
/// which a non-idempotent call gets if its connection breaks after the request was sent, and
/// DEADLINE_EXCEEDED. Any other code means that the handler returned an error or that the request was
/// rejected.
inline bool may_have_executed(const troupe::call_error& error) {
  return error.code == troupe::code::unavailable || error.code == troupe::code::deadline_exceeded;
}

/// Returns an exception that passes `error` on with `prefix` before its message. It keeps the rest of the
/// error, from which this node learns that a downstream service is shedding load.
inline troupe::call_failed with_prefix(const char* prefix, troupe::call_error error) {
  error.message = prefix + error.message;
  return troupe::call_failed(std::move(error));
}

class cart_service : public CartService {
 public:
  cart_service(troupe::client<Inventory> inventory, troupe::client<Payment> payment, std::string node)
      : inventory_(std::move(inventory)), payment_(std::move(payment)), node_(std::move(node)) {}

  troupe::task<GetResults> get(troupe::context&, std::string user) override {
    if (!carts_.contains(user)) co_return {.served_by = node_};
    co_return {.items = to_list(carts_[user]), .served_by = node_};
  }

  troupe::task<std::uint32_t> add(troupe::context&, std::string user, Item item) override {
    if (user.empty() || item.name.empty() || item.count == 0)
      throw troupe::application_error(troupe::code::invalid_argument,
                                      "user, item name and a non-zero item count are required");
    carts_[user][item.name] = item.count;
    std::uint32_t sum = 0;
    for (const auto& [name, count] : carts_[user]) sum += count;
    co_return sum;
  }

  troupe::task<CheckoutResults> checkout(troupe::context& ctx, std::string user) override {
    // Take the items before the first `co_await`. Other handlers run while this one is suspended, and one of
    // them could be a second checkout for the same user.
    const auto items = std::exchange(carts_[user], {});
    if (items.empty())
      throw troupe::application_error(troupe::code::failed_precondition,
                                      "the cart for " + user + " is empty");
    // Call ids are unique across the cluster, so they make good order ids.
    const auto order_id = ctx.call_id();

    const auto cents = co_await inventory_.reserve(ctx, order_id, to_list(items)).result();
    if (!cents) {
      co_await roll_back(ctx, order_id, user, items);
      throw with_prefix("reservation failed: ", cents.error());
    }

    const auto paid = co_await payment_.charge(ctx, user, *cents, order_id).result();
    if (!paid && may_have_executed(paid.error())) {
      // The replica may still be up and know the outcome. `find` is read-only, so it is safe to call.
      const auto found = co_await payment_.find(ctx, order_id).result();
      if (!found)
        throw troupe::application_error(troupe::code::unavailable,
                                        "payment status of order " + order_id +
                                            " is unknown; its items stay reserved: " + paid.error().message);
    } else if (!paid) {
      co_await roll_back(ctx, order_id, user, items);
      throw with_prefix("payment failed: ", paid.error());
    }
    co_return {.order_id = order_id, .total_cents = *cents};
  }

 private:
  /// Undoes a failed checkout: releases the reservation and puts the items back into the cart.
  troupe::task<> roll_back(troupe::context& ctx, std::string order_id, std::string user, cart items) {
    ctx.log().warn("rolling back order {} for user {}", order_id, user);
    // Release even if `reserve` failed, because only its response may have been lost. Releasing an unknown
    // order does nothing.
    (void)co_await inventory_.release(ctx, order_id).result();
    carts_[user].merge(items);  // quantities that the user has set in the meantime take precedence
  }

  troupe::client<Inventory> inventory_;
  troupe::client<Payment> payment_;
  std::string node_;
  std::map<std::string, cart> carts_;  // needs no lock, because the service is an actor
};

}  // namespace shop
