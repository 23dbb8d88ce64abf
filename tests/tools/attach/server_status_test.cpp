// Tests how the outcomes of health checks decide whether an attached service is ready.
#include "attach/core/server_status.hpp"

#include <doctest/doctest.h>

namespace troupe::attach::test::status {

TEST_CASE("only a response of the health service is a verdict") {
  CHECK(parse_health(code::ok, "\x08\x01") == health::serving);
  CHECK(parse_health(code::ok, "\x08\x02") == health::not_serving);
  CHECK(parse_health(code::ok, "") == health::not_serving);
  CHECK(parse_health(code::ok, "\x08\x03") == health::unknown_service);
  CHECK(parse_health(code::not_found, "") == health::unknown_service);
  CHECK(parse_health(code::unimplemented, "") == health::unimplemented);
  for (const auto status : {code::resource_exhausted, code::unauthenticated, code::unavailable})
    CHECK(parse_health(status, "") == health::no_verdict);
}

TEST_CASE("a handler's error is not taken for a lost connection") {
  CHECK(is_transport_error({code::unavailable, "Socket closed"}));
  CHECK(is_transport_error({code::cancelled, "CANCELLED"}));
  CHECK_FALSE(is_transport_error({code::cancelled, "the order was cancelled"}));
  CHECK_FALSE(is_transport_error({code::not_found, "no such connection"}));
}

TEST_CASE("a service is ready while the server responds and has not called it unhealthy") {
  server_status status;
  CHECK(status.problem_of("a") != "");
  status.on_health("a", health::not_serving);
  status.on_response();
  status.on_health("a", health::no_verdict);
  CHECK(status.problem_of("a").ends_with("NOT_SERVING"));
  CHECK(status.problem_of("b") == "");
  status.liveness = liveness::unresponsive;
  CHECK(status.problem_of("b") == "the gRPC server does not respond");
  status.on_outage("refused");
  CHECK(status.problem_of("a") == "refused");
  status.on_response();
  CHECK(status.problem_of("a") == "");
}

TEST_CASE("a watcher is notified once, and only of a change") {
  shared_status status;
  int notifications = 0;
  const auto watch = [&] { return status.watch([&] { ++notifications; }); };
  const time_point now(1h);
  status.report_load({{"a", 1}}, now);
  watch();
  status.report_load({{"a", 2}}, now + 10ms);
  status.report_load({}, now + 1s);
  CHECK(notifications == 0);
  status.report_load({{"a", 1}}, now + 1s);  // The same value must be set again before it expires.
  status.update(&server_status::on_response);
  CHECK(notifications == 1);
  CHECK(watch().load == load_metrics{{"a", 1}});
}

}  // namespace troupe::attach::test::status
