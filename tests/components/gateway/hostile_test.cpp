// Tests that the gateway rejects malformed and abusive requests, stays within its limits, and keeps serving
// other clients.
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/api/lab.hpp"
#include "node/config/options.hpp"
#include "support/raw_http.hpp"

using namespace troupe;

namespace {

struct strict_limits_fixture {
  strict_limits_fixture() { lab::host_bench(server, handler_state); }
  const endpoint& address() const { return *server.gateway_address(); }
  bool is_serving() const {
    return raw_http::post(address(), "/lab.Bench/echo", R"({"text":"x"})").status == 200;
  }

  static node_options strict_options() {
    auto options = lab::options_of("besieged");
    options.gateway.listen = options.gateway.metrics_listen = "127.0.0.1:0";
    options.gateway.max_body_bytes = 10'000;
    tune(options).gateway.body_timeout = std::chrono::milliseconds(200);
    options.gateway.max_connections = 20;
    options.gateway.max_calls = 2;
    tune(options).gateway.max_header_bytes = 2000;
    tune(options).gateway.header_timeout = std::chrono::seconds(2);
    return options;
  }
  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  node server{strict_options()};
};

const std::string echo_request_head =
    "POST /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n";

}  // namespace

TEST_CASE_FIXTURE(strict_limits_fixture, "malformed HTTP requests are rejected") {
  const std::string long_header =
      "GET /live HTTP/1.1\r\nHost: localhost\r\nX: " + std::string(1 << 20, 'x') + "\r\n\r\n";
  for (const std::string& bytes : std::vector<std::string>{
           "", "\r\n\r\n", "hello", "GET\r\n\r\n", std::string(1000, '\0'), long_header,
           echo_request_head + "Content-Length: 2\r\nContent-Length: 3\r\n\r\n{}x",
           echo_request_head + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
           echo_request_head + "Content-Length: -1\r\n\r\n",
           echo_request_head + "Transfer-Encoding: chunked\r\n\r\nzz\r\n",
           echo_request_head + "Content-Length: 10\r\n\r\n{}"}) {
    const auto response = raw_http::send_and_close(address(), bytes);
    CHECK_MESSAGE((response.status == 0 || (response.status >= 400 && response.status < 600)),
                  bytes.substr(0, 300), response.status);
    CHECK(is_serving());
  }
}

