// Tests for large requests and responses at a gateway with a small memory budget.
#include <future>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "core/api/lab.hpp"
#include "node/config/options.hpp"
#include "support/raw_http.hpp"

using namespace troupe;

namespace {

struct small_budget_fixture {
  /// One client may use half of `mebibytes`.
  explicit small_budget_fixture(duration timeout = 30s, std::size_t mebibytes = 36)
      : server(options(timeout, mebibytes)) {
    lab::host_bench(server, handler_state);
    server.mark_ready();
  }
  static node_options options(duration timeout, std::size_t mebibytes) {
    auto config = lab::options_of("small-budget");
    config.gateway.listen = "127.0.0.1:0";
    config.max_memory_bytes = 2 * mebibytes << 20;
    tune(config).gateway.write_timeout = timeout;
    tune(config).gateway.body_timeout = timeout;
    return config;
  }
  const endpoint& address() const { return *server.gateway_address(); }

  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  node server;
};

/// A request whose response is larger than the socket buffers.
const std::string large_download =
    "GET /lab.Bench/bulk?message=%7B%22bytes%22:8000000%7D HTTP/1.1\r\nHost: localhost\r\n\r\n";
/// Its response fits in a client's share, but not together with that of `large_download`.
const std::string medium_download_path = "/lab.Bench/bulk?message=%7B%22bytes%22:5000000%7D";

}  // namespace

TEST_CASE_FIXTURE(small_budget_fixture, "concurrent large HTTP calls within a client's share all succeed") {
  const auto upload = R"({"data": ")" + std::string(400'000, 'A') + "\"}";
  std::vector<std::future<raw_http::response>> responses;
  for (int i = 0; i < 12; ++i)
    responses.push_back(std::async(std::launch::async, [&, i] {
      return raw_http::post(address(), "/lab.Bench/bulk", i % 2 == 0 ? upload : R"({"bytes": 300000})");
    }));
  for (auto& response : responses) CHECK(response.get().status == 200);
  const auto chunked = raw_http::send_raw(address(),
                                          "POST /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: "
                                          "application/json\r\nTransfer-Encoding: chunked\r\n\r\n20002\r\n{" +
                                              std::string(0x20000, ' ') + "}\r\n0\r\n\r\n");
  CHECK(chunked.status == 200);
}

TEST_CASE_FIXTURE(small_budget_fixture, "a client that does not read fails only its own large calls") {
  raw_http::connection stalled(address());
  stalled.send(large_download);
  REQUIRE(raw_http::parse_response(stalled.read_until("\r\n\r\n")).status == 200);
  CHECK(raw_http::post(address(), "/lab.Bench/echo", "{}").status == 200);
  raw_http::connection other(address(), "127.0.0.2");
  other.send("GET " + medium_download_path + " HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(raw_http::parse_response(other.read_until("\r\n\r\n")).status == 200);
  const auto dropped = raw_http::get(address(), medium_download_path);
  CHECK(dropped.status == 429);
  CHECK(dropped.body.find("was executed") != std::string::npos);
  CHECK(dropped.body.find("max_memory_bytes") != std::string::npos);
}

TEST_CASE("the write timeout closes a connection whose client does not read and frees its memory") {
  const small_budget_fixture fixture(500ms);
  raw_http::connection stalled(fixture.address());
  stalled.send(large_download);
  REQUIRE(raw_http::parse_response(stalled.read_until("\r\n\r\n")).status == 200);
  CHECK(
      lab::eventually([&] { return raw_http::get(fixture.address(), medium_download_path).status == 200; }));
  CHECK(stalled.read_all().size() < 8'000'000);
}

TEST_CASE("a body that is declared but not sent reserves no memory") {
  const small_budget_fixture fixture(30s, 8);
  raw_http::connection headers_only(fixture.address());
  headers_only.send(
      "POST /lab.Bench/bulk HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
      "Expect: 100-continue\r\nContent-Length: 4000000\r\n\r\n");
  REQUIRE(raw_http::parse_response(headers_only.read_until("\r\n\r\n")).status == 100);
  CHECK(raw_http::post(fixture.address(), "/lab.Bench/echo", "{" + std::string(400'000, ' ') + "}").status ==
        200);
}

TEST_CASE("a large body is rejected unexecuted while memory is short, and accepted once it is free") {
  const small_budget_fixture fixture(30s, 8);
  const auto upload = [&] {
    return raw_http::post(fixture.address(), "/lab.Bench/echo", "{" + std::string(200'000, ' ') + "}");
  };
  std::unique_ptr<raw_http::connection> stalled;
  raw_http::response rejected;
  REQUIRE(lab::eventually([&] {
    // If an upload overtakes the stalled body, that body is the one to be rejected. So start it again.
    stalled = nullptr;
    stalled = std::make_unique<raw_http::connection>(fixture.address());
    stalled->send(
        "POST /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
        "Content-Length: 4100000\r\n\r\n{" +
        std::string(40'000, ' '));
    rejected = upload();
    return rejected.status == 429;
  }));
  CHECK(rejected.body.find("was not read") != std::string::npos);
  CHECK(raw_http::post(fixture.address(), "/lab.Bench/echo", "{}").status == 200);
  stalled = nullptr;
  CHECK(lab::eventually([&] { return upload().status == 200; }));
}
