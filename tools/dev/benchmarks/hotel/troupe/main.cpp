// The hotel application on Troupe. Each process hosts the service that `--host` names.
#include <troupe/troupe.hpp>

#include "../logic/database.hpp"
#include "hotel.troupe.hpp"

namespace hotel {
namespace {

using hotel_ids = std::vector<std::uint32_t>;

logic::stay to_logic(const Stay& stay) { return {stay.check_in, stay.check_out}; }
logic::location to_logic(const Location& location) { return {location.latitude, location.longitude}; }

class frontend_service final : public FrontendService {
 public:
  troupe::task<std::vector<Hotel>> search(troupe::context& ctx, Location location, Stay stay) override {
    if (!is_valid(to_logic(stay)))
      throw troupe::application_error(troupe::code::invalid_argument, "invalid stay");
    const auto nearby = co_await ctx.client<Search>().nearby(ctx, location, stay);
    const auto available = co_await ctx.client<Reservation>().available(ctx, nearby, stay);
    co_return co_await ctx.client<Profile>().get(ctx, available);
  }

  troupe::task<std::vector<Hotel>> recommend(troupe::context& ctx, Location location,
                                             Criterion criterion) override {
    const auto best = co_await ctx.client<Recommendation>().get(ctx, location, criterion);
    co_return co_await ctx.client<Profile>().get(ctx, best);
  }

  troupe::task<> login(troupe::context& ctx, Credentials credentials) override {
    co_await ctx.client<User>().check(ctx, credentials);
  }

  troupe::task<std::uint32_t> reserve(troupe::context& ctx, Credentials credentials,
                                      Booking booking) override {
    if (!is_valid(to_logic(booking.stay)) || !logic::exists(booking.hotel))
      throw troupe::application_error(troupe::code::invalid_argument, "invalid stay or hotel");
    co_await login(ctx, credentials);
    co_return co_await ctx.client<Reservation>().book(ctx, booking);
  }
};

class search_service final : public SearchService {
 public:
  troupe::task<hotel_ids> nearby(troupe::context& ctx, Location location, Stay stay) override {
    const auto nearby = co_await ctx.client<Geo>().nearby(ctx, location);
    const auto plans = co_await ctx.client<Rate>().get(ctx, nearby, stay);
    hotel_ids ids;
    for (const auto& plan : plans) ids.push_back(plan.hotel);
    co_return ids;
  }
};

class geo_service final : public GeoService {
 public:
  troupe::task<hotel_ids> nearby(troupe::context&, Location location) override {
    co_return logic::find_nearby(to_logic(location));
  }
};

class rate_service final : public RateService {
 public:
  troupe::task<std::vector<RatePlan>> get(troupe::context&, hotel_ids ids, Stay stay) override {
    std::vector<RatePlan> plans;
    for (const auto& plan : logic::find_rates(ids, to_logic(stay)))
      plans.push_back({.hotel = plan.hotel, .room_type = plan.room_type, .total_cents = plan.total_cents});
    co_return plans;
  }
};

class profile_service final : public ProfileService {
 public:
  troupe::task<std::vector<Hotel>> get(troupe::context&, hotel_ids ids) override {
    std::vector<Hotel> hotels;
    for (const auto id : ids) {
      const auto& profile = logic::find_profile(id);
      hotels.push_back({
        .id = id, .name = profile.name, .phone = profile.phone, .description = profile.description,
        .address = profile.address,
        .location = {.latitude = profile.position.latitude, .longitude = profile.position.longitude},
#if HOTEL_VERSION >= 2
        .stars = profile.stars,
#endif
      });
    }
    co_return hotels;
  }
};

class recommendation_service final : public RecommendationService {
 public:
  troupe::task<hotel_ids> get(troupe::context&, Location location, Criterion criterion) override {
    co_return {logic::recommend(static_cast<logic::criterion>(criterion), to_logic(location))};
  }
};

class user_service final : public UserService {
 public:
  troupe::task<> check(troupe::context& ctx, Credentials credentials) override {
    if (!logic::check_password(credentials.user, credentials.password))
      co_return ctx.fail(troupe::code::unauthenticated, "wrong user or password");
  }
};

/// `logic::database` reconnects by itself. As in the gRPC version, only `statement_timeout` ends a query.
struct pooled_database : logic::database {
  using database::database;
  static bool is_reusable() { return true; }
  static void cancel() {}
};

class reservation_service final : public ReservationService {
 public:
  explicit reservation_service(const std::string& uri)
      : database_({.name = "reservations", .size = logic::connections_per_replica}, uri) {}

  troupe::task<hotel_ids> available(troupe::context& ctx, hotel_ids ids, Stay stay) override {
    co_return co_await query(ctx, &logic::database::filter_available, ids, to_logic(stay));
  }

  troupe::task<std::uint32_t> book(troupe::context& ctx, Booking booking) override {
    const auto room =
        co_await query(ctx, &logic::database::book, booking.reference, booking.hotel, to_logic(booking.stay));
    if (!room) throw troupe::application_error(troupe::code::failed_precondition, "the hotel is full");
    co_return *room;
  }

 private:
  template <class Result, class... Parameters>
  troupe::task<Result> query(troupe::context& ctx, Result (logic::database::*function)(Parameters...),
                             auto... arguments) {
    try {
      co_return co_await database_.run(ctx, function, std::move(arguments)...);
    } catch (const logic::database_error& failure) {
      ctx.log().error("PostgreSQL: {}", failure.what());
      throw troupe::application_error(troupe::code::unavailable, "the database query failed");
    }
  }

  troupe::connection_pool<pooled_database> database_;
};

void host(troupe::node& node, const std::string& name, const std::string& database_uri) {
  if (name == "frontend") return void(node.host<frontend_service>());
  if (name == "search") return void(node.host<search_service>());
  if (name == "geo") return void(node.host<geo_service>());
  if (name == "rate") return void(node.host<rate_service>());
  if (name == "profile") return void(node.host<profile_service>());
  if (name == "recommendation") return void(node.host<recommendation_service>());
  if (name == "user") return void(node.host<user_service>());
  if (name != "reservation") throw std::invalid_argument("unknown service '" + name + "'");
  node.host<reservation_service>({}, database_uri);
}

}  // namespace
}  // namespace hotel

int main(int argc, char** argv) {
  std::string name, database_uri;
  troupe::program_options options("Runs one service of the hotel application.");
  options.add("host", name, "The service to host, such as frontend.");
  options.add("database", database_uri, "The PostgreSQL URI, for the service reservation.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) { hotel::host(node, name, database_uri); });
}
