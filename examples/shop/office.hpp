// Two services in one program: what goods cost, and what may be charged. They remember nothing, so any
// replica is as good as another.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <troupe/troupe.hpp>

#include "shop.troupe.hpp"

namespace shop {

inline constexpr std::uint64_t charge_cents_max = 500'000;

class catalog_service : public CatalogService {
 public:
  troupe::task<> quote(troupe::context& ctx, QuoteParams::Reader params,
                       QuoteResults::Builder results) override {
    std::uint64_t total = 0;
    for (const auto item : params.getItems()) {
      const std::string name = item.getName().cStr();
      const auto listed = cents_.find(name);
      if (listed == cents_.end()) co_return ctx.fail(troupe::code::not_found, "this shop sells no " + name);
      total += listed->second * item.getCount();
    }
    results.setTotalCents(total);
  }

 private:
  std::map<std::string, std::uint64_t> cents_{
      {"tea", 450}, {"cup", 1200}, {"kettle", 5900}, {"samovar", 99900}};
};

class risk_service : public RiskService {
 public:
  troupe::task<> assess(troupe::context&, AssessParams::Reader params,
                        AssessResults::Builder results) override {
    results.setAccepted(params.getCents() <= charge_cents_max);
    co_return;
  }
};

}  // namespace shop
