#include "catalog.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <numbers>
#include <random>
#include <unordered_map>

#include <openssl/sha.h>

namespace hotel::logic {

namespace {

constexpr hotel_id hotel_count = 80;
constexpr unsigned user_count = 501;

/// Spreads the hotels over the area that the load generator searches.
std::vector<profile> generate_profiles() {
  std::minstd_rand random;  // NOLINT(cert-msc32-c,cert-msc51-cpp): every process must get the same data
  const auto below = [&](unsigned limit) { return static_cast<std::uint32_t>(random() % limit); };
  std::vector<profile> hotels;
  for (hotel_id id = 1; id <= hotel_count; ++id) {
    const auto number = std::to_string(id);
    hotels.push_back({
        .id = id,
        .name = "Harbor View Hotel " + number,
        .phone = "(415) 555-" + std::to_string(1000 + id),
        .description = "A quiet hotel with a garden and a rooftop terrace, a few minutes on foot from the "
                       "station, the old market and the museums. Breakfast is included.",
        .address = number + " Orchard Street, San Francisco, CA 94103, United States",
        .position = {37.783 + below(482) / 1000.0, -122.252 + below(326) / 1000.0},
        .stars = 1 + below(5),
        .cents_per_night = 9000 + below(20000),
    });
  }
  return hotels;
}

const std::vector<profile>& profiles() {
  static const auto hotels = generate_profiles();
  return hotels;
}

/// The equirectangular approximation, which is accurate over short distances.
double distance_km(location from, location to) {
  constexpr double km_per_degree = 111.2;
  const auto east = (to.longitude - from.longitude) * std::cos(from.latitude * std::numbers::pi / 180);
  return km_per_degree * std::hypot(east, to.latitude - from.latitude);
}

using digest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

digest hash_password(const std::string& password) {
  digest hash{};
  SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(), hash.data());
  return hash;
}

std::unordered_map<std::string, digest> generate_users() {
  std::unordered_map<std::string, digest> users;
  for (unsigned i = 0; i < user_count; ++i)
    users.emplace("guest-" + std::to_string(i), hash_password("secret-" + std::to_string(i)));
  return users;
}

}  // namespace

bool is_valid(stay nights) {
  return nights.check_in < nights.check_out && nights.check_out - nights.check_in <= 30 &&
         nights.check_out <= 10'000;
}

bool exists(hotel_id id) { return id >= 1 && id <= hotel_count; }

const profile& find_profile(hotel_id id) { return profiles().at(id - 1); }

std::vector<hotel_id> find_nearby(location center) {
  std::vector<std::pair<double, hotel_id>> candidates;
  for (const auto& hotel : profiles())
    if (const auto km = distance_km(center, hotel.position); km <= 10) candidates.emplace_back(km, hotel.id);
  std::ranges::sort(candidates);
  candidates.resize(std::min<std::size_t>(candidates.size(), 5));
  std::vector<hotel_id> ids;
  ids.reserve(candidates.size());
  for (const auto& [km, id] : candidates) ids.push_back(id);
  return ids;
}

std::vector<rate_plan> find_rates(std::span<const hotel_id> ids, stay nights) {
  std::vector<rate_plan> plans;
  for (const auto id : ids)
    plans.push_back(
        {id, "King bed", find_profile(id).cents_per_night * (nights.check_out - nights.check_in)});
  std::ranges::sort(plans, {}, &rate_plan::total_cents);
  return plans;
}

hotel_id recommend(criterion preference, location center) {
  const auto rank = [&](const profile& hotel) -> double {
    if (preference == criterion::distance) return distance_km(center, hotel.position);
    return preference == criterion::rating ? -1.0 * hotel.stars : hotel.cents_per_night;
  };
  return std::ranges::min_element(profiles(), {}, rank)->id;
}

bool check_password(const std::string& user, const std::string& password) {
  static const auto users = generate_users();
  const auto entry = users.find(user);
  return entry != users.end() && entry->second == hash_password(password);
}

}  // namespace hotel::logic
