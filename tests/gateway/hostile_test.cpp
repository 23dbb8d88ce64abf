// What strangers send to the gateway's port: it refuses, stays within its bounds, and others are served.
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "api/lab.hpp"
#include "gateway/http.hpp"

using namespace troupe;

namespace {

struct besieged {
  besieged() { lab::host_bench(served, told); }
  const endpoint& at() const { return *served.gateway_address(); }
  bool serves() const { return http::post(at(), "/lab.Bench/echo", R"({"text":"x"})").status == 200; }

  static node_options bounded() {
    auto options = lab::options_of("besieged");
    options.gateway.listen = options.gateway.rpc_listen = options.gateway.metrics_listen = "127.0.0.1:0";
    options.gateway.max_body_bytes = 10'000;
    options.gateway.body_timeout = std::chrono::milliseconds(200);
    options.gateway.max_connections = 20;
    options.gateway.max_calls = 2;
    options.gateway.max_header_bytes = 2000;
    options.gateway.header_timeout = std::chrono::seconds(2);
    return options;
  }
  std::shared_ptr<lab::notes> told = std::make_shared<lab::notes>();
  node served{bounded()};
};

const std::string beginning =
    "POST /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n";

}  // namespace

TEST_CASE_FIXTURE(besieged, "requests that are none are refused") {
  const std::string long_header =
      "GET /live HTTP/1.1\r\nHost: localhost\r\nX: " + std::string(1 << 20, 'x') + "\r\n\r\n";
  for (const std::string& bytes : std::vector<std::string>{
           "", "\r\n\r\n", "hello", "GET\r\n\r\n", std::string(1000, '\0'), long_header,
           beginning + "Content-Length: 2\r\nContent-Length: 3\r\n\r\n{}x",
           beginning + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
           beginning + "Content-Length: -1\r\n\r\n", beginning + "Transfer-Encoding: chunked\r\n\r\nzz\r\n",
           beginning + "Content-Length: 10\r\n\r\n{}"}) {
    const auto said = http::say(at(), bytes);
    CHECK_MESSAGE((said.status == 0 || (said.status >= 400 && said.status < 600)), bytes.substr(0, 300),
                  said.status);
    CHECK(serves());
  }
}

