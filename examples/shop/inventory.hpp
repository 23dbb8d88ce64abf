// The inventory service. Each replica is a warehouse that tracks its own stock and reservations.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "shop.troupe.hpp"

namespace shop {

struct reservation {
  std::map<std::string, std::uint32_t> items;
  std::uint64_t cents = 0;
};

class inventory_service : public InventoryService {
 public:
  explicit inventory_service(troupe::client<Catalog> catalog) : catalog_(std::move(catalog)) {}

  troupe::task<> reserve(troupe::context& ctx, ReserveParams::Reader params,
                         ReserveResults::Builder results) override {
    // Suspend before checking the stock, so that no other handler can run between the check and the update.
    const auto quote =
        co_await catalog_.quote(ctx, [&](auto request) { request.setItems(params.getItems()); });
    if (!quote) co_return ctx.fail(quote.error());
    const std::string order_id = params.getOrderId().cStr();
    // This is a retry of a call whose response was lost. Return the same result again.
    if (const auto existing = reservations_.find(order_id); existing != reservations_.end()) {
      results.setTotalCents(existing->second.cents);
      co_return;
    }
    reservation requested;
    requested.cents = quote->getTotalCents();
    for (const auto item : params.getItems()) requested.items[item.getName().cStr()] += item.getCount();
    for (const auto& [name, count] : requested.items)
      if (stock_[name] < count)
        co_return ctx.fail(troupe::code::failed_precondition,
                           "not enough " + name + " in stock: " + std::to_string(count) + " requested, " +
                               std::to_string(stock_[name]) + " available");
    for (const auto& [name, count] : requested.items) stock_[name] -= count;
    results.setTotalCents(requested.cents);
    reservations_.emplace(order_id, std::move(requested));
  }

  troupe::task<> release(troupe::context&, ReleaseParams::Reader params, ReleaseResults::Builder) override {
    const auto existing = reservations_.find(params.getOrderId().cStr());
    if (existing == reservations_.end()) co_return;
    for (const auto& [name, count] : existing->second.items) stock_[name] += count;
    reservations_.erase(existing);
  }

  troupe::task<> stock(troupe::context& ctx, StockParams::Reader params,
                       StockResults::Builder results) override {
    const std::string name = params.getItem().cStr();
    const auto found = stock_.find(name);
    if (found == stock_.end()) co_return ctx.fail(troupe::code::not_found, "unknown item: " + name);
    results.setCount(found->second);
  }

 private:
  troupe::client<Catalog> catalog_;
  std::map<std::string, std::uint32_t> stock_{
      {"tea", 10'000}, {"cup", 10'000}, {"kettle", 1'000}, {"samovar", 1}};
  std::map<std::string, reservation> reservations_;  // by order id
};

}  // namespace shop
