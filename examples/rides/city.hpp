// Surge pricing. A virtual actor counts each city's bookings, and a singleton job turns them into a tariff.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include <troupe/troupe.hpp>

#include "rides.troupe.hpp"

namespace rides {

inline constexpr std::array city_names{"berlin", "paris"};

class city_actor final : public CityService {
 public:
  using State = CityState;

  city_actor(const troupe::actor_key&, troupe::state<State> state) : state_(state) {}

  troupe::task<> tariff(troupe::context&, TariffParams::Reader, TariffResults::Builder results) override {
    results.setCentsPerKm(base_cents_per_km + state_->getSurchargePerKm());
    co_return;
  }

  troupe::task<> countBooking(troupe::context&, CountBookingParams::Reader,
                              CountBookingResults::Builder) override {
    auto next = state_.edit();
    next.setBookings(next.getBookings() + 1);
    co_return;
  }

  troupe::task<> reprice(troupe::context&, RepriceParams::Reader params, RepriceResults::Builder) override {
    if (params.getFencingToken() <= state_->getFencingToken()) co_return;  // an outdated run
    auto next = state_.edit();
    next.setFencingToken(params.getFencingToken());
    next.setSurchargePerKm(std::min(next.getBookings() * cents_per_booking, base_cents_per_km));
    next.setBookings(0);
  }

 private:
  static constexpr std::uint64_t base_cents_per_km = 200;
  static constexpr std::uint64_t cents_per_booking = 10;

  troupe::state<State> state_;
};

/// One run of the singleton job. If every node ran it, each would reset the counts for the others.
inline troupe::task<> reprice_cities(troupe::context& ctx, std::uint64_t fencing_token) {
  for (const auto* city : city_names) {
    const auto reply = co_await ctx.client<City>().reprice(ctx, city, fencing_token);
    // A repeated run would reprice the other cities too early, so this city waits for the next period.
    if (!reply) ctx.log().warn("cannot reprice {}: {}", city, reply.error().message);
  }
}

}  // namespace rides
