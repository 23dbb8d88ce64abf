// The three services of a small shop: one knows prices, one writes bills, one takes orders and asks the
// others.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <troupe/troupe.hpp>

#include "bills/desk.troupe.hpp"
#include "orders/desk.troupe.hpp"
#include "stock/desk.troupe.hpp"

class stock_desk final : public stock::DeskService {
 public:
  troupe::task<> priceOf(troupe::context& ctx, PriceOfParams::Reader params,
                         PriceOfResults::Builder results) override {
    const auto found = prices_.find(params.getItem().cStr());
    if (found == prices_.end())
      co_return ctx.fail(troupe::code::not_found, "there are no " + std::string(params.getItem().cStr()));
    results.initPrice().setCents(found->second);
  }

 private:
  std::map<std::string, std::int64_t> prices_ = {{"apples", 120}, {"pears", 180}};
};

class bills_desk final : public bills::DeskService {
 public:
  troupe::task<> charge(troupe::context&, ChargeParams::Reader, ChargeResults::Builder results) override {
    results.setBill(++last_);
    co_return;
  }

 private:
  std::uint64_t last_ = 0;
};

class orders_desk final : public orders::DeskService {
 public:
  orders_desk(troupe::client<stock::Desk> stock, troupe::client<bills::Desk> bills)
      : stock_(std::move(stock)), bills_(std::move(bills)) {}

  troupe::task<> place(troupe::context& ctx, PlaceParams::Reader params,
                       PlaceResults::Builder results) override {
    std::int64_t cents = 0;
    for (const auto item : params.getItems()) {
      const auto price = co_await stock_.priceOf(ctx, item);
      if (!price) co_return ctx.fail(price.error().code, price.error().message);
      cents += price->getPrice().getCents();
    }
    const auto charged = co_await bills_.charge(ctx, [&](auto to) {
      to.setUser(params.getUser());
      to.initSum().setCents(cents);
    });
    if (!charged) co_return ctx.fail(charged.error().code, charged.error().message);
    results.setBill(charged->getBill());
    results.initSum().setCents(cents);
  }

 private:
  troupe::client<stock::Desk> stock_;
  troupe::client<bills::Desk> bills_;
};
