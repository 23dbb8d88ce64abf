// Tests for interpreting the path and the headers of a request.
#include "gateway/http/request_headers.hpp"

#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "http/port/client_address.hpp"

namespace troupe::gateway::request_headers_test {

http::header_list headers_of(const std::vector<std::pair<std::string, std::string>>& entries) {
  http::header_list headers;
  for (const auto& entry : entries) headers.add(entry.first, entry.second);
  return headers;
}

result<call_options> parse(const std::vector<std::pair<std::string, std::string>>& entries,
                           plain_metadata plain = plain_metadata::ignored,
                           const std::string& allowed = "tenant") {
  options config;
  config.allowed_metadata = {allowed};
  return parse_call_options(headers_of(entries), config, plain);
}

TEST_CASE("a call takes its timeout, trace and metadata from headers") {
  const std::string traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
  const auto parsed =
      parse({{"connect-timeout-ms", "250"}, {"troupe-meta-tenant", "a"}, {"traceparent", traceparent}})
          .value();
  CHECK(parsed.timeout == 250ms);
  CHECK(parsed.metadata == metadata_list{{"tenant", "a"}});
  CHECK(parsed.trace.traceparent() == traceparent);
  CHECK(parse({{"traceparent", "nonsense"}}));
}

TEST_CASE("a timeout is accepted only in the syntax of its header") {
  CHECK(parse({{"grpc-timeout", "1500u"}}).value().timeout == 1500us);
  CHECK(parse({{"grpc-timeout", "2M"}}).value().timeout == 2min);
  CHECK(parse({{"grpc-timeout", "99999999H"}}).value().timeout == 24h * 365);
  for (const char* timeout : {"5", "S", "-1S", "1s", "1.5S", "123456789n"})
    CHECK_FALSE(parse({{"grpc-timeout", timeout}}));
  for (const char* timeout : {"0", "-1", "5s", "1e3", "99999999999"})
    CHECK_FALSE(parse({{"connect-timeout-ms", timeout}}));
  CHECK_FALSE(parse({{"connect-timeout-ms", ""}}).value().timeout);
}

TEST_CASE("gRPC metadata reaches a handler only if it is listed, and never includes credentials") {
  const std::vector<std::pair<std::string, std::string>> sent = {
      {"tenant", "a"},          {"role", "b"},         {"authorization", "c"}, {"cookie", "d"},
      {"x-forwarded-for", "e"}, {"grpc-encoding", "f"}};
  CHECK(parse(sent).value().metadata.empty());
  CHECK(parse(sent, plain_metadata::accepted).value().metadata == metadata_list{{"tenant", "a"}});
  CHECK(parse(sent, plain_metadata::accepted, "*").value().metadata ==
        metadata_list{{"tenant", "a"}, {"role", "b"}});
  CHECK(parse({{"id-bin", "AP8"}}, plain_metadata::accepted, "*").value().metadata.at(0).second ==
        std::string("\0\xff", 2));
  CHECK_FALSE(parse({{"troupe-meta-role", "b"}}, plain_metadata::accepted));
}

TEST_CASE("a credential becomes metadata only if it is named exactly, and then in every protocol") {
  for (const auto plain : {plain_metadata::accepted, plain_metadata::ignored}) {
    CHECK(parse({{"authorization", "a"}}, plain, "Authorization").value().metadata ==
          metadata_list{{"authorization", "a"}});
    CHECK(parse({{"authorization", "a"}}, plain, "auth*").value().metadata.empty());
    CHECK_FALSE(parse({{"troupe-meta-authorization", "a"}}, plain, "*"));
  }
  CHECK(parse({{"baggage", "a=1"}}, plain_metadata::accepted, "baggage").value().metadata.size() == 1);
}

TEST_CASE("repeated metadata keeps its order, and commas cannot multiply its size") {
  const auto parse_all = [](const metadata_list& sent) { return parse(sent, plain_metadata::accepted, "*"); };
  CHECK(parse_all({{"a", "1,2"}, {"b-bin", "YQ==, Yg"}, {"a", "3"}, {"b-bin", ""}}).value().metadata ==
        metadata_list{{"a", "1,2"}, {"b-bin", "a"}, {"b-bin", "b"}, {"a", "3"}, {"b-bin", ""}});
  CHECK_FALSE(parse_all({{"b-bin", "YQ,!"}}));
  CHECK_FALSE(parse_all({{std::string(10'000, 'b') + "-bin", std::string(10'000, ',')}}));
}

TEST_CASE("only a path with a service and a method names a call") {
  const auto parsed = parse_method_path("/shop.Cart/get").value();
  CHECK(parsed.service == "shop.Cart");
  CHECK(parsed.method == "get");
  for (const char* path :
       {"/", "/shop.Cart", "/shop.Cart/get/more", "*", "/../get", "/a/.", "/a/b/", "//a/b"})
    CHECK_FALSE_MESSAGE(parse_method_path(path), path);
  CHECK(remove_path_prefix("/rpc/shop.Cart/get", "/rpc") == "/shop.Cart/get");
  CHECK(remove_path_prefix("/rpc.Cart/get", "/rpc") == "/rpc.Cart/get");
}

TEST_CASE("the client is the last address in X-Forwarded-For that a trusted proxy added") {
  const std::vector trusted{ip_range::parse("10.0.0.0/9").value(), ip_range::parse("::1").value()};
  const auto client_of = [&](const char* peer, const std::string& forwarded) {
    return format_ip_address(http::find_client(parse_ip_address(peer).value(),
                                               headers_of({{"x-forwarded-for", forwarded}}), trusted));
  };
  CHECK(client_of("10.128.0.1", "1.2.3.4") == "10.128.0.1");
  CHECK(client_of("10.127.0.1", "6.6.6.6, 1.2.3.4") == "1.2.3.4");
  CHECK(client_of("::1", "6.6.6.6,2001:db8::7 , 10.0.0.2") == "2001:db8::7");
  CHECK(client_of("::1", "1.2.3.4:5678") == "1.2.3.4");
  CHECK(client_of("10.0.0.1", "6.6.6.6, unknown, 10.0.0.2") == "10.0.0.2");
  CHECK(client_of("10.0.0.1", "") == "10.0.0.1");
  for (const char* range : {"", "10.0.0.0/", "10.0.0.0/33", "10.0.0/8", "::/129", "localhost", "10.0.0.0/8x"})
    CHECK_FALSE_MESSAGE(ip_range::parse(range), range);
}

TEST_CASE("a Host header is accepted only if it is an address, a private name or an allowed host") {
  for (const char* host : {"localhost", "localhost:8080", "LOCALHOST", "shop.localhost:80", "127.0.0.1:8080",
                           "127.1.2.3", "[::1]:8080", "[::1]", "api.shop.example:443", "10.0.0.1", "[::2]",
                           "gateway:80", "gateway.shop.svc", "gateway.shop.svc.cluster.local"})
    CHECK_MESSAGE(is_allowed_host(host, {"api.shop.example"}), host);
  for (const char* host : {"", "evil.example", "localhost.evil.example", "gateway.svc.evil.example", "evil.",
                           "[", "127.0.0.1.evil.example"})
    CHECK_MESSAGE(!is_allowed_host(host, {"api.shop.example"}), host);
  CHECK(is_allowed_host("api.shop.example", {"API.Shop.example"}));
}

}  // namespace troupe::gateway::request_headers_test
