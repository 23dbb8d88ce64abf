// Computes fares from cached tariffs, so that a quote needs no further call.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <troupe/troupe.hpp>

#include "city.hpp"
#include "rides.troupe.hpp"

namespace rides {

using namespace std::chrono_literals;

class pricing_service final : public PricingService {
 public:
  /// The replica gets no requests until this hook has returned, so `quote` never sees an empty cache.
  troupe::task<> on_start(troupe::context& ctx) override {
    co_await load_tariffs(ctx);
    ctx.every(15s, [this](troupe::context& run) { return load_tariffs(run); }, {.name = "tariffs"});
  }

  troupe::task<std::uint64_t> quote(troupe::context& ctx, std::string city, std::uint16_t km) override {
    if (!cents_per_km_.contains(city))
      throw troupe::application_error(troupe::code::invalid_argument, "there are no rides in this city",
                                      UnknownCity{.known_cities = city_names});
    // This handler is three hops from the gateway, and sees the claims of the rider's token.
    const std::uint64_t percent = ctx.user()->has_claim("roles", "member") ? 90 : 100;
    co_return cents_per_km_[city] * km* percent / 100;
  }

 private:
  /// Throws if a call fails. Troupe then repeats the start, or logs the failed run of the timer.
  troupe::task<> load_tariffs(troupe::context& ctx) {
    std::vector<troupe::call<std::uint64_t>> calls;
    for (const auto& city : city_names) calls.push_back(ctx.actor<City>(city).tariff());
    const auto tariffs = co_await troupe::when_all(std::move(calls));
    for (std::size_t i = 0; i < tariffs.size(); ++i) cents_per_km_[city_names[i]] = tariffs[i];
  }

  std::map<std::string, std::uint64_t> cents_per_km_;
};

}  // namespace rides
