// The catalog service, which prices items, and the risk service, which approves charges. Both are stateless,
// so any replica can handle any call.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <troupe/troupe.hpp>

#include "shop.troupe.hpp"

namespace shop {

inline constexpr std::uint64_t max_charge_cents = 500'000;

class catalog_service : public CatalogService {
 public:
  troupe::task<> quote(troupe::context& ctx, QuoteParams::Reader params,
                       QuoteResults::Builder results) override {
    std::uint64_t total = 0;
    for (const auto item : params.getItems()) {
      const std::string name = item.getName().cStr();
      const auto price = prices_in_cents_.find(name);
      if (price == prices_in_cents_.end())
        co_return ctx.fail(troupe::code::not_found, "unknown item: " + name);
      total += price->second * item.getCount();
    }
    results.setTotalCents(total);
  }

 private:
  std::map<std::string, std::uint64_t> prices_in_cents_{
      {"tea", 450}, {"cup", 1200}, {"kettle", 5900}, {"samovar", 99900}};
};

class risk_service : public RiskService {
 public:
  troupe::task<> assess(troupe::context&, AssessParams::Reader params,
                        AssessResults::Builder results) override {
    results.setAccepted(params.getCents() <= max_charge_cents);
    co_return;
  }
};

}  // namespace shop
