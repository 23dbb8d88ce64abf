// The three services of a small shop. The stock service looks up prices, the billing service issues bills,
// and the order service calls the other two.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <troupe/troupe.hpp>

#include "bills/desk.troupe.hpp"
#include "orders/desk.troupe.hpp"
#include "stock/desk.troupe.hpp"

class stock_service final : public stock::DeskService {
 public:
  troupe::task<> priceOf(troupe::context& ctx, PriceOfParams::Reader params,
                         PriceOfResults::Builder results) override {
    const auto found = prices_.find(params.getItem().cStr());
    if (found == prices_.end())
      co_return ctx.fail(troupe::code::not_found, "unknown item: " + std::string(params.getItem().cStr()));
    results.initPrice().setCents(found->second);
  }

 private:
  std::map<std::string, std::int64_t> prices_ = {{"apples", 120}, {"pears", 180}};
};

class billing_service final : public bills::DeskService {
 public:
  troupe::task<> charge(troupe::context&, ChargeParams::Reader, ChargeResults::Builder results) override {
    results.setBill(++last_);
    co_return;
  }

 private:
  std::uint64_t last_ = 0;
};

class order_service final : public orders::DeskService {
 public:
  order_service(troupe::client<stock::Desk> stock, troupe::client<bills::Desk> bills)
      : stock_(std::move(stock)), bills_(std::move(bills)) {}

  troupe::task<> place(troupe::context& ctx, PlaceParams::Reader params,
                       PlaceResults::Builder results) override {
    std::int64_t cents = 0;
    for (const auto item : params.getItems()) {
      const auto price = co_await stock_.priceOf(ctx, item);
      if (!price) co_return ctx.fail(price.error().code, price.error().message);
      cents += price->getPrice().getCents();
    }
    const auto charged = co_await bills_.charge(ctx, [&](auto charge) {
      charge.setUser(params.getUser());
      charge.initSum().setCents(cents);
    });
    if (!charged) co_return ctx.fail(charged.error().code, charged.error().message);
    results.setBill(charged->getBill());
    results.initSum().setCents(cents);
  }

 private:
  troupe::client<stock::Desk> stock_;
  troupe::client<bills::Desk> bills_;
};
