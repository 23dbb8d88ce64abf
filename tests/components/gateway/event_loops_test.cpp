// Tests a gateway whose node has several event loops.
#include <future>
#include <list>
#include <memory>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include "core/api/lab.hpp"
#include "net/event_loop.hpp"
#include "support/raw_http.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

constexpr int gateway_loops = 4;

/// A per-loop service that blocks the node's last event loop from `bench_state::executed` until `release`.
class last_loop_blocker final : public lab::AideService {
 public:
  explicit last_loop_blocker(lab::bench_state* state) : state_(*state) {}

  task<> on_start(context& ctx) override {
    if (net::event_loop::current()->index() != gateway_loops - 1) co_return;
    ctx.spawn([this](context& own) -> task<> {
      while (state_.executed == 0) co_await own.sleep(1ms);
      ++state_.running;
      lab::eventually([this] { return state_.release.load(); });
    });
  }

 private:
  lab::bench_state& state_;
};

struct multi_loop_gateway {
  ~multi_loop_gateway() { handlers->release = blocker.release = true; }

  void start() {
    config.event_loops = gateway_loops;
    config.gateway.listen = config.gateway.metrics_listen = "127.0.0.1:0";
    server = std::make_unique<node>(config);
    lab::host_bench(*server, handlers);
    server->host<last_loop_blocker>({.runs_on = placement::per_loop}, &blocker);
    server->mark_ready();
    address = *server->gateway_address();
    monitoring_address = *server->metrics_address();
    REQUIRE(lab::eventually([&] { return probe("/ready").status == 200; }));
  }
  void block_last_loop() {
    ++blocker.executed;
    REQUIRE(lab::eventually([&] { return blocker.running == 1; }));
  }
  raw_http::response probe(const std::string& path) const { return raw_http::get(monitoring_address, path); }
  /// Sends a request on a new connection, which stays open.
  raw_http::connection& send_get(const std::string& path, const std::string& source = "") {
    auto& client = clients.emplace_back(address, source);
    client.send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n");
    return client;
  }
  static int status_of(raw_http::connection& client) {
    return raw_http::parse_response(client.read_until("\r\n\r\n")).status;
  }
  void hold_a_call_on_each_loop() {
    for (int count = 1; count <= gateway_loops; ++count) {
      send_get("/lab.Bench/hold");
      REQUIRE(lab::eventually([&] { return handlers->executed == count; }));
    }
  }

  node_options config = lab::options_of("gateway");
  std::shared_ptr<lab::bench_state> handlers = std::make_shared<lab::bench_state>();
  lab::bench_state blocker;
  std::unique_ptr<node> server;
  endpoint address, monitoring_address;
  std::list<raw_http::connection> clients;
};

}  // namespace

TEST_CASE_FIXTURE(multi_loop_gateway, "a blocked event loop delays only its share of the connections") {
  start();
  block_last_loop();
  auto& delayed = send_get("/live");
  for (int i = 1; i < gateway_loops; ++i) CHECK(status_of(send_get("/live")) == 200);
  const auto releaser = std::async(std::launch::async, [&] {
    std::this_thread::sleep_for(100ms);
    blocker.release = true;
  });
  CHECK(status_of(delayed) == 200);
  CHECK(blocker.release);
}

TEST_CASE_FIXTURE(multi_loop_gateway, "the health checks fail while any event loop is stuck") {
  config.server.stuck_timeout = 1s;
  start();
  block_last_loop();
  for (const auto* const path : {"/ready", "/ready/lab.Bench", "/live/lab.Bench", "/metrics"})
    CHECK(lab::eventually([&] {
      const auto response = probe(path);
      return response.status == 503 && response.body.find("event loop is stuck") != std::string::npos;
    }));
  blocker.release = true;
  CHECK(lab::eventually([&] { return probe("/ready").status == 200; }));
}

TEST_CASE_FIXTURE(multi_loop_gateway, "all event loops share the limit on calls") {
  config.gateway.max_calls = gateway_loops;
  start();
  hold_a_call_on_each_loop();
  for (int i = 0; i < gateway_loops; ++i) CHECK(status_of(send_get("/lab.Bench/echo")) == 429);
}

TEST_CASE_FIXTURE(multi_loop_gateway, "all event loops share the limit on connections") {
  config.gateway.max_connections = gateway_loops;
  start();
  hold_a_call_on_each_loop();
  CHECK(status_of(send_get("/live")) == 0);
  // A client with another address evicts a connection, which cancels its call.
  CHECK(status_of(send_get("/live", "127.0.0.2")) == 200);
  CHECK(lab::eventually([&] { return handlers->cancelled == 1; }));
}

TEST_CASE_FIXTURE(multi_loop_gateway, "a graceful shutdown completes the calls of every event loop") {
  start();
  hold_a_call_on_each_loop();
  const auto stopper = std::async(std::launch::async, [&] { server->stop(); });
  CHECK(lab::eventually([&] { return raw_http::refuses_connections(address); }));
  handlers->release = true;
  for (auto& client : clients) {
    CHECK(status_of(client) == 200);
    CHECK(client.read_all().find("connection: close") != std::string::npos);
  }
}

TEST_CASE_FIXTURE(multi_loop_gateway,
                  "a graceful shutdown serves a connection that has not reached its loop") {
  start();
  block_last_loop();
  auto& delayed = send_get("/lab.Bench/echo");
  REQUIRE(status_of(send_get("/live")) == 200);  // so the earlier connection has been accepted too
  const auto stopper = std::async(std::launch::async, [&] { server->stop(); });
  CHECK(lab::eventually([&] { return probe("/ready").status == 503; }));
  blocker.release = true;
  CHECK(status_of(delayed) == 200);
}