TEST_CASE_FIXTURE(strict_limits_fixture,
                  "a request with conflicting length headers gets an error before the connection closes") {
  raw_http::connection connection(address());
  connection.send(echo_request_head + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");
  const auto response = raw_http::parse_response(connection.read_all());
  CHECK(response.status == 400);
  CHECK(response.body.find("the length of the body is invalid or ambiguous") != std::string::npos);
}

TEST_CASE_FIXTURE(strict_limits_fixture,
                  "a JSON request body is rejected if it is nested too deeply, too large or invalid") {
  const auto post = [&](const std::string& json) {
    return raw_http::post(address(), "/lab.Bench/walk", json).status;
  };
  std::string deep;
  for (int i = 0; i < 900; ++i) deep += R"({"tree":)";
  CHECK(post(deep) == 400);
  CHECK(post(deep + "{}" + std::string(900, '}')) == 400);
  CHECK(post(std::string(9'000, '[')) == 400);
  CHECK(raw_http::post(address(), "/lab.Bench/echo", "{\"text\": \"\xff\xfe\"}").status == 400);
  CHECK(raw_http::post(address(), "/lab.Bench/bulk", R"({"bytes": 1e400})").status == 400);
  CHECK(post(std::string(20'000, ' ')) == 413);
  CHECK(is_serving());
}

TEST_CASE_FIXTURE(strict_limits_fixture,
                  "an oversized chunked body and a body that never completes are rejected") {
  const std::string chunk = "1000\r\n" + std::string(0x1000, ' ') + "\r\n";
  CHECK(raw_http::send_raw(address(),
                           echo_request_head + "Transfer-Encoding: chunked\r\n\r\n" + chunk + chunk + chunk)
            .status == 413);
  raw_http::connection slow(address());
  slow.send(echo_request_head + "Content-Length: 100\r\n\r\n{");
  CHECK(raw_http::parse_response(slow.read_until("\r\n\r\n")).status == 408);
  CHECK(is_serving());
}

TEST_CASE_FIXTURE(strict_limits_fixture, "connections beyond the limit are closed and the gateway recovers") {
  {
    std::vector<std::unique_ptr<raw_http::connection>> idle;
    for (int i = 0; i < 40; ++i) idle.push_back(std::make_unique<raw_http::connection>(address()));
    CHECK(idle.front()->read_all().empty());
  }
  CHECK(lab::eventually([&] { return is_serving(); }));
}

TEST_CASE_FIXTURE(strict_limits_fixture,
                  "idle connections on any port block neither calls nor health probes") {
  raw_http::connection in_flight(address());
  in_flight.send("GET /lab.Bench/hold HTTP/1.1\r\nHost: localhost\r\n\r\n");
  REQUIRE(lab::eventually([&] { return handler_state->executed == 1; }));
  for (const auto* port : {server.metrics_address(), &address()}) {
    std::vector<std::unique_ptr<raw_http::connection>> idle(40);
    for (auto& connection : idle) connection = std::make_unique<raw_http::connection>(*port);
    // The gateway must have closed this idle connection to admit newer ones.
    CHECK(idle[19]->read_all().empty());
    CHECK(is_serving());
    CHECK(raw_http::get(*server.metrics_address(), "/live").status == 200);
  }
  handler_state->release = true;
  CHECK(raw_http::parse_response(in_flight.read_until("\r\n\r\n")).status == 200);
}

TEST_CASE_FIXTURE(
    strict_limits_fixture,
    "headers that are too large or arrive too slowly are rejected while other clients are served") {
  CHECK(raw_http::get(address(), "/live", {"X: " + std::string(2000, 'x')}).status == 431);
  raw_http::connection slow(address());
  slow.send(echo_request_head);
  const std::jthread slow_sender([&](const std::stop_token& stop) {
    for (; !stop.stop_requested(); std::this_thread::sleep_for(std::chrono::milliseconds(50))) slow.send("x");
  });
  CHECK(is_serving());
  const auto started = std::chrono::steady_clock::now();
  CHECK(slow.read_all().empty());
  // The 2 s `header_timeout` must have closed the connection, although header bytes kept arriving.
  CHECK(std::chrono::steady_clock::now() - started < std::chrono::seconds(14));
}

TEST_CASE_FIXTURE(strict_limits_fixture,
                  "calls beyond the limit are rejected unexecuted while health probes still succeed") {
  raw_http::connection first(address()), second(address());
  for (auto* connection : {&first, &second})
    connection->send("GET /lab.Bench/hold HTTP/1.1\r\nHost: localhost\r\n\r\n");
  REQUIRE(lab::eventually([&] { return handler_state->executed == 2; }));
  CHECK(raw_http::get(address(), "/lab.Bench/echo").status == 429);
  CHECK(raw_http::get(address(), "/live").status == 200);
  handler_state->release = true;
  CHECK(lab::eventually([&] { return is_serving(); }));
}

TEST_CASE_FIXTURE(strict_limits_fixture, "many short headers are rejected even if pipelined") {
  const std::string probe = "GET /live HTTP/1.1\r\nHost: localhost\r\n";
  for (const auto& [line, status] :
       {std::pair("a:\r\n", "431"), std::pair("a:\n", "400"), std::pair("a:\r", "400")}) {
    auto requests = probe + "Accept: a\r\nAccept: b\r\n\r\n" + probe;
    for (int i = 0; i < 100; ++i) requests += line;
    const auto expected = std::string("HTTP/1.1 ") + status;
    raw_http::connection client(*server.metrics_address());
    client.send(requests + "a:\r\n\r\n");
    const auto responses = raw_http::parse_response(client.read_all());
    CHECK(responses.status == 200);
    CHECK_MESSAGE(responses.body.find(expected) != std::string::npos, responses.body);
  }
}

TEST_CASE_FIXTURE(strict_limits_fixture,
                  "body lines do not count as headers whether the body is read or skipped") {
  std::string body = "{";
  for (int i = 0; i < 3000; ++i) body += " \n";
  const auto length_and_body = "Content-Length: " + std::to_string(body.size() + 1) + "\r\n\r\n" + body + "}";
  const auto responses = raw_http::send_raw(
      address(), echo_request_head + length_and_body + "POST /nothing HTTP/1.1\r\nHost: localhost\r\n" +
                     length_and_body + "GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(responses.status == 200);
  CHECK(responses.body.ends_with(R"({"status":"live"})"));
}

TEST_CASE_FIXTURE(strict_limits_fixture,
                  "a client that pipelines requests without pause does not starve others") {
  std::string requests;
  for (int i = 0; i < 5000; ++i) requests += "GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n";
  raw_http::connection flood(address());
  flood.send(requests);
  flood.read_until("live");
  const std::jthread reader([&] { flood.read_all(); });
  std::jthread writer([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) flood.send(requests);
  });
  CHECK(is_serving());
  writer.request_stop();
  flood.abort();
}
