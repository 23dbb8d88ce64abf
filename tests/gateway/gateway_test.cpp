// Services of a real node, called over HTTP.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include "api/lab.hpp"
#include "gateway/http.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

node_options with_gateway(const std::string& name) {
  auto options = lab::options_of(name);
  options.gateway.listen = "127.0.0.1:0";
  options.gateway.cors_origins = {"https://shop.example"};
  return options;
}

/// A node that serves the lab's bench, and answers HTTP.
struct counter {
  counter() {
    lab::host_bench(served, told);
    served.mark_ready();
  }
  http::answer post(const std::string& method, const std::string& json,
                    std::initializer_list<std::string> headers = {}) const {
    return http::post(*served.gateway_address(), "/lab.Bench/" + method, json, headers);
  }

  std::shared_ptr<lab::notes> told = std::make_shared<lab::notes>();
  node served{with_gateway("counter")};
};

}  // namespace

TEST_CASE_FIXTURE(counter, "a method is called by POST with JSON, and answers JSON") {
  const auto said = post("echo", R"({"text": "h\u00e9llo \u20ac"})");
  CHECK(said.status == 200);
  CHECK(said.head.find("Content-Type: application/json") != std::string::npos);
  CHECK(said.body == R"({"text": "héllo €", "node": "counter"})");
  CHECK(post("echo", "").body == R"({"text": "", "node": "counter"})");
}

TEST_CASE_FIXTURE(counter, "curl calls a method as the documentation says") {
  if (std::system("command -v curl > /dev/null") != 0) {
    MESSAGE("skipped: curl is not installed; ./tools/test --all does it");
    return;
  }
  const auto line = "curl -s -H 'Content-Type: application/json' -d '{\"text\": \"hi\"}' http://" +
                    to_string(*served.gateway_address()) + "/lab.Bench/echo";
  FILE* const curl = ::popen(line.c_str(), "r");
  REQUIRE(curl != nullptr);
  char said[256] = {};
  (void)std::fread(said, 1, sizeof said - 1, curl);
  REQUIRE(::pclose(curl) == 0);
  CHECK(std::string(said) == R"({"text": "hi", "node": "counter"})");
}

TEST_CASE_FIXTURE(counter, "GET calls what only reads") {
  const auto& at = *served.gateway_address();
  CHECK(http::get(at, "/lab.Bench/echo?message=%7B%22text%22:%22x%22%7D").body ==
        R"({"text": "x", "node": "counter"})");
  CHECK(http::get(at, "/lab.Bench/charge").status == 405);
  CHECK(told->executed == 1);
}

TEST_CASE_FIXTURE(counter, "no method is called without what the URL says; other paths take any query") {
  const auto& at = *served.gateway_address();
  CHECK(http::get(at, "/lab.Bench/echo?text=x").status == 400);
  CHECK(post("echo?message=%7B%7D", "").status == 400);
  CHECK(told->executed == 0);
  CHECK(http::get(at, "/lab.Bench/echo?connect=v1&encoding=json&base64=1&message=eyJ0ZXh0IjoiPz8_In0")
            .body.starts_with(R"({"text": "???")"));
  for (const std::string path : {"/", "/live", "/metrics", "/openapi.json", "/live/lab.Bench"})
    CHECK_MESSAGE(http::get(at, path + "?v=1").status == 200, path);
}

TEST_CASE_FIXTURE(counter, "who waits with his body is told to go on, unless it would be refused") {
  const auto head = [](const std::string& length) {
    return "POST /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nExpect: "
           "100-Continue\r\nContent-Length: " +
           length + "\r\n\r\n";
  };
  http::connection with(*served.gateway_address());
  with.send(head("2"));
  CHECK(with.read_until("\r\n\r\n") == "HTTP/1.1 100 Continue\r\n\r\n");
  with.send("{}");
  CHECK(with.read_until("counter").find("200 OK") != std::string::npos);
  CHECK(http::say(*served.gateway_address(), head("99999999")).status == 413);
}

TEST_CASE(
    "a service whose last replica has gone is unavailable at once, and its successor's interface is known") {
  node door(with_gateway("door"));
  const auto& at = *door.gateway_address();
  const auto is_ready = [&] { return http::get(at, "/ready/lab.Bench").status == 200; };
  {
    node replica(lab::options_of("replica", {to_string(door.address())}));
    lab::host_bench(replica, std::make_shared<lab::notes>());
    replica.mark_ready();
    REQUIRE(lab::eventually([&] { return http::get(at, "/lab.Bench/echo").status == 200; }));
  }
  REQUIRE(lab::eventually([&] { return !is_ready(); }));
  for (int i = 0; i < 2; ++i)
    CHECK(http::get(at, "/lab.Bench/echo", {"Connect-Timeout-Ms: 200"}).status == 503);
  struct successor final : lab::AideService {};
  door.host<successor>({.name = "lab.Bench"});
  door.mark_ready();
  CHECK(lab::eventually([&] { return http::get(at, "/lab.Bench/urgent").status == 501; }));
}

