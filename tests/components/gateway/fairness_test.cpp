// Tests that neither clients without credentials nor a greedy principal can harm a gateway's other clients.
#include <algorithm>
#include <chrono>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/authenticator.hpp>

#include "components/gateway/grpc/http2_client.hpp"
#include "core/api/lab.hpp"
#include "http/codec/gzip.hpp"
#include "node/config/options.hpp"
#include "portal.troupe.hpp"
#include "support/contains.hpp"
#include "support/scratch_directory.hpp"

namespace troupe::gateway::fairness_test {

using raw_http::http2_client;

const std::string ann_token = "Bearer 0123456789abcdef-ann", eve_token = "Bearer 0123456789abcdef-eve";

struct portal_service final : portal::PortalService {
  task<byte_vector> signUp(context& ctx, std::uint32_t millis, std::uint32_t bytes) override {
    co_await ctx.sleep(std::chrono::milliseconds(millis));
    co_return byte_vector(bytes);
  }
  task<> news(context& ctx, std::uint32_t millis, std::uint32_t bytes, sink<byte_vector> items) override {
    const byte_vector item(bytes);
    co_await items.send(item);
    co_await ctx.sleep(std::chrono::milliseconds(millis));
    co_await items.send(item);
  }
};

/// Accepts any session, except that it never decides about the session "hang".
struct cookie_authenticator final : authenticator {
  task<result<authentication>> authenticate(context& ctx, const authentication_request& request) override {
    const std::string session(request.cookie("session"));
    if (session == "hang") co_await ctx.sleep(1h);
    authentication identity;
    if (!session.empty()) identity.user.emplace(session);
    co_return identity;
  }
};

struct guarded_gateway {
  guarded_gateway() {
    config.gateway.listen = "127.0.0.1:0";
    config.gateway.tokens =
        scratch.write("tokens", "client:ann 0123456789abcdef-ann\nclient:eve 0123456789abcdef-eve\n")
            .string();
    config.gateway.max_calls = 80;
    config.max_memory_bytes = 32u << 20;
  }
  void start() {
    lab::host_bench(server.emplace(config), handler_state);
    server->host<portal_service>();
    server->mark_ready();
    address = *server->gateway_address();
  }
  raw_http::response post_as_ann(const std::string& body, const std::string& header = "Accept: */*") const {
    return raw_http::post(address, "/lab.Bench/put", body, {"Authorization: " + ann_token, header});
  }
  /// Sends 30 GET requests from each of six addresses, and never grants the credit to read the responses.
  void hoard(const std::string& path) {
    for (int host = 2; host < 8; ++host) {
      auto& stranger = strangers.emplace_back(address, 0, "127.0.0." + std::to_string(host));
      for (int i = 0; i < 30; ++i) {
        auto& unread = stranger.start(path, {{":method", "GET"}});
        REQUIRE(stranger.run_until([&] { return unread.headers.contains(":status") || unread.is_closed; }));
        last_status = unread.headers[":status"];
      }
    }
  }
  /// Opens a stream as the client with `token`, and waits for its headers.
  static http2_client::stream& subscribe(http2_client& client, const std::string& params,
                                         const std::string& token = eve_token) {
    auto& opened =
        client.start("/shop.Portal/news", {{"content-type", "application/json"}, {"authorization", token}});
    client.send(opened, params, true);
    client.run_until([&] { return opened.headers.contains(":status") || opened.is_closed; });
    return opened;
  }
  /// Makes 50 concurrent calls on one connection, and returns how many succeeded.
  long call_concurrently(http2_client::header_map headers) const {
    headers["content-type"] = "application/json";
    http2_client client(address);
    std::vector<http2_client::stream*> calls;
    for (int i = 0; i < 50; ++i) calls.push_back(&client.start("/lab.Bench/echo", headers));
    for (auto* const started : calls) client.send(*started, "{}", true);
    return std::ranges::count_if(calls,
                                 [&](auto* sent) { return client.wait(*sent).headers[":status"] == "200"; });
  }

