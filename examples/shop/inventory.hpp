// A warehouse: goods, and what orders have reserved of them.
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
    // First, so that no other turn comes between looking at the shelves and taking from them.
    const auto quoted = co_await catalog_.quote(ctx, [&](auto to) { to.setItems(params.getItems()); });
    if (!quoted) co_return ctx.fail(quoted.error());
    const std::string order = params.getOrderId().cStr();
    // Repeated: the first answer was lost on its way.
    if (const auto known = reserved_.find(order); known != reserved_.end()) {
      results.setTotalCents(known->second.cents);
      co_return;
    }
    reservation wanted;
    wanted.cents = quoted->getTotalCents();
    for (const auto item : params.getItems()) wanted.items[item.getName().cStr()] += item.getCount();
    for (const auto& [name, count] : wanted.items)
      if (shelves_[name] < count)
        co_return ctx.fail(
            troupe::code::failed_precondition,
            "there are " + std::to_string(shelves_[name]) + " of " + name + ", not " + std::to_string(count));
    for (const auto& [name, count] : wanted.items) shelves_[name] -= count;
    results.setTotalCents(wanted.cents);
    reserved_.emplace(order, std::move(wanted));
  }

  troupe::task<> release(troupe::context&, ReleaseParams::Reader params, ReleaseResults::Builder) override {
    const auto known = reserved_.find(params.getOrderId().cStr());
    if (known == reserved_.end()) co_return;
    for (const auto& [name, count] : known->second.items) shelves_[name] += count;
    reserved_.erase(known);
  }

  troupe::task<> stock(troupe::context& ctx, StockParams::Reader params,
                       StockResults::Builder results) override {
    const std::string name = params.getItem().cStr();
    const auto held = shelves_.find(name);
    if (held == shelves_.end()) co_return ctx.fail(troupe::code::not_found, "this shop sells no " + name);
    results.setCount(held->second);
  }

 private:
  troupe::client<Catalog> catalog_;
  std::map<std::string, std::uint32_t> shelves_{
      {"tea", 10'000}, {"cup", 10'000}, {"kettle", 1'000}, {"samovar", 1}};
  std::map<std::string, reservation> reserved_;  // by order
};

}  // namespace shop
