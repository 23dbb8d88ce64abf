// The cart service. Each cart is held in the memory of the replica that the user's name hashes to. Checkout
// calls the inventory and payment services.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "shop.troupe.hpp"

namespace shop {

using cart = std::map<std::string, std::uint32_t>;  // item name to quantity

inline void write_items(const cart& items, capnp::List<Item>::Builder list) {
  capnp::uint next = 0;
  for (const auto& [name, count] : items) {
    list[next].setName(name);
    list[next++].setCount(count);
  }
}

/// Returns true if the server may have executed the failed call. That is the case for two codes: UNAVAILABLE,
/// which a non-idempotent call gets if its connection breaks after the request was sent, and
/// DEADLINE_EXCEEDED. Any other code means that the handler returned an error or that the request was
/// rejected.
inline bool may_have_executed(const troupe::call_error& error) {
  return error.code == troupe::code::unavailable || error.code == troupe::code::deadline_exceeded;
}

/// Prepends `prefix` to the error's message. The result is still a `call_error`, from which this node learns
/// that a downstream service is shedding load.
inline troupe::call_error with_prefix(const char* prefix, troupe::call_error error) {
  error.message = prefix + error.message;
  return error;
}

class cart_service : public CartService {
 public:
  cart_service(troupe::client<Inventory> inventory, troupe::client<Payment> payment, std::string node)
      : inventory_(std::move(inventory)), payment_(std::move(payment)), node_(std::move(node)) {}

  troupe::task<> get(troupe::context&, GetParams::Reader params, GetResults::Builder results) override {
    results.setServedBy(node_);
    const auto found = carts_.find(params.getUser().cStr());
    if (found != carts_.end())
      write_items(found->second, results.initItems(static_cast<capnp::uint>(found->second.size())));
    co_return;
  }

  troupe::task<> add(troupe::context& ctx, AddParams::Reader params, AddResults::Builder results) override {
    const auto item = params.getItem();
    if (params.getUser().size() == 0 || item.getName().size() == 0 || item.getCount() == 0)
      co_return ctx.fail(troupe::code::invalid_argument,
                         "user, item name and a non-zero item count are required");
    auto& items = carts_[params.getUser().cStr()];
    items[item.getName().cStr()] = item.getCount();
    std::uint32_t sum = 0;
    for (const auto& [name, count] : items) sum += count;
    results.setCount(sum);
  }

  troupe::task<> checkout(troupe::context& ctx, CheckoutParams::Reader params,
                          CheckoutResults::Builder results) override {
    const std::string user = params.getUser().cStr();
    // Take the items before the first `co_await`. Other handlers run while this one is suspended, and one of
    // them could be a second checkout for the same user.
    const auto items = std::exchange(carts_[user], {});
    if (items.empty())
      co_return ctx.fail(troupe::code::failed_precondition, "the cart for " + user + " is empty");
    // Call ids are unique across the cluster, so they make good order ids.
    const auto order_id = ctx.call_id();

    const auto reserved = co_await inventory_.reserve(ctx, [&](auto request) {
      request.setOrderId(order_id);
      write_items(items, request.initItems(static_cast<capnp::uint>(items.size())));
    });
    if (!reserved) {
      co_await roll_back(ctx, order_id, user, items);
      co_return ctx.fail(with_prefix("reservation failed: ", reserved.error()));
    }

    const auto paid = co_await payment_.charge(ctx, user, reserved->getTotalCents(), order_id);
    if (!paid && may_have_executed(paid.error())) {
      // The replica may still be up and know the outcome. `find` is read-only, so it is safe to call.
      const auto found = co_await payment_.find(ctx, order_id);
      if (!found)
        co_return ctx.fail(troupe::code::unavailable,
                           "payment status of order " + order_id +
                               " is unknown; its items stay reserved: " + paid.error().message);
    } else if (!paid) {
      co_await roll_back(ctx, order_id, user, items);
      co_return ctx.fail(with_prefix("payment failed: ", paid.error()));
    }
    results.setOrderId(order_id);
    results.setTotalCents(reserved->getTotalCents());
  }

 private:
  /// Undoes a failed checkout: releases the reservation and puts the items back into the cart.
  troupe::task<> roll_back(troupe::context& ctx, std::string order_id, std::string user, cart items) {
    ctx.log().warn("rolling back order {} for user {}", order_id, user);
    // Release even if `reserve` failed, because only its response may have been lost. Releasing an unknown
    // order does nothing.
    (void)co_await inventory_.release(ctx, order_id);
    carts_[user].merge(items);  // quantities that the user has set in the meantime take precedence
  }

  troupe::client<Inventory> inventory_;
  troupe::client<Payment> payment_;
  std::string node_;
  std::map<std::string, cart> carts_;  // needs no lock, because the service is an actor
};

}  // namespace shop