  scratch_directory scratch;
  node_options config = lab::options_of("guarded");
  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  std::optional<node> server;
  endpoint address;
  std::list<http2_client> strangers;
  std::string last_status;
};

TEST_CASE_FIXTURE(guarded_gateway,
                  "unread rejections block neither clients with credentials, sign-ups nor probes") {
  config.gateway.authenticator = std::make_shared<cookie_authenticator>();
  start();
  hoard("/lab.Bench/echo");
  CHECK(last_status == "401");
  CHECK(call_concurrently({{"authorization", ann_token}}) == 50);
  CHECK(call_concurrently({{"cookie", "session=bob"}}) == 50);
  CHECK(raw_http::post(address, "/shop.Portal/signUp", "{}").status == 200);
  CHECK(raw_http::get(address, "/ready").status == 200);
  CHECK(raw_http::get(address, "/lab.Bench/echo").status == 401);
}

TEST_CASE_FIXTURE(guarded_gateway,
                  "a flood without credentials does not fail the calls of a known connection") {
  start();
  http2_client ann(address);
  const http2_client::header_map as_ann{{":method", "GET"}, {"authorization", ann_token}};
  REQUIRE(ann.call("/lab.Bench/echo", "", as_ann).headers[":status"] == "200");
  // Compressing these files keeps the event loop busy.
  for (int host = 2; host < 8; ++host) {
    auto& stranger = strangers.emplace_back(address, 1 << 24, "127.0.0." + std::to_string(host));
    for (int i = 0; i < 200; ++i)
      stranger.start("/page/page.css", {{":method", "GET"}, {"accept-encoding", "gzip"}});
  }
  std::vector<http2_client::stream*> calls;
  for (int i = 0; i < 50; ++i) calls.push_back(&ann.start("/lab.Bench/echo", as_ann));
  for (auto* const started : calls) CHECK(ann.wait(*started).headers[":status"] == "200");
}

TEST_CASE_FIXTURE(guarded_gateway, "unread dashboard files leave memory for clients with credentials") {
  start();
  hoard("/page/chart.min.js");
  CHECK(post_as_ann("{" + std::string(4'000'000, ' ') + "}").status == 200);
  CHECK(raw_http::get(address, "/live").status == 200);
}

TEST_CASE_FIXTURE(guarded_gateway, "requests that wait for the authenticator do not block other clients") {
  config.gateway.authenticator = std::make_shared<cookie_authenticator>();
  start();
  for (int host = 2; host < 5; ++host) {
    auto& stranger = strangers.emplace_back(address, 1 << 24, "127.0.0." + std::to_string(host));
    for (int i = 0; i < 80; ++i) stranger.start("/lab.Bench/echo", {{"cookie", "session=hang"}});
    stranger.call("/live", "", {{":method", "GET"}});  // responds after those requests have been read
  }
  CHECK(raw_http::get(address, "/lab.Bench/echo", {"Cookie: session=bob"}).status == 200);
  CHECK(call_concurrently({{"authorization", ann_token}}) == 50);
}

TEST_CASE_FIXTURE(guarded_gateway, "tokens with unknown keys block neither the authenticator nor sign-ups") {
  const auto silent = net::listen_tcp(parse_endpoint("127.0.0.1:0").value()).value();
  config.gateway.jwt.jwks = "http://" + to_string(silent.bound) + "/keys";
  config.gateway.jwt.issuer = "i";
  config.gateway.jwt.audiences = {"a"};
  config.gateway.authenticator = std::make_shared<cookie_authenticator>();
  start();
  // The header is {"alg":"RS256","kid":"k"}. The claims are {"iss":"i","aud":"a","exp":9999999999} and
  // {...,"exp":1}.
  const std::string header = "Bearer eyJhbGciOiJSUzI1NiIsImtpZCI6ImsifQ.";
  const auto current = header + "eyJpc3MiOiJpIiwiYXVkIjoiYSIsImV4cCI6OTk5OTk5OTk5OX0.AA",
             expired = header + "eyJpc3MiOiJpIiwiYXVkIjoiYSIsImV4cCI6MX0.AA";
  for (int host = 2; host < 5; ++host) {
    auto& stranger = strangers.emplace_back(address, 1 << 24, "127.0.0." + std::to_string(host));
    for (int i = 0; i < 80; ++i) stranger.start("/lab.Bench/echo", {{"authorization", current}});
    stranger.call("/live", "", {{":method", "GET"}});
  }
  CHECK(raw_http::get(address, "/lab.Bench/echo", {"Cookie: session=bob"}).status == 200);
  CHECK(raw_http::post(address, "/shop.Portal/signUp", "{}", {"Authorization: " + expired}).status == 200);
}

TEST_CASE_FIXTURE(guarded_gateway, "only calls without credentials have an absolute deadline") {
  tune(config).gateway.unauthenticated_timeout = 500ms;
  start();
  const auto slow_call = raw_http::post(address, "/shop.Portal/signUp", R"({"millis": 10000})");
  CHECK(slow_call.status == 504);
  CHECK(contains(slow_call.body, "send credentials"));
  CHECK(raw_http::post(address, "/shop.Portal/signUp", R"({"millis": 700})", {"Authorization: " + ann_token})
            .status == 200);
}

TEST_CASE_FIXTURE(guarded_gateway, "stalled unauthenticated requests are evicted, and block nothing") {
  start();
  std::string path = "/shop.Portal/signUp", body = "{";
  SUBCASE("unfinished bodies") {}
  SUBCASE("unfinished large bodies") { body.resize(60'000, ' '); }
  SUBCASE("unread rejections") { path = "/lab.Bench/echo"; }
  SUBCASE("unread responses") { body = "{}"; }
  http2_client stalled(address, 0);
  const auto& signed_in =
      stalled.start("/nothing", {{"content-type", "text/plain"}, {"authorization", ann_token}});
  std::vector<http2_client::stream*> held;
  for (int i = 0; i < 300; ++i) {
    held.push_back(
        &stalled.start(path, {{"content-type", "application/json"}, {"padding", std::string(20'000, 'x')}}));
    stalled.send(*held.back(), body, body == "{}");
    REQUIRE(stalled.call("/live", "", {{":method", "HEAD"}}).is_closed);
  }
  CHECK(stalled.wait(*held.front()).is_closed);
  CHECK_FALSE(signed_in.is_closed);
  CHECK(raw_http::post(address, "/shop.Portal/signUp", "{" + std::string(100'000, ' ') + "}").status == 200);
  CHECK(post_as_ann("{}").status == 200);
}

TEST_CASE_FIXTURE(guarded_gateway,
                  "stalled subscribers are evicted, and a healthy one of the same client is not") {
  start();
  http2_client healthy(address), stalled(address, 0);
  const auto& idle = subscribe(healthy, R"({"millis": 3600000})");
  const std::string params = R"({"millis": 3600000, "bytes": 300000})";
  auto& first = subscribe(stalled, params);
  for (int i = 0; i < 60; ++i) {
    subscribe(stalled, params);
    REQUIRE(healthy.wait(subscribe(healthy, R"({"bytes": 40000})")).body.size() > 100'000);
  }
  CHECK(stalled.wait(first).is_closed);
  CHECK_FALSE(idle.is_closed);
}

TEST_CASE_FIXTURE(guarded_gateway,
                  "streams that use up the memory leave capacity for calls on their connection" *
                      doctest::test_suite("slow")) {
  start();
  const std::string params = R"({"millis": 3600000})";
  std::optional<http2_client> proxy(address);
  int streams = 0;
  while (streams < 5000 && subscribe(*proxy, params).headers[":status"] == "200") ++streams;
  CHECK((streams > 1200 && streams < 5000));
  CHECK(proxy->call("/lab.Bench/Echo", raw_http::frame(""), {{"authorization", eve_token}})
            .headers["grpc-status"] == "0");
  CHECK(call_concurrently({{"authorization", eve_token}}) == 50);
  CHECK(raw_http::post(address, "/shop.Portal/signUp", "{}").status == 200);
  CHECK(raw_http::get(address, "/ready").status == 200);
  proxy.emplace(address);
  CHECK(lab::eventually([&] { return subscribe(*proxy, params).headers[":status"] == "200"; }));
}

TEST_CASE_FIXTURE(guarded_gateway,
                  "one client's streams leave capacity for others at a replica on another node" *
                      doctest::test_suite("slow")) {
  auto replica_config = lab::options_of("small");
  replica_config.max_memory_bytes = 16u << 20;
  node replica(replica_config);
  replica.host<portal_service>();
  replica.mark_ready();
  config.join = {lab::address_of(replica)};
  config.max_memory_bytes = 512u << 20;
  http2_client proxy(*server.emplace(config).gateway_address());
  const auto is_admitted = [&](const std::string& token) {
    return subscribe(proxy, R"({"millis": 3600000})", token).headers[":status"] == "200";
  };
  REQUIRE(lab::eventually([&] { return is_admitted(eve_token); }));
  int streams = 0;
  while (streams < 5000 && is_admitted(eve_token)) ++streams;
  CHECK((streams > 1000 && streams < 5000));
  for (int i = 0; i < 50; ++i) REQUIRE(is_admitted(ann_token));
}

TEST_CASE_FIXTURE(guarded_gateway, "a principal at its limit does not affect others at the same address") {
  start();
  http2_client greedy(address, 1 << 24, "127.0.0.2");
  for (int i = 0; i < 72; ++i)
    greedy.start("/lab.Bench/hold", {{":method", "GET"}, {"authorization", eve_token}});
  REQUIRE(lab::eventually([&] { return handler_state->executed == 72; }));
  const auto rejected = raw_http::get(address, "/lab.Bench/echo", {"Authorization: " + eve_token});
  CHECK(rejected.status == 429);
  CHECK(contains(rejected.body, "gateway.max_calls"));
  auto& modest = greedy.call("/lab.Bench/echo", "", {{":method", "GET"}, {"authorization", ann_token}});
  CHECK(modest.headers[":status"] == "200");
  handler_state->release = true;
  CHECK(lab::eventually([&] { return call_concurrently({{"authorization", eve_token}}) == 50; }));
}

TEST_CASE_FIXTURE(guarded_gateway, "no single client can take all connections of a proxy") {
  config.gateway.max_connections = 20;
  start();
  std::string request;
  SUBCASE("health watches") {
    request =
        "POST /grpc.health.v1.Health/Watch HTTP/1.1\r\nHost: localhost\r\n"
        "Content-Type: application/connect+proto\r\nContent-Length: 5\r\n\r\n" +
        std::string(5, '\0');
  }
  SUBCASE("streams of one principal") {
    request = "POST /shop.Portal/news HTTP/1.1\r\nHost: localhost\r\nAuthorization: " + eve_token +
              "\r\nContent-Type: application/json\r\nContent-Length: 17\r\n\r\n"
              R"({"millis": 60000})";
  }
  std::list<raw_http::connection> held;
  for (int i = 0; i < 25; ++i) {
    held.emplace_back(address).send(request);
    REQUIRE(contains(held.back().read_until("\r\n\r\n"), "HTTP/1.1"));
  }
  CHECK(raw_http::get(address, "/lab.Bench/echo", {"Authorization: " + eve_token}).status == 200);
  CHECK(raw_http::get(address, "/ready").status == 200);
  CHECK(post_as_ann("{}").status == 200);
  CHECK(raw_http::post(address, "/shop.Portal/signUp", "{}").status == 200);
}

TEST_CASE_FIXTURE(guarded_gateway,
                  "a request may expand only in proportion to its size, and within its client's memory") {
  start();
  const auto post_compressed = [&](const std::string& json) {
    return post_as_ann(http::gzip(json), "Content-Encoding: gzip");
  };
  CHECK(post_compressed("{" + std::string(500'000, ' ') + "}").status == 200);
  const auto bomb = post_compressed("{" + std::string(4'000'000, ' ') + "}");
  CHECK(bomb.status == 413);
  CHECK(contains(bomb.body, "send it uncompressed"));

  const auto guest_list = [](int guests) {
    std::string json = R"({"guests": [{})";
    while (--guests > 0) json += ",{}";
    return json + "]}";
  };
  const auto as_ann = "Authorization: " + ann_token;
  CHECK(raw_http::post(address, "/shop.Portal/invite", http::gzip(guest_list(150'000)),
                       {as_ann, "Content-Encoding: gzip"})
            .status == 413);
  CHECK(raw_http::post(address, "/shop.Portal/invite", guest_list(1'000'000), {as_ann}).status == 429);
}

}  // namespace troupe::gateway::fairness_test
