// How errors look to clients over HTTP.
#include "gateway/http/reply.hpp"

#include <string>

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("each code has the Connect protocol's name and status") {
  struct pair {
    troupe::code code;
    const char* name;
    unsigned status;
  };
  for (const pair each :
       {pair{code::cancelled, "canceled", 499}, pair{code::invalid_argument, "invalid_argument", 400},
        pair{code::deadline_exceeded, "deadline_exceeded", 504}, pair{code::not_found, "not_found", 404},
        pair{code::permission_denied, "permission_denied", 403},
        pair{code::resource_exhausted, "resource_exhausted", 429}, pair{code::aborted, "aborted", 409},
        pair{code::unimplemented, "unimplemented", 501}, pair{code::unavailable, "unavailable", 503},
        pair{code::unauthenticated, "unauthenticated", 401}, pair{static_cast<code>(999), "unknown", 500}}) {
    CHECK(gateway::connect_name(each.code) == each.name);
    CHECK(gateway::status_of(each.code) == each.status);
  }
}

TEST_CASE("a call's error is JSON, whatever the application wrote") {
  call_error why;
  why.code = code::aborted;
  why.message = "the cart \"a\"\n is \xff";
  why.target = "shop.Cart.get";
  why.attempts.push_back({.node = "cart-1", .elapsed = std::chrono::milliseconds(2), .outcome = "failed"});
  const auto said = gateway::refusal(why);
  CHECK(said.status == 409);
  CHECK(said.body.find(R"("mayHaveExecuted":true)") != std::string::npos);
  CHECK(said.body.starts_with(R"({"code":"aborted","message":"the cart \"a\"\n is )"
                              "\xEF\xBF\xBD"
                              R"(","details":[)"));
  CHECK(said.body.find(R"("attempts":[{"node":"cart-1","elapsedMicros":2000,"outcome":"failed"}])") !=
        std::string::npos);
}
