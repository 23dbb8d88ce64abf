// The hotel application on gRPC C++. Each process serves the service that its first argument names.
//
//   hotel_grpc SERVICE ADDRESS:PORT DATABASE_URI
//
// The environment has a gRPC target for each service that the process calls, such as geo=ipv4:10.0.0.1:7000.
#include <iostream>

#include "../../echo/grpc_credentials.hpp"
#include "../../grpc_locks.hpp"
#include "async_calls.hpp"
#include "database_pool.hpp"
#include "hotel.grpc.pb.h"

namespace hotel {
namespace {

// Balances over all replicas, and retries every method except `Book`, which is not idempotent.
constexpr const char* service_config = R"({
  "loadBalancingConfig": [{"round_robin": {}}],
  "retryThrottling": {"maxTokens": 100, "tokenRatio": 0.1},
  "methodConfig": [
    {"name": [{"service": "hotel.Reservation", "method": "Book"}]},
    {"name": [{}], "retryPolicy": {"maxAttempts": 3, "initialBackoff": "0.01s", "maxBackoff": "0.1s",
                                   "backoffMultiplier": 2, "retryableStatusCodes": ["UNAVAILABLE"]}}]})";

template <class Service>
std::shared_ptr<typename Service::Stub> connect(const char* name) {
  const auto* const target = std::getenv(name);
  if (target == nullptr) throw std::invalid_argument(std::string("set the environment variable ") + name);
  grpc::ChannelArguments arguments;
  arguments.SetServiceConfigJSON(service_config);
  arguments.SetSslTargetNameOverride("localhost");
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  return Service::NewStub(grpc::CreateCustomChannel(target, bench::channel_credentials(), arguments));
}

template <class Service>
struct server {
  explicit server(const std::string& address,
                  const std::shared_ptr<grpc::ServerCredentials>& credentials = bench::server_credentials()) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort(address, credentials).RegisterService(&service);
    builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0).AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    queue = builder.AddCompletionQueue();
    listener = builder.BuildAndStart();
    if (!listener) throw std::runtime_error("cannot listen on " + address);
  }

  void on(auto accept, auto handler) { serve(*queue, service, accept, handler); }
  void run() { run_queue(*queue); }

  typename Service::AsyncService service;
  std::unique_ptr<grpc::ServerCompletionQueue> queue;
  std::unique_ptr<grpc::Server> listener;
};

logic::stay to_logic(const Stay& stay) { return {stay.check_in(), stay.check_out()}; }
logic::location to_logic(const Location& location) { return {location.latitude(), location.longitude()}; }

HotelIds to_message(const std::vector<logic::hotel_id>& ids) {
  HotelIds message;
  message.mutable_ids()->Add(ids.begin(), ids.end());
  return message;
}

StayRequest make_stay_request(const HotelIds& hotels, const Stay& stay) {
  StayRequest request;
  *request.mutable_ids() = hotels.ids();
  *request.mutable_stay() = stay;
  return request;
}

void run_frontend(const std::string& address) {
  const auto search = connect<Search>("search");
  const auto reservation = connect<Reservation>("reservation");
  const auto profile = connect<Profile>("profile");
  const auto recommendation = connect<Recommendation>("recommendation");
  const auto user = connect<User>("user");
  server<Frontend> frontend(address, grpc::InsecureServerCredentials());
  frontend.on(&Frontend::AsyncService::RequestSearch, [&](auto& call) {
    if (!is_valid(to_logic(call.request.stay())))
      return call.finish({}, {grpc::INVALID_ARGUMENT, "invalid stay"});
    call.invoke(*search, &Search::Stub::AsyncNearby, call.request, [&](const HotelIds& nearby) {
      call.invoke(
          *reservation, &Reservation::Stub::AsyncAvailable, make_stay_request(nearby, call.request.stay()),
          [&](const HotelIds& available) { call.forward(*profile, &Profile::Stub::AsyncGet, available); });
    });
  });
  frontend.on(&Frontend::AsyncService::RequestRecommend, [&](auto& call) {
    call.invoke(*recommendation, &Recommendation::Stub::AsyncGet, call.request,
                [&](const HotelIds& best) { call.forward(*profile, &Profile::Stub::AsyncGet, best); });
  });
  frontend.on(&Frontend::AsyncService::RequestLogin,
              [&](auto& call) { call.forward(*user, &User::Stub::AsyncCheck, call.request.credentials()); });
  frontend.on(&Frontend::AsyncService::RequestReserve, [&](auto& call) {
    const auto& booking = call.request.booking();
    if (!is_valid(to_logic(booking.stay())) || !logic::exists(booking.hotel()))
      return call.finish({}, {grpc::INVALID_ARGUMENT, "invalid stay or hotel"});
    call.invoke(*user, &User::Stub::AsyncCheck, call.request.credentials(),
                [&](const Empty&) { call.forward(*reservation, &Reservation::Stub::AsyncBook, booking); });
  });
  frontend.run();
}

