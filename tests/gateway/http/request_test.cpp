// What a request over HTTP means.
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

struct reader {
  std::variant<gateway::request, reply> read(
      kj::HttpMethod verb, const char* url,
      const std::vector<std::pair<const char*, const char*>>& said) const {
    kj::HttpHeaders headers(*table);
    for (const auto& [name, value] : said) headers.add(name, value);
    return read_request(verb, url, headers, names);
  }
  unsigned refused(const char* url, const std::vector<std::pair<const char*, const char*>>& said) const {
    const auto found = read(kj::HttpMethod::POST, url, said);
    return std::holds_alternative<reply>(found) ? std::get<reply>(found).status : 0;
  }

  kj::HttpHeaderTable::Builder builder;
  header_names names{builder};
  kj::Own<kj::HttpHeaderTable> table = builder.build();
};

const std::pair<const char*, const char*> is_json{"Content-Type", "application/json; charset=utf-8"};

}  // namespace

TEST_CASE_FIXTURE(reader, "a POST names a method; headers bring deadline, trace and metadata") {
  const auto found = read(kj::HttpMethod::POST, "/shop.Cart/get",
                          {is_json,
                           {"Connect-Timeout-Ms", "250"},
                           {"Troupe-Meta-Tenant", "a"},
                           {"Accept", "text/event-stream"},
                           {"traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"}});
  REQUIRE(std::holds_alternative<gateway::request>(found));
  const auto& call = std::get<gateway::request>(found);
  CHECK(call.service == "shop.Cart");
  CHECK(call.method == "get");
  CHECK(call.timeout == std::chrono::milliseconds(250));
  CHECK(call.metadata == router::metadata{{"tenant", "a"}});
  CHECK(call.form == gateway::request::stream_form::events);
  CHECK(call.trace.traceparent() == "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
}

TEST_CASE_FIXTURE(reader, "an empty query does not change which method a URL names") {
  for (const char* url : {"/shop.Cart/get", "/shop.Cart/get?"}) {
    CAPTURE(url);
    const auto call = std::get<gateway::request>(read(kj::HttpMethod::POST, url, {is_json}));
    CHECK(call.service + " " + call.method == "shop.Cart get");
  }
}

TEST_CASE_FIXTURE(reader, "a GET brings its parameters in the address") {
  const auto found =
      read(kj::HttpMethod::GET, "/shop.Cart/get?connect=v1&message=%7B%22user%22%3A%22a%26b%22%7D", {});
  REQUIRE(std::holds_alternative<gateway::request>(found));
  CHECK(std::get<gateway::request>(found).message == R"({"user":"a&b"})");
}

TEST_CASE_FIXTURE(reader, "what makes no sense is refused by its own status") {
  CHECK(refused("/shop.Cart/get", {is_json}) == 0);
  CHECK(refused("/shop.Cart/get", {}) == 415);
  CHECK(refused("/shop.Cart/get", {{"Content-Type", "text/plain"}}) == 415);
  CHECK(refused("/shop.Cart/get", {is_json, {"Content-Encoding", "gzip"}}) == 415);
  for (const char* timeout : {"", "0", "-1", "5s", "1e3", "99999999999"})
    CHECK((refused("/shop.Cart/get", {is_json, {"Connect-Timeout-Ms", timeout}}) == 400) == (*timeout != 0));
  for (const char* url :
       {"/", "/shop.Cart", "/shop.Cart/get/more", "/favicon.ico", "*", "/../get", "/a/.", "/a/b/", "//a/b"})
    CHECK(refused(url, {is_json}) == 404);
  CHECK(std::get<reply>(read(kj::HttpMethod::DELETE, "/shop.Cart/get", {})).status == 405);
  // A trace that is none is no reason.
  CHECK(refused("/shop.Cart/get", {is_json, {"traceparent", "nonsense"}}) == 0);
}

TEST_CASE("a host is the gateway's own by its address, or where it is named") {
  for (const char* own : {"localhost", "localhost:8080", "LOCALHOST", "shop.localhost:80", "127.0.0.1:8080",
                          "127.1.2.3", "[::1]:8080", "[::1]", "api.shop.example:443"})
    CHECK_MESSAGE(is_own_host(own, {"api.shop.example"}), own);
  for (const char* other :
       {"", "evil.example", "localhost.evil.example", "10.0.0.1", "[::2]", "[", "127.0.0.1.evil.example"})
    CHECK_MESSAGE(!is_own_host(other, {"api.shop.example"}), other);
}
