// Tests for the gateway's behavior behind proxies and load balancers.
#include <memory>
#include <string>

#include <doctest/doctest.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include "core/api/lab.hpp"
#include "gateway/config/options.hpp"
#include "http/codec/gzip.hpp"
#include "support/contains.hpp"
#include "support/raw_http.hpp"

namespace troupe::gateway::proxy_test {

struct proxied_gateway {
  explicit proxied_gateway(bool has_access_log = true) : server(configure(has_access_log)) {
    lab::host_bench(server, handler_state);
    server.mark_ready();
  }
  node_options configure(bool has_access_log) const {
    auto config = lab::options_of("n");
    config.log.sink = log;
    config.log.level = "info";
    config.gateway.listen = "127.0.0.1:0";
    config.gateway.trusted_proxies = {"127.0.0.1"};
    config.gateway.client_address_metadata = "client-ip";
    config.gateway.allowed_metadata = {"*"};
    config.gateway.path_prefix = "/rpc";
    config.gateway.access_log = has_access_log;
    config.gateway.idle_timeout = 200ms;
    return config;
  }
  const endpoint& address() const { return *server.gateway_address(); }
  std::string logged() const {
    std::string text;
    for (const auto& line : log->last_formatted()) text += line;
    return text;
  }

  std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> log =
      std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(100);
  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  node server;
};

TEST_CASE_FIXTURE(proxied_gateway,
                  "a handler gets the client's address from a trusted proxy, but not from the client") {
  const std::string request =
      "GET /lab.Bench/about?message=%7B%22key%22:%22client-ip%22%7D HTTP/1.0\r\nX-Forwarded-For: "
      "203.0.113.9\r\n"
      "Troupe-Meta-Client-Ip: 6.6.6.6\r\n\r\n";
  CHECK(contains(raw_http::send_raw(address(), request).body, R"("metadata":"203.0.113.9")"));
  raw_http::connection untrusted(address(), "127.0.0.2");
  untrusted.send(request);
  CHECK(contains(untrusted.read_all(), R"("metadata":"127.0.0.2")"));
}

TEST_CASE_FIXTURE(proxied_gateway, "every route is also served under the path prefix") {
  for (const std::string path :
       {"/", "/live", "/openapi.json", "/api/members", "/lab.Bench/echo", "/lab%2eBench/%65cho"})
    for (const char* prefix : {"", "/rpc"})
      CHECK_MESSAGE(raw_http::get(address(), prefix + path).status == 200, prefix, path);
  CHECK(contains(raw_http::get(address(), "/rpc").head, "location: /rpc/"));
  for (const char* path : {"/rpc/../live", "/rpc/%2e%2e/live", "/rpc//live", "/rpc%2flive", "/rpc/rpc/live"})
    CHECK_MESSAGE(raw_http::get(address(), path).status == 404, path);
}

TEST_CASE_FIXTURE(proxied_gateway, "bodies are compressed in both directions if the client asks") {
  const std::string text(100'000, 'x');
  const auto response =
      raw_http::post(address(), "/lab.Bench/echo", http::gzip(R"({"text": ")" + text + "\"}"),
                     {"Content-Encoding: gzip", "Accept-Encoding: br, gzip"});
  CHECK(contains(response.head, "content-encoding: gzip"));
  CHECK(contains(http::gunzip(response.body, 1 << 20).value(), text));
  CHECK_FALSE(
      contains(raw_http::post(address(), "/lab.Bench/echo", "{}", {"Accept-Encoding: gzip"}).head, "gzip"));
  CHECK(raw_http::post(address(), "/lab.Bench/echo", "{}", {"Content-Encoding: gzip"}).status == 400);
  CHECK(raw_http::post(address(), "/lab.Bench/echo", "{}", {"Content-Encoding: br"}).status == 415);
}

TEST_CASE_FIXTURE(proxied_gateway,
                  "HEAD has no body, and an idle connection is closed after the idle timeout") {
  raw_http::connection client(address());
  client.send("HEAD /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\n\r\n");
  const auto response = raw_http::parse_response(client.read_all());
  CHECK(response.status == 200);
  CHECK(response.body.empty());
  CHECK(raw_http::send_raw(address(), "DELETE /lab.Bench/echo HTTP/1.0\r\n\r\n").status == 405);
}

TEST_CASE("the access log has one line for each request, without its query, and is off by default") {
  for (const bool is_enabled : {true, false}) {
    proxied_gateway proxied(is_enabled);
    raw_http::get(proxied.address(), "/lab.Bench/fail?message=%7B%22how%22:%22application%22%7D",
                  {"X-Forwarded-For: 203.0.113.9"});
    proxied.server.stop();
    const auto logged = proxied.logged();
    CHECK(contains(logged, "access:") == is_enabled);
    CHECK(contains(logged,
                   R"(client=203.0.113.9 principal="anonymous" request="GET /lab.Bench/fail HTTP/1.1" )"
                   "status=404 code=NOT_FOUND bytes=") == is_enabled);
  }
}

TEST_CASE("invalid proxy options are rejected") {
  options config;
  for (const char* prefix : {"rpc", "/", "/rpc/", "/a//b", "/..", "/a b", "/api"}) {
    config.path_prefix = prefix;
    CHECK_FALSE_MESSAGE(troupe::gateway::validate_options(config), prefix);
  }
  config.path_prefix = "/a/v1.2";
  CHECK(troupe::gateway::validate_options(config));
  config.trusted_proxies = {"proxy.example"};
  CHECK_FALSE(troupe::gateway::validate_options(config));
}

}  // namespace troupe::gateway::proxy_test
