// Large requests and responses at a gateway with a small memory budget.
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

struct small_budget {
  explicit small_budget(duration timeout = 30s) : served(options(timeout)) {
    lab::host_bench(served, notes);
    served.mark_ready();
  }
  static node_options options(duration timeout) {
    auto made = lab::options_of("small-budget");
    made.gateway.listen = made.gateway.rpc_listen = "127.0.0.1:0";
    made.gateway.max_buffer_bytes_per_address = 1u << 20;
    made.gateway.write_timeout = made.gateway.body_timeout = timeout;
    return made;
  }
  const endpoint& address() const { return *served.gateway_address(); }

  std::shared_ptr<lab::notes> notes = std::make_shared<lab::notes>();
  node served;
};

/// More than the socket buffers hold.
const std::string large_download =
    "GET /lab.Bench/bulk?message=%7B%22bytes%22:8000000%7D HTTP/1.1\r\nHost: localhost\r\n\r\n";

}  // namespace

TEST_CASE_FIXTURE(small_budget,
                  "concurrent large HTTP calls from one address wait for memory, and all succeed") {
  const auto upload = R"({"data": ")" + std::string(400'000, 'A') + "\"}";
  std::vector<std::future<http::answer>> answers;
  for (int i = 0; i < 12; ++i)
    answers.push_back(std::async(std::launch::async, [&, i] {
      return http::post(address(), "/lab.Bench/bulk", i % 2 == 0 ? upload : R"({"bytes": 300000})");
    }));
  for (auto& answer : answers) CHECK(answer.get().status == 200);
  const auto chunked = http::say(address(),
                                 "POST /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: "
                                 "application/json\r\nTransfer-Encoding: chunked\r\n\r\n20002\r\n{" +
                                     std::string(0x20000, ' ') + "}\r\n0\r\n\r\n");
  CHECK(chunked.status == 200);
}

TEST_CASE_FIXTURE(small_budget, "pipelined large RPC calls wait for memory, and all succeed") {
  capnp::EzRpcClient client(to_string(*served.rpc_address()));
  auto lookup = client.getMain<gateway::idl::Gateway>().serviceRequest();
  lookup.setName("lab.Bench");
  auto bench = lookup.send().wait(client.getWaitScope()).getService().castAs<lab::Bench>();
  for (const bool uploads : {true, false}) {
    const unsigned response_bytes = uploads ? 0 : 300'000;
    std::vector<capnp::RemotePromise<lab::Bench::BulkResults>> responses;
    for (int i = 0; i < 20; ++i) {
      auto request = bench.bulkRequest();
      request.initData(uploads ? 200'000 : 0);
      request.setBytes(response_bytes);
      responses.push_back(request.send());
    }
    for (auto& response : responses)
      CHECK(response.wait(client.getWaitScope()).getData().size() == response_bytes);
  }
}

TEST_CASE_FIXTURE(small_budget, "a client that does not read delays only large calls from its own address") {
  http::connection stalled(address());
  stalled.send(large_download);
  REQUIRE(http::parsed(stalled.read_until("\r\n\r\n")).status == 200);
  CHECK(http::post(address(), "/lab.Bench/echo", "{}").status == 200);
  http::connection other(address(), "127.0.0.2");
  other.send("GET /lab.Bench/bulk?message=%7B%22bytes%22:300000%7D HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(http::parsed(other.read_until("\r\n\r\n")).status == 200);
  const auto delayed =
      http::post(address(), "/lab.Bench/bulk", R"({"bytes": 300000})", {"Connect-Timeout-Ms: 1000"});
  CHECK(delayed.status == 429);
  CHECK(delayed.body.find("gateway.max_buffer_bytes_per_address") != std::string::npos);
}

TEST_CASE("the write timeout closes a connection that is not read, and frees its memory") {
  const small_budget fixture(500ms);
  http::connection stalled(fixture.address());
  stalled.send(large_download);
  REQUIRE(http::parsed(stalled.read_until("\r\n\r\n")).status == 200);
  CHECK(http::get(fixture.address(), "/lab.Bench/bulk?message=%7B%22bytes%22:300000%7D").status == 200);
  CHECK(stalled.read_all().size() < 8'000'000);
}

TEST_CASE("an RPC connection is closed if it accumulates capabilities, but not if it releases them") {
  const small_budget fixture(500ms);
  capnp::EzRpcClient client(to_string(*fixture.served.rpc_address()));
  auto directory = client.getMain<gateway::idl::Gateway>();
  std::vector<capnp::Capability::Client> kept;
  const auto look_up_many = [&](bool keeps) {
    for (int i = 0; i < 500; ++i) {
      auto lookup = directory.serviceRequest();
      lookup.setName("lab.Bench");
      auto service = lookup.send().wait(client.getWaitScope()).getService();
      if (keeps) kept.push_back(kj::mv(service));
    }
  };
  CHECK_NOTHROW(look_up_many(false));
  CHECK_THROWS(look_up_many(true));
  CHECK(kept.size() > 100);
}

TEST_CASE_FIXTURE(small_budget, "a body that is declared but not sent reserves no memory") {
  http::connection silent(address());
  silent.send(
      "POST /lab.Bench/bulk HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
      "Expect: 100-continue\r\nContent-Length: 4000000\r\n\r\n");
  REQUIRE(http::parsed(silent.read_until("\r\n\r\n")).status == 100);
  CHECK(http::post(address(), "/lab.Bench/echo", "{" + std::string(40'000, ' ') + "}").status == 200);
}

TEST_CASE_FIXTURE(small_budget, "a large body that waits for memory is read once the memory is free") {
  auto stalled = std::make_unique<http::connection>(address());
  stalled->send(large_download);
  REQUIRE(http::parsed(stalled->read_until("\r\n\r\n")).status == 200);
  http::connection waiting(address());
  waiting.send(
      "POST /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
      "Content-Length: 40002\r\n\r\n{" +
      std::string(40'000, ' ') + "}");
  CHECK(http::post(address(), "/lab.Bench/echo", "{}").status == 200);
  stalled = nullptr;
  CHECK(http::parsed(waiting.read_until("\r\n\r\n")).status == 200);
}
