// The three services of a small shop. The stock service looks up prices, the billing service issues bills,
// and the order service calls the other two.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <troupe/troupe.hpp>

#include "bills/desk.troupe.hpp"
#include "orders/desk.troupe.hpp"
#include "stock/desk.troupe.hpp"

class stock_service final : public stock::DeskService {
 public:
  troupe::task<common::Money> priceOf(troupe::context&, std::string item) override {
    if (!prices_.contains(item))
      throw troupe::application_error(troupe::code::not_found, "unknown item: " + item);
    co_return {.cents = prices_[item]};
  }

 private:
  std::map<std::string, std::int64_t> prices_ = {{"apples", 120}, {"pears", 180}};
};

class billing_service final : public bills::DeskService {
 public:
  troupe::task<std::uint64_t> charge(troupe::context&, std::string, common::Money) override {
    co_return ++last_;
  }

 private:
  std::uint64_t last_ = 0;
};

class order_service final : public orders::DeskService {
 public:
  order_service(troupe::client<stock::Desk> stock, troupe::client<bills::Desk> bills)
      : stock_(std::move(stock)), bills_(std::move(bills)) {}

  troupe::task<PlaceResults> place(troupe::context& ctx, std::string user,
                                   std::vector<std::string> items) override {
    common::Money sum;
    for (const auto& item : items) sum.cents += (co_await stock_.priceOf(ctx, item)).cents;
    const auto bill = co_await bills_.charge(ctx, user, sum);
    co_return {.bill = bill, .sum = sum};
  }

 private:
  troupe::client<stock::Desk> stock_;
  troupe::client<bills::Desk> bills_;
};
