// Tests for the mapping of errors to HTTP responses.
#include "gateway/http/reply.hpp"

#include <string>

#include <doctest/doctest.h>

#include "http/port/error_body.hpp"
#include "reflection/error_json.hpp"

using namespace troupe;

TEST_CASE("each error code maps to its Connect protocol name and HTTP status") {
  struct code_mapping {
    troupe::code code;
    const char* name;
    unsigned status;
  };
  for (const code_mapping expected :
       {code_mapping{code::cancelled, "canceled", 499},
        code_mapping{code::invalid_argument, "invalid_argument", 400},
        code_mapping{code::deadline_exceeded, "deadline_exceeded", 504},
        code_mapping{code::not_found, "not_found", 404},
        code_mapping{code::permission_denied, "permission_denied", 403},
        code_mapping{code::resource_exhausted, "resource_exhausted", 429},
        code_mapping{code::aborted, "aborted", 409}, code_mapping{code::unimplemented, "unimplemented", 501},
        code_mapping{code::unavailable, "unavailable", 503},
        code_mapping{code::unauthenticated, "unauthenticated", 401},
        code_mapping{static_cast<code>(999), "unknown", 500}}) {
    CHECK(http::connect_code_name(expected.code) == expected.name);
    const error failure{expected.code, "text"};
    CHECK(reflection::error_json(failure) == http::error_body(failure).text());
    CHECK(http::http_status_of(expected.code) == expected.status);
  }
}

TEST_CASE("a call error is valid JSON whatever bytes its message contains") {
  call_error failure;
  failure.code = code::aborted;
  failure.message = "the cart \"a\"\n is \xff";
  failure.target = "shop.Cart.get";
  failure.attempts.push_back(
      {.node = "cart-1", .elapsed = std::chrono::milliseconds(2), .outcome = "failed"});
  const auto response = gateway::error_reply({failure, {}});
  CHECK(response.status == 409);
  CHECK(response.body.find(R"("mayHaveExecuted":true)") != std::string::npos);
  CHECK(response.body.starts_with(R"({"code":"aborted","message":"the cart \"a\"\n is )"
                                  "\xEF\xBF\xBD"
                                  R"(","details":[)"));
  CHECK(response.body.find(R"("attempts":[{"node":"cart-1","elapsedMicros":2000,"outcome":"failed"}])") !=
        std::string::npos);
}
