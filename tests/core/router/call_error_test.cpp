// Tests for the format of `call_error::explain`, the human-readable report of a failed call.
#include <string>
#include <type_traits>

#include <doctest/doctest.h>

#include <troupe/call_error.hpp>

using namespace troupe;

TEST_CASE("an explanation has a summary line and one line for each attempt") {
  call_error failure;
  failure.code = code::unavailable;
  failure.message = "connection lost after sending";
  failure.target = "shop.Cart.checkout";
  failure.elapsed = 158ms;
  failure.timeout = 300ms;
  failure.attempts = {
      {"cart-2", "127.0.0.1:7102", .314, 38ms, "rejected: overloaded -> retried"},
      {"c", "127.0.0.1:80", 12.5, 120ms, "connection lost after sending -> not retried"},
  };
  failure.call_id = "0f3c91d2a7b4e865-1000001";
  failure.hint = "declare it idempotent if it is";
  CHECK(failure.explain() ==
        "shop.Cart.checkout UNAVAILABLE after 2 attempts, 158 ms of 300 ms: connection lost after sending\n"
        "  1  cart-2  127.0.0.1:7102  score 0.31     38 ms  rejected: overloaded -> retried\n"
        "  2  c       127.0.0.1:80    score 12.50    120 ms  connection lost after sending -> not retried\n"
        "  call: 0f3c91d2a7b4e865-1000001\n"
        "  hint: declare it idempotent if it is");
}

TEST_CASE("an explanation omits fields that are not set") {
  call_error failure;
  failure.code = code::not_found;
  CHECK(failure.explain() == "NOT_FOUND");
  failure.message = "no such cart";
  CHECK(failure.explain() == "NOT_FOUND: no such cart");
  failure.target = "shop.Cart.get";
  CHECK(failure.explain() == "shop.Cart.get NOT_FOUND: no such cart");
  failure.elapsed = 2ms;
  failure.timeout = 1s;
  CHECK(failure.explain() == "shop.Cart.get NOT_FOUND after 2 ms of 1 s: no such cart");
  failure.attempts = {{"cart-1", "here", -1, 1ms, "NOT_FOUND"}};
  CHECK(failure.explain().ends_with("\n  1  cart-1  here  on trial        1 ms  NOT_FOUND"));
  failure.attempts = {{"cart-1", "here", 0, 1ms, "NOT_FOUND"}};
  CHECK(failure.explain().find("NOT_FOUND after 1 attempt, 2 ms of 1 s: no such cart\n  1  cart-1  here  ") !=
        std::string::npos);
}
