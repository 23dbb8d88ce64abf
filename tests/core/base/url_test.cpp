// Tests for HTTP URL parsing.
#include "base/url.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("an HTTP URL is split into its origin and target") {
  const auto url = parse_http_url("https://otel:4318/v1/traces?key=1").value();
  CHECK((url.origin == "https://otel:4318"));
  CHECK((url.target == "/v1/traces?key=1"));
  CHECK((without_query(url.target) == "/v1/traces"));
  CHECK(parse_http_url("http://otel").value().target.empty());
}

TEST_CASE("an HTTP URL is rejected if it lacks a scheme or host or contains whitespace") {
  for (const char* url : {"", "otel:4318", "ftp://otel", "http://", "http:///v1", "http://otel/a\r\nb"})
    CHECK_FALSE(parse_http_url(url).has_value());
}
