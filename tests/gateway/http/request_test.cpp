// Tests for parsing an HTTP request into a call.
#include "gateway/http/request.hpp"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>
#include <kj/compat/http.h>

using namespace troupe;
using namespace troupe::gateway;

namespace {

struct request_parser_fixture {
  std::variant<gateway::request, reply> parse(
      kj::HttpMethod http_method, const char* url,
      const std::vector<std::pair<const char*, const char*>>& header_fields) const {
    kj::HttpHeaders headers(*table);
    for (const auto& [name, value] : header_fields) headers.add(name, value);
    return parse_request(http_method, url, headers, names);
  }
  // Returns the HTTP status with which a POST is rejected, or 0 if it is accepted.
  unsigned rejection_status(const char* url,
                            const std::vector<std::pair<const char*, const char*>>& header_fields) const {
    const auto parsed = parse(kj::HttpMethod::POST, url, header_fields);
    return std::holds_alternative<reply>(parsed) ? std::get<reply>(parsed).status : 0;
  }

  kj::HttpHeaderTable::Builder builder;
  header_names names{builder};
  kj::Own<kj::HttpHeaderTable> table = builder.build();
};

const std::pair<const char*, const char*> json_content_type{"Content-Type",
                                                            "application/json; charset=utf-8"};

}  // namespace

TEST_CASE_FIXTURE(request_parser_fixture,
                  "a POST takes its method from the path and its timeout, trace and metadata from headers") {
  const auto parsed = parse(kj::HttpMethod::POST, "/shop.Cart/get",
                            {json_content_type,
                             {"Connect-Timeout-Ms", "250"},
                             {"Troupe-Meta-Tenant", "a"},
                             {"Accept", "text/event-stream"},
                             {"traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"}});
  REQUIRE(std::holds_alternative<gateway::request>(parsed));
  const auto& call = std::get<gateway::request>(parsed);
  CHECK(call.service == "shop.Cart");
  CHECK(call.method == "get");
  CHECK(call.timeout == std::chrono::milliseconds(250));
  CHECK(call.metadata == router::metadata{{"tenant", "a"}});
  CHECK(call.response_format == gateway::request::stream_format::sse);
  CHECK(call.trace.traceparent() == "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
}

TEST_CASE_FIXTURE(request_parser_fixture, "an empty query does not change which method a URL names") {
  for (const char* url : {"/shop.Cart/get", "/shop.Cart/get?"}) {
    CAPTURE(url);
    const auto call = std::get<gateway::request>(parse(kj::HttpMethod::POST, url, {json_content_type}));
    CHECK(call.service + " " + call.method == "shop.Cart get");
  }
}

TEST_CASE_FIXTURE(request_parser_fixture, "a GET takes its parameters from the query string") {
  const auto parsed =
      parse(kj::HttpMethod::GET, "/shop.Cart/get?connect=v1&message=%7B%22user%22%3A%22a%26b%22%7D", {});
  REQUIRE(std::holds_alternative<gateway::request>(parsed));
  CHECK(std::get<gateway::request>(parsed).message == R"({"user":"a&b"})");
}

TEST_CASE_FIXTURE(request_parser_fixture,
                  "each kind of invalid request is rejected with its own HTTP status") {
  CHECK(rejection_status("/shop.Cart/get", {json_content_type}) == 0);
  CHECK(rejection_status("/shop.Cart/get", {}) == 415);
  CHECK(rejection_status("/shop.Cart/get", {{"Content-Type", "text/plain"}}) == 415);
  CHECK(rejection_status("/shop.Cart/get", {json_content_type, {"Content-Encoding", "gzip"}}) == 415);
  for (const char* timeout : {"", "0", "-1", "5s", "1e3", "99999999999"})
    CHECK((rejection_status("/shop.Cart/get", {json_content_type, {"Connect-Timeout-Ms", timeout}}) == 400) ==
          (*timeout != 0));
  for (const char* url :
       {"/", "/shop.Cart", "/shop.Cart/get/more", "/favicon.ico", "*", "/../get", "/a/.", "/a/b/", "//a/b"})
    CHECK(rejection_status(url, {json_content_type}) == 404);
  CHECK(std::get<reply>(parse(kj::HttpMethod::DELETE, "/shop.Cart/get", {})).status == 405);
  // An invalid `traceparent` header does not cause a rejection.
  CHECK(rejection_status("/shop.Cart/get", {json_content_type, {"traceparent", "nonsense"}}) == 0);
}

TEST_CASE("a Host header is accepted only if it is a loopback host or an allowed host") {
  for (const char* host : {"localhost", "localhost:8080", "LOCALHOST", "shop.localhost:80", "127.0.0.1:8080",
                           "127.1.2.3", "[::1]:8080", "[::1]", "api.shop.example:443"})
    CHECK_MESSAGE(is_allowed_host(host, {"api.shop.example"}), host);
  for (const char* host :
       {"", "evil.example", "localhost.evil.example", "10.0.0.1", "[::2]", "[", "127.0.0.1.evil.example"})
    CHECK_MESSAGE(!is_allowed_host(host, {"api.shop.example"}), host);
  CHECK(is_allowed_host("api.shop.example", {"API.Shop.example"}));
}
