#include <algorithm>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/endpoint.hpp>

using namespace troupe;

namespace {

endpoint must_parse(std::string_view text) {
  const auto address = parse_endpoint(text);
  REQUIRE_MESSAGE(address, text);
  return *address;
}

}  // namespace

TEST_CASE("a canonical address is unchanged by parsing and formatting") {
  for (const std::string text : {"127.0.0.1:7000", "0.0.0.0:1", "255.255.255.255:65535", "[::1]:7000",
                                 "[::]:80", "[2001:db8::7]:443", "10.0.0.1:0"}) {
    CAPTURE(text);
    CHECK(to_string(must_parse(text)) == text);
  }
}

TEST_CASE("different notations for the same address compare equal") {
  CHECK(must_parse("[0:0:0:0:0:0:0:1]:7000") == must_parse("[::1]:7000"));
  CHECK(must_parse("[::ffff:127.0.0.1]:7000") == must_parse("127.0.0.1:7000"));
  CHECK(to_string(must_parse("[::ffff:127.0.0.1]:7000")) == "127.0.0.1:7000");
  CHECK(must_parse("127.0.0.1:7000") != must_parse("127.0.0.1:7001"));
  CHECK(must_parse("[::1]:7000") != must_parse("127.0.0.1:7000"));
}

TEST_CASE("text that is not a numeric address with a port is rejected and quoted in the error") {
  for (const std::string text : {"",
                                 ":",
                                 ":7000",
                                 "127.0.0.1",
                                 "127.0.0.1:",
                                 "127.0.0.1:65536",
                                 "127.0.0.1:-1",
                                 "127.0.0.1:+1",
                                 "127.0.0.1:7000 ",
                                 " 127.0.0.1:7000",
                                 "127.0.0.1:70x",
                                 "127.0.0:7000",
                                 "256.0.0.1:7000",
                                 "::1:7000",
                                 "[::1]",
                                 "[::1]7000",
                                 "[::1:7000",
                                 "::1]:7000",
                                 "[]:7000",
                                 "localhost:7000"}) {
    CAPTURE(text);
    const auto address = parse_endpoint(text);
    REQUIRE_FALSE(address);
    CHECK(address.error().code == code::invalid_argument);
    CHECK(address.error().message.find("'" + text + "'") == 0);
  }
}

TEST_CASE("an address with an embedded null byte is rejected") {
  CHECK_FALSE(parse_endpoint(std::string_view("127.0.0.1\0.evil:7000", 20)));
}

TEST_CASE("split_host_port separates a host name or IPv6 address from its port") {
  const auto name = split_host_port("node-1.example:7000");
  REQUIRE(name);
  CHECK(name->host == "node-1.example");
  CHECK(name->port == 7000);
  const auto v6 = split_host_port("[2001:db8::7]:443");
  REQUIRE(v6);
  CHECK(v6->host == "2001:db8::7");
  CHECK(v6->port == 443);
  CHECK_FALSE(split_host_port("node-1"));
  CHECK_FALSE(split_host_port("2001:db8::7:443"));
}

TEST_CASE("the all-zero address is unspecified and an endpoint with port 0 converts to false") {
  CHECK(must_parse("0.0.0.0:7000").is_unspecified());
  CHECK(must_parse("[::]:7000").is_unspecified());
  CHECK_FALSE(must_parse("127.0.0.1:7000").is_unspecified());
  CHECK_FALSE(must_parse("[::1]:7000").is_unspecified());
  CHECK_FALSE(must_parse("[2001:db8::]:7000").is_unspecified());
  CHECK(endpoint{}.is_unspecified());
  CHECK_FALSE(endpoint{});
  CHECK_FALSE(must_parse("127.0.0.1:0"));
  CHECK(must_parse("127.0.0.1:1"));
}

TEST_CASE("is_v4 distinguishes IPv4 from IPv6") {
  CHECK(must_parse("127.0.0.1:7000").is_v4());
  CHECK_FALSE(must_parse("[::1]:7000").is_v4());
  CHECK_FALSE(must_parse("[::]:7000").is_v4());
}

TEST_CASE("endpoints are ordered by address and then by port") {
  std::vector<endpoint> sorted = {must_parse("10.0.0.2:1"), must_parse("10.0.0.1:2"),
                                  must_parse("10.0.0.1:1")};
  std::sort(sorted.begin(), sorted.end());
  CHECK(to_string(sorted[0]) == "10.0.0.1:1");
  CHECK(to_string(sorted[1]) == "10.0.0.1:2");
  CHECK(to_string(sorted[2]) == "10.0.0.2:1");
}