TEST_CASE_FIXTURE(besieged, "who sends a request of two lengths hears why before the connection ends") {
  http::connection with(at());
  with.send(beginning + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
  const auto said = http::parsed(with.read_all());
  CHECK(said.status == 400);
  CHECK(said.body.find("not both") != std::string::npos);
}

TEST_CASE_FIXTURE(besieged, "JSON that is too deep, too large or none is refused") {
  const auto post = [&](const std::string& json) { return http::post(at(), "/lab.Bench/walk", json).status; };
  std::string deep;
  for (int i = 0; i < 900; ++i) deep += R"({"tree":)";
  CHECK(post(deep) == 400);
  CHECK(post(deep + "{}" + std::string(900, '}')) == 400);
  CHECK(post(std::string(9'000, '[')) == 400);
  CHECK(http::post(at(), "/lab.Bench/echo", "{\"text\": \"\xff\xfe\"}").status == 400);
  CHECK(http::post(at(), "/lab.Bench/bulk", R"({"bytes": 1e400})").status == 400);
  CHECK(post(std::string(20'000, ' ')) == 413);
  CHECK(serves());
}

TEST_CASE_FIXTURE(besieged, "a body that is too long or never ends is refused, also without a length") {
  const std::string piece = "1000\r\n" + std::string(0x1000, ' ') + "\r\n";
  CHECK(http::say(at(), beginning + "Transfer-Encoding: chunked\r\n\r\n" + piece + piece + piece).status ==
        413);
  http::connection slow(at());
  slow.send(beginning + "Content-Length: 100\r\n\r\n{");
  CHECK(http::parsed(slow.read_until("\r\n\r\n")).status == 408);
  CHECK(serves());
}

TEST_CASE_FIXTURE(besieged, "connections beyond the bound are closed, and room comes back") {
  {
    std::vector<std::unique_ptr<http::connection>> idle;
    for (int i = 0; i < 40; ++i) idle.push_back(std::make_unique<http::connection>(at()));
    CHECK(idle.front()->read_all().empty());
  }
  CHECK(lab::eventually([&] { return serves(); }));
}

TEST_CASE_FIXTURE(besieged, "silent connections at any port lock out neither calls nor probes") {
  http::connection in_flight(at());
  in_flight.send("GET /lab.Bench/hold HTTP/1.1\r\nHost: localhost\r\n\r\n");
  REQUIRE(lab::eventually([&] { return told->executed == 1; }));
  for (const auto* port : {served.rpc_address(), served.metrics_address(), &at()}) {
    std::vector<std::unique_ptr<http::connection>> silent(40);
    for (auto& connection : silent) connection = std::make_unique<http::connection>(*port);
    CHECK(silent[19]->read_all().empty());  // evicted, even at the RPC port, which has no idle timeout
    CHECK(serves());
    CHECK(http::get(*served.metrics_address(), "/live").status == 200);
  }
  told->release = true;
  CHECK(http::parsed(in_flight.read_until("\r\n\r\n")).status == 200);
}

TEST_CASE_FIXTURE(besieged,
                  "headers that are too long or drip for ever are refused, and others are served meanwhile") {
  CHECK(http::get(at(), "/live", {"X: " + std::string(2000, 'x')}).status == 431);
  http::connection slow(at());
  slow.send(beginning);
  const std::jthread dripping([&](const std::stop_token& over) {
    for (; !over.stop_requested(); std::this_thread::sleep_for(std::chrono::milliseconds(50))) slow.send("x");
  });
  CHECK(serves());
  const auto began = std::chrono::steady_clock::now();
  CHECK(slow.read_all().empty());
  CHECK(std::chrono::steady_clock::now() - began < std::chrono::seconds(14));  // it was closed, by this limit
}

TEST_CASE_FIXTURE(besieged,
                  "calls beyond the bound are refused unexecuted, and health is told all the same") {
  http::connection one(at()), other(at());
  for (auto* each : {&one, &other}) each->send("GET /lab.Bench/hold HTTP/1.1\r\nHost: localhost\r\n\r\n");
  REQUIRE(lab::eventually([&] { return told->executed == 2; }));
  CHECK(http::get(at(), "/lab.Bench/echo").status == 429);
  CHECK(http::get(at(), "/live").status == 200);
  told->release = true;
  CHECK(lab::eventually([&] { return serves(); }));
}

TEST_CASE_FIXTURE(besieged, "short headers that take much memory to parse are rejected, also if pipelined") {
  const std::string probe = "GET /live HTTP/1.1\r\nHost: localhost\r\n";
  for (const auto& [line, count] :
       {std::pair("a:\n", 100), std::pair("a:\r", 100), std::pair("Accept: a\r\n", 20)}) {
    const std::string header = line;  // clang 14 cannot capture a structured binding
    CAPTURE(header);
    auto requests = probe + "Accept: a\r\nAccept: b\r\n\r\n" + probe;
    for (int i = 0; i < count; ++i) requests += header;
    http::connection client(*served.metrics_address());
    client.send(requests + "a:\r\n\r\n");
    const auto responses = http::parsed(client.read_all());
    CHECK(responses.status == 200);
    CHECK(responses.body.find("HTTP/1.1 431") != std::string::npos);
    CHECK(responses.body.find("gateway.max_header_bytes") != std::string::npos);
  }
}

TEST_CASE_FIXTURE(besieged, "the lines of a body do not count as headers, whether it is read or skipped") {
  std::string body = "{";
  for (int i = 0; i < 3000; ++i) body += " \n";
  const auto rest = "Content-Length: " + std::to_string(body.size() + 1) + "\r\n\r\n" + body + "}";
  const auto responses = http::say(at(), beginning + rest + "POST /nothing HTTP/1.1\r\nHost: localhost\r\n" +
                                             rest + "GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(responses.status == 200);
  CHECK(responses.body.ends_with(R"({"status":"live"})"));
}

TEST_CASE_FIXTURE(besieged, "a client that pipelines requests without pause does not starve others") {
  std::string requests;
  for (int i = 0; i < 5000; ++i) requests += "GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n";
  http::connection flood(at());
  flood.send(requests);
  flood.read_until("live");
  const std::jthread reader([&] { flood.read_all(); });
  std::jthread writer([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) flood.send(requests);
  });
  CHECK(serves());
  writer.request_stop();
  flood.abort();
}
