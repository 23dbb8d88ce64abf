// bench, record, replay and sim balance --traffic, on examples/shop.
#include <filesystem>
#include <future>
#include <string>

#include <doctest/doctest.h>

#include "desk.hpp"

namespace {

/// 200 calls of a service into the file "calls", while `load` is run as often as that takes.
void record_under(const desk& at, const std::string& service, const std::string& load) {
  // A desk has one file for what is printed.
  const desk beside;
  const auto there = "env -C " + at.folder().path().string() + " timeout 25";
  auto recorded = std::async(
      std::launch::async, [&] { return beside.troupe("record " + service + " calls --calls 200", there); });
  while (recorded.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
    at.succeeds("bench " + load + " --rate 1000 --calls 250");
  const auto done = recorded.get();
  REQUIRE_MESSAGE(done.code == 0, done.err);
}

}  // namespace

TEST_CASE("a load is told by replica, recorded, replayed, compared and simulated") {
  const desk at;
  at.succeeds("up " + at.shop());
  const std::string get = R"(shop.Cart.get '{"user": "user{1..100}"}' --timeout 20s)";
  const auto told =
      at.succeeds("bench " + get + " --concurrency 4 --calls 300 --expect errors=0 --chart p.svg -o json")
          .read();
  CHECK(told.at("calls").get<int>() == 300);
  CHECK(told.at("replicas").size() == 3);
  CHECK(std::filesystem::exists(at.folder().path() / "p.svg"));

  record_under(at, "shop.Cart", get);
  const std::string replay = "replay calls --timeout 20s --speed 10 --compare --node cart-1";
  CHECK(has(at.succeeds(replay + " --ignore servedBy").out, "all answers are as recorded"));
  const auto moved = at.troupe(replay + " -o json");
  CHECK(moved.code == 1);
  CHECK(moved.read().at("differences").at(0).at("field").get<std::string>() == "servedBy");
  CHECK(has(at.succeeds("sim balance --traffic calls --quick").out, "200 calls at"));

  at.succeeds("fault cart-2 shop.Cart --fail 100");
  const auto failing = at.troupe("bench " + get + " --node cart-2 --calls 3 --expect errors=0 -o json");
  CHECK(failing.code == 1);
  CHECK(failing.read().at("replicas").at("cart-2").at("codes").dump() == R"({"INTERNAL":3})");
}

TEST_CASE("a recorded charge names nobody, and is not made again without the word") {
  const desk at;
  at.succeeds("up " + at.shop());
  record_under(at, "shop.Payment",
               R"(shop.Payment.charge '{"user": "hush", "cents": 5, "orderId": "o{1..999999}"}')");
  const auto listed = at.succeeds("replay calls --list").out;
  CHECK(has(listed, "orderId"));
  CHECK_FALSE(has(listed, "hush"));
  const auto refused = at.troupe("replay calls");
  CHECK(refused.code == 2);
  CHECK(has(refused.err, "--non-idempotent"));
  CHECK(at.succeeds("replay calls --non-idempotent --concurrency 4 -o json").read().at("calls").get<int>() ==
        200);
}
