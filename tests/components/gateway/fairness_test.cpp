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
    if (!session.empty()) identity.user.emplace(session).add_claim("team", "team-" + session);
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
    config.gateway.max_buffer_bytes = 8u << 20;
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
        REQUIRE(stranger.run_until([&] { return unread.headers.contains(":status"); }));
        last_status = unread.headers[":status"];
      }
    }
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
  CHECK(last_status == "429");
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

TEST_CASE_FIXTURE(guarded_gateway, "unread dashboard files take no memory from clients with credentials") {
  start();
  hoard("/page/chart.min.js");
  CHECK(post_as_ann("{" + std::string(4'000'000, ' ') + "}").status == 200);
  CHECK(raw_http::get(address, "/live").status == 200);
}

TEST_CASE_FIXTURE(guarded_gateway,
                  "requests that wait for the authenticator do not block clients with tokens") {
  config.gateway.authenticator = std::make_shared<cookie_authenticator>();
  start();
  for (int host = 2; host < 5; ++host) {
    auto& stranger = strangers.emplace_back(address, 1 << 24, "127.0.0." + std::to_string(host));
    for (int i = 0; i < 80; ++i) stranger.start("/lab.Bench/echo", {{"cookie", "session=hang"}});
    stranger.call("/live", "", {{":method", "GET"}});  // responds after those requests have been read
  }
  CHECK(raw_http::get(address, "/lab.Bench/echo", {"Cookie: session=bob"}).status == 429);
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

TEST_CASE_FIXTURE(guarded_gateway, "only requests without credentials have an absolute deadline") {
  tune(config).gateway.unauthenticated_timeout = 500ms;
  start();
  http2_client stalled(address, 0);
  auto& signed_in = stalled.start("/nothing", {{":method", "GET"}, {"authorization", ann_token}});
  auto& watch = stalled.start("/grpc.health.v1.Health/Watch");
  stalled.send(watch, std::string(5, '\0'), true);
  auto& file = stalled.start("/", {{":method", "GET"}});
  auto& rejected = stalled.start("/lab.Bench/echo", {{":method", "GET"}});
  CHECK(stalled.run_until([&] { return file.is_closed && rejected.is_closed; }));
  CHECK_FALSE(signed_in.is_closed);
  CHECK_FALSE(watch.is_closed);

  const auto slow_call = raw_http::post(address, "/shop.Portal/signUp", R"({"millis": 10000})");
  CHECK(slow_call.status == 504);
  CHECK(contains(slow_call.body, "send credentials"));
  CHECK(raw_http::post(address, "/shop.Portal/signUp", R"({"millis": 700})", {"Authorization: " + ann_token})
            .status == 200);
}

TEST_CASE_FIXTURE(guarded_gateway, "an anonymous stream outlasts the deadline only if its client reads it") {
  tune(config).gateway.unauthenticated_timeout = 300ms;
  start();
  const auto open_news = [](http2_client & client, const std::string& params) -> auto& {
    auto& opened = client.start("/shop.Portal/news", {{"content-type", "application/json"}});
    client.send(opened, params, true);
    return opened;
  };
  http2_client reader(address), stalled(address, 0);
  auto& read = open_news(reader, R"({"millis": 1600, "bytes": 20000})");
  auto& blocked = open_news(stalled, R"({"millis": 3600000, "bytes": 20000})");
  auto& ended = open_news(stalled, R"({"bytes": 1})");
  CHECK(std::ranges::count(reader.wait(read).body, '\n') == 2);
  CHECK_FALSE(contains(read.body, "error"));
  CHECK(stalled.run_until([&] { return blocked.is_closed && ended.is_closed; }));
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
  CHECK(post_as_ann("{}").status == 200);
  CHECK(raw_http::post(address, "/shop.Portal/signUp", "{}").status == 200);
}

TEST_CASE_FIXTURE(guarded_gateway, "a large request is decoded only if its sender may call the method") {
  config.gateway.authenticator = std::make_shared<cookie_authenticator>();
  config.trust.allow = {"lab.Bench.put: client:ann claim:team=team-bob", "shop.Portal.signUp: client:ann"};
  start();
  const auto valid = R"({"item": {"name": ")" + std::string(1'000'000, 'x') + "\"}}";
  const auto malformed = valid + "!";  // Decoding it would result in status 400.
  for (const bool is_compressed : {false, true}) {
    CAPTURE(is_compressed);
    const auto status_of = [&](const std::string& path, const std::string& body, const std::string& header) {
      return raw_http::post(address, path, is_compressed ? http::gzip(body) : body,
                            {header, is_compressed ? "Content-Encoding: gzip" : "Accept: */*"})
          .status;
    };
    for (const auto& allowed : {"Authorization: " + ann_token, std::string("Cookie: session=bob")}) {
      CHECK(status_of("/lab.Bench/put", valid, allowed) == 200);
      CHECK(status_of("/lab.Bench/put", malformed, allowed) == 400);
    }
    // On a busy machine, the gateway may stop waiting for the check.
    for (const auto& denied : {"Authorization: " + eve_token, std::string("Cookie: session=eve")})
      CHECK(lab::eventually([&] { return status_of("/lab.Bench/put", malformed, denied) == 403; }));
    CHECK(lab::eventually([&] { return status_of("/shop.Portal/signUp", malformed, "Accept: */*") == 401; }));
  }
}

TEST_CASE_FIXTURE(guarded_gateway, "a large request is served if the gateway may not ask about access") {
  config.trust.allow = {"troupe.Admin.mayCall: user:admin"};
  start();
  CHECK(post_as_ann("{" + std::string(100'000, ' ') + "}").status == 200);
}

TEST_CASE_FIXTURE(guarded_gateway, "a compressed request is charged at its decompressed size") {
  config.gateway.max_buffer_bytes = 2u << 20;
  start();
  const auto bomb = http::gzip("{" + std::string(2'000'000, ' ') + "}");
  CHECK(post_as_ann(bomb, "Content-Encoding: gzip").status == 429);
}

}  // namespace troupe::gateway::fairness_test
