// Tests of encoding and decoding control frames: cancel, ping, pong, go-away and load queries.
#include "wire/control_frames.hpp"

#include <string>

#include <doctest/doctest.h>

#include "frames.hpp"

using namespace troupe;
using namespace troupe::wire;
using test::round_trip;
using test::round_trip_frame;

TEST_CASE("cancellations and keep-alive frames survive a round trip") {
  const auto cancel_frame = round_trip_frame(cancel{{~std::uint64_t{0}}});
  REQUIRE(cancel_frame->kind() == frame_kind::cancel);
  CHECK(read_cancel(*cancel_frame).attempt.value == ~std::uint64_t{0});
  const auto ping_frame = round_trip_frame(ping{7});
  REQUIRE(ping_frame->kind() == frame_kind::ping);
  CHECK(read_ping(*ping_frame).number == 7);
  const auto pong_frame = round_trip_frame(pong{8});
  REQUIRE(pong_frame->kind() == frame_kind::pong);
  CHECK(read_pong(*pong_frame).number == 8);
}

TEST_CASE("a go-away frame carries a reason that is truncated to 1024 bytes") {
  const auto notice = round_trip_frame(go_away{"it stops"});
  REQUIRE(notice->kind() == frame_kind::go_away);
  CHECK(read_go_away(*notice).reason == "it stops");
  const std::string long_reason(100'000, 'x');
  CHECK(read_go_away(*round_trip_frame(go_away{long_reason})).reason.size() == 1024);
}

TEST_CASE("a load query names a service and its response carries the load report") {
  const auto query = round_trip_frame(load_query{"shop.Cart"});
  REQUIRE(query->kind() == frame_kind::load_query);
  CHECK(read_load_query(*query).service == "shop.Cart");
  const auto response =
      round_trip_frame(load_response{5, {.in_flight = 3, .workers = 7, .metrics = "metrics"}});
  REQUIRE(response->kind() == frame_kind::load_response);
  const auto decoded = read_load_response(*response);
  CHECK(decoded.id == 5);
  CHECK(decoded.load.metrics == "metrics");
  CHECK(decoded.load.in_flight == 3);
  CHECK(decoded.load.workers == 7);
}

TEST_CASE("a string that reaches beyond its frame is an error") {
  for (const auto& sent : {encode(go_away{"it stops"}), encode(load_query{"shop.Cart"}),
                           encode(load_response{0, {.metrics = "metrics"}})}) {
    const auto intact = copy_to_frame(sent);
    CHECK(open(intact, frame_limits{}));
    CHECK_FALSE(open({intact.storage, intact.words.first(intact.words.size() - 1)}, frame_limits{}));
  }
}