void run_search(const std::string& address) {
  const auto geo = connect<Geo>("geo");
  const auto rate = connect<Rate>("rate");
  server<Search> search(address);
  search.on(&Search::AsyncService::RequestNearby, [&](auto& call) {
    call.invoke(*geo, &Geo::Stub::AsyncNearby, call.request.location(), [&](const HotelIds& nearby) {
      call.invoke(*rate, &Rate::Stub::AsyncGet, make_stay_request(nearby, call.request.stay()),
                  [&](const RatePlans& rates) {
                    HotelIds response;
                    for (const auto& plan : rates.plans()) response.add_ids(plan.hotel());
                    call.finish(response);
                  });
    });
  });
  search.run();
}

void run_geo(const std::string& address) {
  server<Geo> geo(address);
  geo.on(&Geo::AsyncService::RequestNearby,
         [](auto& call) { call.finish(to_message(logic::find_nearby(to_logic(call.request)))); });
  geo.run();
}

void run_rate(const std::string& address) {
  server<Rate> rate(address);
  rate.on(&Rate::AsyncService::RequestGet, [](auto& call) {
    RatePlans response;
    const std::span ids(call.request.ids().data(), static_cast<std::size_t>(call.request.ids_size()));
    for (const auto& plan : logic::find_rates(ids, to_logic(call.request.stay()))) {
      auto& entry = *response.add_plans();
      entry.set_hotel(plan.hotel);
      entry.set_room_type(plan.room_type);
      entry.set_total_cents(plan.total_cents);
    }
    call.finish(response);
  });
  rate.run();
}

void run_profile(const std::string& address) {
  server<Profile> profiles(address);
  profiles.on(&Profile::AsyncService::RequestGet, [](auto& call) {
    Hotels response;
    for (const auto id : call.request.ids()) {
      const auto& profile = logic::find_profile(id);
      auto& entry = *response.add_hotels();
      entry.set_id(id);
      entry.set_name(profile.name);
      entry.set_phone(profile.phone);
      entry.set_description(profile.description);
      entry.set_address(profile.address);
      entry.mutable_location()->set_latitude(profile.position.latitude);
      entry.mutable_location()->set_longitude(profile.position.longitude);
      entry.set_stars(profile.stars);
    }
    call.finish(response);
  });
  profiles.run();
}

void run_recommendation(const std::string& address) {
  server<Recommendation> recommendation(address);
  recommendation.on(&Recommendation::AsyncService::RequestGet, [](auto& call) {
    const auto preference = static_cast<logic::criterion>(call.request.criterion());
    call.finish(to_message({logic::recommend(preference, to_logic(call.request.location()))}));
  });
  recommendation.run();
}

void run_user(const std::string& address) {
  server<User> user(address);
  user.on(&User::AsyncService::RequestCheck, [](auto& call) {
    if (logic::check_password(call.request.user(), call.request.password())) return call.finish({});
    call.finish({}, {grpc::UNAUTHENTICATED, "wrong user or password"});
  });
  user.run();
}

void run_reservation(const std::string& address, const std::string& uri) {
  auto* const pool = new database_pool(uri);
  const auto with_database = [pool](auto handler) {
    return [pool, handler](auto& call) {
      const bool is_queued =
          pool->try_post([handler, queued = call.shared_from_this()](logic::database& database) {
            try {
              if (!queued->finish_if_expired()) handler(*queued, database);
            } catch (const logic::database_error& failure) {
              std::cerr << "PostgreSQL: " << failure.what();
              queued->finish({}, {grpc::UNAVAILABLE, "the database query failed"});
            }
          });
      if (!is_queued) call.finish({}, {grpc::RESOURCE_EXHAUSTED, "too many queries are waiting"});
    };
  };
  server<Reservation> reservation(address);
  reservation.on(&Reservation::AsyncService::RequestAvailable, with_database([](auto& call, auto& database) {
    const auto& ids = call.request.ids();
    call.finish(
        to_message(database.filter_available({ids.begin(), ids.end()}, to_logic(call.request.stay()))));
  }));
  reservation.on(&Reservation::AsyncService::RequestBook, with_database([](auto& call, auto& database) {
    const auto room =
        database.book(call.request.reference(), call.request.hotel(), to_logic(call.request.stay()));
    if (!room) return call.finish({}, {grpc::FAILED_PRECONDITION, "the hotel is full"});
    Room response;
    response.set_room(*room);
    call.finish(response);
  }));
  reservation.run();
}

void run(const std::string& name, const std::string& address, const std::string& database_uri) {
  if (name == "frontend") return run_frontend(address);
  if (name == "search") return run_search(address);
  if (name == "geo") return run_geo(address);
  if (name == "rate") return run_rate(address);
  if (name == "profile") return run_profile(address);
  if (name == "recommendation") return run_recommendation(address);
  if (name == "user") return run_user(address);
  if (name != "reservation") throw std::invalid_argument("unknown service '" + name + "'");
  run_reservation(address, database_uri);
}

}  // namespace
}  // namespace hotel

int main(int argc, char** argv) try {
  troupe::disable_grpc_deadlock_detection();
  if (argc != 4) throw std::invalid_argument("usage: hotel_grpc SERVICE ADDRESS:PORT DATABASE_URI");
  hotel::run(argv[1], argv[2], argv[3]);
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
