// The inventory service. Each replica is a warehouse that tracks its own stock and reservations.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <troupe/troupe.hpp>

#include "shop.troupe.hpp"

namespace shop {

struct reservation {
  std::map<std::string, std::uint32_t> items{};
  std::uint64_t cents = 0;
};

class inventory_service : public InventoryService {
 public:
  explicit inventory_service(troupe::client<Catalog> catalog) : catalog_(std::move(catalog)) {}

  troupe::task<std::uint64_t> reserve(troupe::context& ctx, std::string order_id,
                                      std::vector<Item> items) override {
    // Suspend before checking the stock, so that no other handler can run between the check and the update.
    const auto cents = co_await catalog_.quote(ctx, items);
    // This is a retry of a call whose response was lost. Return the same result again.
    if (reservations_.contains(order_id)) co_return reservations_[order_id].cents;
    reservation requested{.cents = cents};
    for (const auto& item : items) requested.items[item.name] += item.count;
    for (const auto& [name, count] : requested.items)
      if (stock_[name] < count)
        throw troupe::application_error(troupe::code::failed_precondition,
                                        "not enough " + name + " in stock: " + std::to_string(count) +
                                            " requested, " + std::to_string(stock_[name]) + " available");
    for (const auto& [name, count] : requested.items) stock_[name] -= count;
    reservations_[order_id] = requested;
    co_return cents;
  }

  troupe::task<> release(troupe::context&, std::string order_id) override {
    for (const auto& [name, count] : reservations_[order_id].items) stock_[name] += count;
    reservations_.erase(order_id);
    co_return;
  }

  troupe::task<std::uint32_t> stock(troupe::context&, std::string item) override {
    if (!stock_.contains(item))
      throw troupe::application_error(troupe::code::not_found, "unknown item: " + item);
    co_return stock_[item];
  }

 private:
  troupe::client<Catalog> catalog_;
  std::map<std::string, std::uint32_t> stock_{
      {"tea", 10'000}, {"cup", 10'000}, {"kettle", 1'000}, {"samovar", 1}};
  std::map<std::string, reservation> reservations_;  // by order id
};

}  // namespace shop
