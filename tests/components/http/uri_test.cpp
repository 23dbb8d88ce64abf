#include "http/codec/uri.hpp"

#include <doctest/doctest.h>

namespace troupe::http {

TEST_CASE("normalize_path decodes unreserved characters and drops the query") {
  CHECK(normalize_path("/").value() == "/");
  CHECK(normalize_path("/shop%2eCart/%67et?a=//..%").value() == "/shop.Cart/get");
  CHECK(normalize_path("/a/.../b./").value() == "/a/.../b./");
  CHECK(normalize_path("/%ff%3f%252e%252e").value() == "/%FF%3F%252e%252e");
}

TEST_CASE("normalize_path rejects paths that proxies interpret in different ways") {
  for (const std::string target :
       {"/a/../b", "/a/..",  "/./a",   "/a/%2e%2E/b", "/a/.%2e?x", "//a",   "/a//",  "/a%2fb",
        "/a\\b",   "/a%5Cb", "/a#b",   "/a?b#c",      "/a%23",     "/a%00", "/a\tb", "/a%7f",
        "/a%",     "/a%2",   "/a%2/b", "/a%zz",       "/a%-1",     "/a%+1"}) {
    CAPTURE(target);
    CHECK(normalize_path(target).error().code == code::invalid_argument);
  }
}

TEST_CASE("parse_query decodes names and values") {
  CHECK(parse_query("/a").value().empty());
  const query_parameters expected{{"message", "{\"a\": 1+}"}, {"flag", ""}, {"b c", "x=?"}};
  CHECK(parse_query("/a?message=%7B%22a%22:+1%2b}&&flag&b%20c=x=?").value() == expected);
  CHECK(parse_query("/a?b=%4").error().code == code::invalid_argument);
}

}  // namespace troupe::http
