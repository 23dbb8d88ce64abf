// Tests for backpressure on large requests and responses at a gateway with a small memory budget.
#include <future>
#include <memory>
#include <string>
#include <vector>

#include <capnp/ez-rpc.h>
#include <doctest/doctest.h>

#include <troupe/gateway.capnp.h>

#include "api/lab.hpp"
#include "gateway/http.hpp"

using namespace troupe;

namespace {

struct small_budget_fixture {
  explicit small_budget_fixture(duration timeout = 30s) : server(options(timeout)) {
    lab::host_bench(server, handler_state);
    server.mark_ready();
  }
  static node_options options(duration timeout) {
    auto config = lab::options_of("small-budget");
    config.gateway.listen = config.gateway.rpc_listen = "127.0.0.1:0";
    config.gateway.max_buffer_bytes_per_address = 1u << 20;
    config.gateway.write_timeout = config.gateway.body_timeout = timeout;
    return config;
  }
  const endpoint& address() const { return *server.gateway_address(); }

  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  node server;
};

/// A request whose response is larger than the socket buffers.
const std::string large_download =
    "GET /lab.Bench/bulk?message=%7B%22bytes%22:8000000%7D HTTP/1.1\r\nHost: localhost\r\n\r\n";

}  // namespace

TEST_CASE_FIXTURE(small_budget_fixture,
                  "concurrent large HTTP calls from one address wait for memory and all succeed") {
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

TEST_CASE_FIXTURE(small_budget_fixture, "pipelined large RPC calls wait for memory and all succeed") {
  capnp::EzRpcClient client(to_string(*server.rpc_address()));
  auto lookup = client.getMain<gateway::idl::Gateway>().serviceRequest();
  lookup.setName("lab.Bench");
  auto bench = lookup.send().wait(client.getWaitScope()).getService().castAs<lab::Bench>();
  for (const bool is_upload : {true, false}) {
    const unsigned response_bytes = is_upload ? 0 : 300'000;
    std::vector<capnp::RemotePromise<lab::Bench::BulkResults>> responses;
    for (int i = 0; i < 20; ++i) {
      auto request = bench.bulkRequest();
      request.initData(is_upload ? 200'000 : 0);
      request.setBytes(response_bytes);
      responses.push_back(request.send());
    }
    for (auto& response : responses)
      CHECK(response.wait(client.getWaitScope()).getData().size() == response_bytes);
  }
}

TEST_CASE_FIXTURE(small_budget_fixture,
                  "a client that does not read delays only large calls from its own address") {
  raw_http::connection stalled(address());
  stalled.send(large_download);
  REQUIRE(raw_http::parse_response(stalled.read_until("\r\n\r\n")).status == 200);
  CHECK(raw_http::post(address(), "/lab.Bench/echo", "{}").status == 200);
  raw_http::connection other(address(), "127.0.0.2");
  other.send("GET /lab.Bench/bulk?message=%7B%22bytes%22:300000%7D HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(raw_http::parse_response(other.read_until("\r\n\r\n")).status == 200);
  const auto delayed =
      raw_http::post(address(), "/lab.Bench/bulk", R"({"bytes": 300000})", {"Connect-Timeout-Ms: 1000"});
  CHECK(delayed.status == 429);
  CHECK(delayed.body.find("gateway.max_buffer_bytes_per_address") != std::string::npos);
}

TEST_CASE("the write timeout closes a connection whose client does not read and frees its memory") {
  const small_budget_fixture fixture(500ms);
  raw_http::connection stalled(fixture.address());
  stalled.send(large_download);
  REQUIRE(raw_http::parse_response(stalled.read_until("\r\n\r\n")).status == 200);
  CHECK(raw_http::get(fixture.address(), "/lab.Bench/bulk?message=%7B%22bytes%22:300000%7D").status == 200);
  CHECK(stalled.read_all().size() < 8'000'000);
}

TEST_CASE("an RPC connection is closed if it accumulates capabilities but not if it releases them") {
  const small_budget_fixture fixture(500ms);
  capnp::EzRpcClient client(to_string(*fixture.server.rpc_address()));
  auto directory = client.getMain<gateway::idl::Gateway>();
  std::vector<capnp::Capability::Client> capabilities;
  const auto look_up_many = [&](bool should_keep) {
    for (int i = 0; i < 500; ++i) {
      auto lookup = directory.serviceRequest();
      lookup.setName("lab.Bench");
      auto service = lookup.send().wait(client.getWaitScope()).getService();
      if (should_keep) capabilities.push_back(kj::mv(service));
    }
  };
  CHECK_NOTHROW(look_up_many(false));
  CHECK_THROWS(look_up_many(true));
  CHECK(capabilities.size() > 100);
}

TEST_CASE_FIXTURE(small_budget_fixture, "a body that is declared but not sent reserves no memory") {
  raw_http::connection headers_only(address());
  headers_only.send(
      "POST /lab.Bench/bulk HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
      "Expect: 100-continue\r\nContent-Length: 4000000\r\n\r\n");
  REQUIRE(raw_http::parse_response(headers_only.read_until("\r\n\r\n")).status == 100);
  CHECK(raw_http::post(address(), "/lab.Bench/echo", "{" + std::string(40'000, ' ') + "}").status == 200);
}

TEST_CASE_FIXTURE(small_budget_fixture,
                  "a large body that waits for memory is read once the memory is free") {
  auto stalled = std::make_unique<raw_http::connection>(address());
  stalled->send(large_download);
  REQUIRE(raw_http::parse_response(stalled->read_until("\r\n\r\n")).status == 200);
  raw_http::connection waiting(address());
  waiting.send(
      "POST /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
      "Content-Length: 40002\r\n\r\n{" +
      std::string(40'000, ' ') + "}");
  CHECK(raw_http::post(address(), "/lab.Bench/echo", "{}").status == 200);
  stalled = nullptr;
  CHECK(raw_http::parse_response(waiting.read_until("\r\n\r\n")).status == 200);
}