TEST_CASE_FIXTURE(counter, "metadata, a trace and a deadline reach the handler") {
  const auto said = post("about", R"({"key": "tenant"})",
                         {"Troupe-Meta-Tenant: a", "Connect-Timeout-Ms: 5000",
                          "traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"});
  REQUIRE(said.status == 200);
  CHECK(said.body.find(R"("metadata": "a")") != std::string::npos);
  CHECK(said.body.find("00-4bf92f3577b34da6a3ce929d0e0e4736-") != std::string::npos);
  const auto left = said.body.find(R"("remainingMicros": ")");
  REQUIRE(left != std::string::npos);
  CHECK(std::stoll(said.body.substr(left + 20)) <= 5'000'000);
}

TEST_CASE("a trace's state goes on with the calls of a handler") {
  struct relay final : lab::AideService {
    explicit relay(client<lab::Bench> to) : bench(std::move(to)) {}
    task<> urgent(context& ctx, UrgentParams::Reader, UrgentResults::Builder results) override {
      const auto told = co_await bench.about(ctx, "tracestate");
      results.setFacts(told.value().getFacts());
    }
    client<lab::Bench> bench;
  };
  counter it;
  it.served.host<relay>({.name = "lab.Relay"}, it.served.client<lab::Bench>());
  const auto said =
      http::get(*it.served.gateway_address(), "/lab.Relay/urgent",
                {"traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", "tracestate: a=1"});
  CHECK_MESSAGE(said.body.find(R"("metadata": "a=1")") != std::string::npos, said.body);
}

TEST_CASE_FIXTURE(counter, "errors say what to do, with the Connect protocol's codes") {
  const auto& at = *served.gateway_address();
  struct wrong {
    http::answer said;
    int status;
    std::string part;
  };
  for (const auto& each : std::initializer_list<wrong>{
           {post("ecko", "{}"), 404, "did you mean 'echo'?"},
           {http::post(at, "/lab.Bnech/echo", "{}"), 404,
            "nobody serves 'lab.Bnech'; did you mean 'lab.Bench'?"},
           {http::post(at, "/x/y", "{}"), 404, "there are lab.Bench"},
           {post("echo", R"({"txet": 1})"), 400, "txet"},
           {post("echo", R"({"text": )"), 400, "invalid_argument"},
           {post("fail", R"({"how": "application"})"), 404, "no such cart"},
           {post("fail", R"({"how": "exception"})"), 500, R"("code":"internal")"},
           {post("hold", "{}", {"Connect-Timeout-Ms: 50"}), 504, R"("code":"deadline_exceeded")"},
           {http::post(at, "/troupe.Admin/drain", "{}"), 403, "permission_denied"}}) {
    CHECK_MESSAGE(each.said.status == each.status, each.said.body);
    CHECK_MESSAGE(each.said.body.find(each.part) != std::string::npos, each.said.body);
  }
}

TEST_CASE_FIXTURE(counter, "a page of another site can call nothing, unless its origin is named") {
  const auto& at = *served.gateway_address();
  const std::string form =
      "POST /lab.Bench/charge HTTP/1.1\r\nHost: localhost\r\nContent-Type: text/plain\r\nContent-Length: "
      "2\r\n\r\n{}";
  CHECK(http::say(at, form).status == 415);
  const auto renamed = http::say(at, "GET /lab.Bench/echo HTTP/1.1\r\nHost: evil.example\r\n\r\n");
  CHECK(renamed.status == 421);
  CHECK(told->executed == 0);
  const auto asks = [&](const std::string& origin) {
    return http::say(at, "OPTIONS /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nOrigin: " + origin +
                             "\r\nAccess-Control-Request-Method: POST\r\n\r\n")
               .head.find("Access-Control-Allow-Origin: " + origin) != std::string::npos;
  };
  CHECK(asks("https://shop.example"));
  CHECK(!asks("https://evil.example"));
}

TEST_CASE_FIXTURE(counter, "the gateway tells whether the node lives, is ready, and who serves what") {
  const auto& at = *served.gateway_address();
  CHECK(http::get(at, "/live").status == 200);
  CHECK(lab::eventually([&] { return http::get(at, "/ready").status == 200; }));
  CHECK(http::get(at, "/ready/lab.Bench").status == 200);
  CHECK(http::get(at, "/ready/lab.Other").status == 503);
}

TEST_CASE_FIXTURE(counter, "a call under way is answered before the node stops") {
  http::connection asks(*served.gateway_address());
  asks.send(
      "POST /lab.Bench/hold HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: "
      "2\r\n\r\n{}");
  REQUIRE(lab::eventually([&] { return told->executed == 1; }));
  std::thread stops([this] { served.stop(); });
  told->release = true;
  CHECK(http::parsed(asks.read_all()).status == 200);
  stops.join();
}

TEST_CASE("a gateway that cannot be is said when the node starts") {
  const auto start = [](const std::string& listen) {
    auto options = lab::options_of("counter");
    options.gateway.listen = listen;
    try {
      const node made(options);
      return std::string();
    } catch (const start_error& problem) {
      return std::string(problem.what());
    }
  };
  CHECK(start("0.0.0.0:8080").find("gateway.listen") != std::string::npos);
  CHECK(start("localhost").find("gateway.listen") != std::string::npos);
  const node first(with_gateway("first"));
  const auto taken = start(to_string(*first.gateway_address()));
  CHECK_MESSAGE(taken.find("is in use by another program") != std::string::npos, taken);
  CHECK(node(lab::options_of("without")).gateway_address() == nullptr);
}
