// Tests `bench`, `record` and `replay` on examples/shop.
#include <filesystem>
#include <future>
#include <string>

#include <doctest/doctest.h>

#include "cli_fixture.hpp"

namespace {

/// Records 200 calls to `service` in the file "calls". Runs `troupe bench` with the arguments `load` until
/// the recording is complete.
void record_calls(const cli_fixture& cli, const std::string& service, const std::string& load) {
  // A `cli_fixture` always captures output in the same files, so a concurrent command needs its own fixture.
  const cli_fixture recorder;
  const auto prefix = "env -C " + cli.directory().path().string() + " timeout 25";
  auto recording = std::async(
      std::launch::async, [&] { return recorder.run("record " + service + " calls --calls 200", prefix); });
  while (recording.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
    cli.run_ok("bench " + load + " --rate 1000 --calls 250");
  const auto result = recording.get();
  REQUIRE_MESSAGE(result.exit_code == 0, result.err);
}

}  // namespace

TEST_CASE("a load can be measured per replica and then recorded and replayed") {
  const cli_fixture cli;
  cli.run_ok("up " + cli.shop_path());
  const std::string get = R"(shop.Cart.get '{"user": "user{1..100}"}' --timeout 20s)";
  const auto report =
      cli.run_ok("bench " + get + " --concurrency 4 --calls 300 --expect errors=0 --chart p.svg -o json")
          .as_json();
  CHECK(report.at("calls").get<int>() == 300);
  CHECK(report.at("replicas").size() == 3);
  CHECK(std::filesystem::exists(cli.directory().path() / "p.svg"));

  record_calls(cli, "shop.Cart", get);
  const std::string replay = "replay calls --timeout 20s --speed 10 --compare --node cart-1";
  CHECK(contains(cli.run_ok(replay + " --ignore servedBy").out, "all responses match the recording"));
  const auto mismatch = cli.run(replay + " -o json");
  CHECK(mismatch.exit_code == 1);
  CHECK(mismatch.as_json().at("differences").at(0).at("field").get<std::string>() == "servedBy");

  cli.run_ok("fault cart-2 shop.Cart --fail 100");
  const auto failing = cli.run("bench " + get + " --node cart-2 --calls 3 --expect errors=0 -o json");
  CHECK(failing.exit_code == 1);
  CHECK(failing.as_json().at("replicas").at("cart-2").at("codes").dump() == R"({"INTERNAL":3})");
}

TEST_CASE("a recording omits secret fields and replaying a non-idempotent call requires a flag") {
  const cli_fixture cli;
  cli.run_ok("up " + cli.shop_path());
  record_calls(cli, "shop.Payment",
               R"(shop.Payment.charge '{"user": "hush", "cents": 5, "orderId": "o{1..999999}"}')");
  const auto listing = cli.run_ok("replay calls --list").out;
  CHECK(contains(listing, "orderId"));
  CHECK_FALSE(contains(listing, "hush"));
  const auto rejected = cli.run("replay calls");
  CHECK(rejected.exit_code == 2);
  CHECK(contains(rejected.err, "--non-idempotent"));
  CHECK(
      cli.run_ok("replay calls --non-idempotent --concurrency 4 -o json").as_json().at("calls").get<int>() ==
      200);
}
