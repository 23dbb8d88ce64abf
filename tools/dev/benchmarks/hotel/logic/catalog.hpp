// The hotel application's read-only business logic, which the Troupe and gRPC versions share.
//
// The application follows the call graph of DeathStarBench's hotel reservation (Gan et al., ASPLOS 2019). Its
// data is generated, and is the same in every process. All functions are thread-safe.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace hotel::logic {

using hotel_id = std::uint32_t;  ///< 1 to 80

struct location {
  double latitude = 0, longitude = 0;  ///< in degrees
};

/// Nights are numbered from 0. A stay ends on the morning before the night `check_out`.
struct stay {
  std::uint32_t check_in = 0, check_out = 0;
};

struct profile {
  hotel_id id = 0;
  std::string name, phone, description, address;
  location position;
  std::uint32_t stars = 0, cents_per_night = 0;
};

struct rate_plan {
  hotel_id hotel = 0;
  std::string room_type;
  std::uint32_t total_cents = 0;
};

enum class criterion { distance, rating, price };

/// A valid stay has 1 to 30 nights, within the first 10,000. The other functions require valid stays.
bool is_valid(stay nights);

bool exists(hotel_id id);

/// Throws std::out_of_range if the hotel does not exist.
const profile& find_profile(hotel_id id);

/// Returns the five nearest hotels within 10 km, or as many as there are.
std::vector<hotel_id> find_nearby(location center);

/// Returns one plan for each hotel, the cheapest first. Throws like `find_profile`.
std::vector<rate_plan> find_rates(std::span<const hotel_id> ids, stay nights);

/// Returns the best hotel.
hotel_id recommend(criterion preference, location center);

/// There are 501 users, from `guest-0` with the password `secret-0` to `guest-500`.
bool check_password(const std::string& user, const std::string& password);

}  // namespace hotel::logic
