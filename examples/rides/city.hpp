// Surge pricing. A virtual actor counts each city's bookings, and a singleton job turns them into a tariff.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "rides.troupe.hpp"

namespace rides {

inline const std::vector<std::string> city_names{"berlin", "paris"};

class city_actor final : public CityService {
 public:
  troupe::task<std::uint64_t> tariff(troupe::context&) override {
    co_return base_cents_per_km + state_->surcharge_per_km;
  }

  troupe::task<> countBooking(troupe::context&) override {
    ++state_.edit()->bookings;
    co_return;
  }

  troupe::task<> reprice(troupe::context&, std::uint64_t fencing_token) override {
    if (fencing_token <= state_->fencing_token) co_return;  // an outdated run
    State& city = state_.edit();
    city.fencing_token = fencing_token;
    city.surcharge_per_km = std::min(city.bookings * cents_per_booking, base_cents_per_km);
    city.bookings = 0;
  }

 private:
  static constexpr std::uint64_t base_cents_per_km = 200;
  static constexpr std::uint64_t cents_per_booking = 10;
};

/// One run of the singleton job. If every node ran it, each would reset the counts for the others.
inline troupe::task<> reprice_cities(troupe::context& ctx, std::uint64_t fencing_token) {
  for (const auto& city : city_names) {
    const auto reply = co_await ctx.actor<City>(city).reprice(fencing_token).result();
    // A repeated run would reprice the other cities too early, so this city waits for the next period.
    if (!reply) ctx.log().warn("cannot reprice {}: {}", city, reply.error().message);
  }
}

}  // namespace rides
