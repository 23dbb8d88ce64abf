// Tests what clients see of a gateway whose event loop cannot keep up.
#include <algorithm>
#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "components/gateway/grpc/http2_client.hpp"
#include "core/api/lab.hpp"
#include "net/event_loop.hpp"

namespace troupe::gateway::overload_test {

/// While `is_slow` is set, the event loop is always busy, and polls its sockets only every 225 ms. A
/// client that replies to it at once then waits well beyond the 100 ms that a strict queue allows.
class loop_hog final : public lab::AideService {
 public:
  explicit loop_hog(const std::atomic<bool>* is_slow) : is_slow_(*is_slow) {}

  task<> on_start(context& ctx) override {
    ctx.spawn([this](context& own) -> task<> {
      while (!is_slow_) co_await own.sleep(1ms);
      occupy(is_slow_);
    });
    co_return;
  }

 private:
  static void occupy(const std::atomic<bool>& is_slow) {
    std::this_thread::sleep_for(75ms);
    if (is_slow) net::event_loop::current()->post([&is_slow] { occupy(is_slow); });
  }

  const std::atomic<bool>& is_slow_;
};

TEST_CASE("a gateway that makes calls time out sheds and counts them, and then recovers" *
          doctest::test_suite("slow")) {
  std::atomic<bool> is_slow = false;
  auto config = lab::options_of("gateway");
  config.event_loops = 1;
  config.gateway.listen = config.gateway.metrics_listen = "127.0.0.1:0";
  node server(config);
  KJ_DEFER(is_slow = false);
  lab::host_bench(server, std::make_shared<lab::bench_state>());
  server.host<loop_hog>({.runs_on = placement::per_loop}, &is_slow);
  server.mark_ready();
  const auto address = *server.gateway_address();
  const raw_http::http2_client::header_map headers{{"content-type", "application/json"},
                                                   {"connect-timeout-ms", "2000"}};
  const auto count_refused_streams = [&](raw_http::http2_client& multiplexed) {
    std::vector<raw_http::http2_client::stream*> calls;
    for (int i = 0; i < 50; ++i) calls.push_back(&multiplexed.start("/lab.Bench/echo", headers));
    for (auto* const call : calls) multiplexed.send(*call, "{}", true);
    return std::ranges::count_if(
        calls, [&](auto* call) { return !multiplexed.wait(*call).headers.contains(":status"); });
  };
  const auto is_hasty_call_shed = [&] {
    raw_http::connection client(address);
    std::string head;
    // A connection's first call is never shed, and another one must time out before any is.
    for (int i = 0; i < 5 && !head.starts_with("HTTP/1.1 429"); ++i) {
      client.send("HEAD /lab.Bench/hold HTTP/1.1\r\nHost: localhost\r\nConnect-Timeout-Ms: 100\r\n\r\n");
      head = client.take_some();
    }
    return head.starts_with("HTTP/1.1 429") && head.find("connection: close") != std::string::npos;
  };
  // Returns the number of HTTP versions in which calls are shed. Shedding closes connections, so each attempt
  // opens new ones.
  const auto count_shedding_versions = [&] {
    raw_http::http2_client multiplexed(address);
    multiplexed.call("/lab.Bench/echo", "{}", headers);
    const bool is_shed = is_hasty_call_shed();
    return int{is_shed} + int{count_refused_streams(multiplexed) > 0};
  };
  const auto are_both_counted = [&] {
    const auto metrics = raw_http::get(*server.metrics_address(), "/metrics").body;
    return metrics.find(R"(code="RESOURCE_EXHAUSTED",reason="overloaded")") != std::string::npos &&
           metrics.find(R"(status="0",code="UNAVAILABLE",reason="overloaded")") != std::string::npos;
  };
  REQUIRE(count_shedding_versions() == 0);

  is_slow = true;
  CHECK(lab::eventually([&] { return count_shedding_versions() == 2 && are_both_counted(); }, 60s));
  is_slow = false;
  CHECK(lab::eventually([&] { return count_shedding_versions() == 0; }));
}

}  // namespace troupe::gateway::overload_test
