// Tests for typed errors (`Troupe.Error`) in unary and streaming calls, both remote and local.
#include <memory>
#include <sstream>
#include <string>

#include <doctest/doctest.h>
#include <spdlog/sinks/ostream_sink.h>

#include "core/api/booking.hpp"
#include "core/api/lab.hpp"

using namespace troupe;

namespace {

struct booking_fixture {
  explicit booking_fixture(const node_options& options = lab::options_of("server")) : server(options) {
    server.host<booking::desk_service>({}, server.client<booking::Desk>());
    REQUIRE(lab::eventually([this] { return lab::known_replica_count(caller, "booking.Desk") == 1; }));
  }

  node server;
  node caller{lab::options_of("caller", {lab::address_of(server)})};
  client<booking::Desk> remote = caller.client<booking::Desk>();
  client<booking::Desk> local = server.client<booking::Desk>();
};

bool is_rush_hour(const call_error& failure) {
  return failure.details.as<booking::Error>() == booking::rush_hour();
}

}  // namespace

TEST_CASE_FIXTURE(booking_fixture,
                  "a caller reads a typed error from the response or from a copy of the error") {
  for (const auto& desk : {remote, local}) {
    const auto reply = desk.book("failure").result().wait();
    CHECK(reply.error().describe() == "NOT_FOUND: no driver");
    CHECK(is_rush_hour(reply.error()));

    const call_error copy = desk.book("failure").result().wait().error();  // outlives its response
    CHECK(is_rush_hour(copy));
    CHECK_FALSE(copy.details.as<booking::OtherError>());
  }
}

TEST_CASE_FIXTURE(booking_fixture, "a handler can throw a typed error") {
  const auto failure = remote.book("thrown").result().wait().error();
  CHECK(failure.describe() == "NOT_FOUND: no driver");
  CHECK(is_rush_hour(failure));
}

TEST_CASE_FIXTURE(booking_fixture, "a zero-copy caller reads a typed error in place") {
  const auto failure = caller.client<booking::zero_copy::Desk>().book("failure").result().wait().error();
  const auto details = failure.details.as<booking::zero_copy::Error>();
  REQUIRE(details);
  CHECK(details->getWaitSeconds() == 30);
  CHECK(details->getReason() == "rush hour");
  CHECK_FALSE(failure.details.as<booking::zero_copy::OtherError>());
}

TEST_CASE("details of a type that the method does not declare are dropped with a warning") {
  std::ostringstream log;
  auto options = lab::options_of("server");
  options.log.level = "warn";
  options.log.sink = std::make_shared<spdlog::sinks::ostream_sink_mt>(log);
  const auto failure = booking_fixture(options).remote.book("undeclared").result().wait().error();
  CHECK(failure.describe() == "NOT_FOUND: no driver");
  CHECK_FALSE(failure.details);
  CHECK(log.str().find("dropped the details of the error 'no driver'") != std::string::npos);
}

TEST_CASE_FIXTURE(booking_fixture, "a call has no typed error unless its handler failed with one last") {
  CHECK(remote.book("success").wait() == "ann");

  const auto replaced = remote.book("replaced").result().wait();
  CHECK(replaced.error().code == code::internal);
  CHECK_FALSE(replaced.error().details);

  REQUIRE_FALSE(remote.book("failure").result().wait());
  const auto unreachable = remote.book("failure").to_node(node_id{1}).timeout(1ms).result().wait();
  CHECK_FALSE(unreachable.error().details);
}

TEST_CASE_FIXTURE(booking_fixture, "a typed error above the size limit fails the call with INTERNAL") {
  const auto failure = remote.book("huge").result().wait().error();
  CHECK(failure.code == code::internal);
  CHECK(failure.message.find("over the limit of 64 KiB") != std::string::npos);
}

TEST_CASE_FIXTURE(booking_fixture,
                  "a downstream typed error is passed on only by a method that declares its type") {
  const auto same = remote.relay().result().wait();
  CHECK(is_rush_hour(same.error()));
  for (const auto& failure :
       {remote.relayAsOther().result().wait().error(), remote.relayUntyped().result().wait().error()}) {
    CHECK(failure.describe() == "NOT_FOUND: no driver");
    CHECK_FALSE(failure.details);
  }
}

TEST_CASE_FIXTURE(booking_fixture, "a server stream can fail with a typed error before or after its items") {
  for (const auto& desk : {remote, local}) {
    const auto unopened = desk.follow(0).result().wait();
    CHECK(is_rush_hour(unopened.error()));

    auto positions = desk.follow(2).result().wait();
    int count = 0;
    call_error failure;
    try {
      while (positions.next().wait()) ++count;
    } catch (const call_failed& ended) {
      failure = ended.error();
    }
    CHECK(count == 2);
    CHECK(is_rush_hour(failure));
  }
}

TEST_CASE_FIXTURE(booking_fixture, "an upload can fail with a typed error before or after its items") {
  const auto unopened = remote.report(0).result().wait();
  CHECK(is_rush_hour(unopened.error()));

  auto positions = remote.report(1).result().wait();
  REQUIRE(positions.send("here").wait());
  const auto reply = positions.finish().result().wait();
  CHECK(is_rush_hour(reply.error()));
}

TEST_CASE("a typed error above the message size limit ends its stream and not the connection") {
  auto options = lab::options_of("server");
  options.connections.max_message_size = 16u << 10;
  const booking_fixture nodes(options);
  auto positions = nodes.remote.follow(1, 32u << 10).result().wait();
  REQUIRE(positions.next().wait());
  CHECK_THROWS_WITH_AS((void)positions.next().wait(), doctest::Contains("over the limit of 16 KiB"),
                       call_failed);
}
