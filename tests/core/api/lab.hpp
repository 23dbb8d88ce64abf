// Test services whose behavior a test controls (see lab.capnp), and helpers that run them on several nodes in
// one process.
#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <kj/debug.h>
#include <sys/socket.h>
#include <unistd.h>

#include <troupe/combinators.hpp>
#include <troupe/node.hpp>

#include "lab.troupe.hpp"
#include "net/socket.hpp"
#include "node/config/options.hpp"

namespace lab {

using namespace std::chrono_literals;

/// Polls `condition` until it is true. Returns false if `timeout` passes first. The default is long because
/// the test machine may be busy.
template <class Condition>
bool eventually(Condition condition, std::chrono::milliseconds timeout = 30s) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(2ms);
  }
  return true;
}

/// State shared between a test and the `bench` handlers.
struct bench_state {
  /// Set by the test to let blocked handlers finish.
  std::atomic<bool> release{false};
  std::atomic<int> executed{0};
  std::atomic<int> cancelled{0};
  std::atomic<int> constructed{0};
  std::atomic<int> destroyed{0};
  std::atomic<int> constructions_that_throw{0};
  std::atomic<int> continuations_run{0};
  std::atomic<int> running{0}, max_running{0};
  int counter = 0;  // not atomic, because a service's handlers must never run in parallel

  std::mutex mutex;
  std::map<std::string, int> executions;  // execution count by call ID
  /// For each recorded request, its call ID or its criticality (depending on the method), and its attempt
  /// number.
  std::vector<std::pair<std::string, unsigned>> attempts;
  std::vector<std::string> nodes;  // the node that ran each blocking call
  std::string slow_node;           // the node on which calls to the `swift` method hang

  std::string last_node() {
    const std::lock_guard lock(mutex);
    return nodes.empty() ? "" : nodes.back();
  }
};

class bench final : public BenchService {
 public:
  bench(std::string node, std::shared_ptr<bench_state> state, troupe::client<Aide> aide)
      : node_(std::move(node)), state_(std::move(state)), aide_(std::move(aide)) {
    if (state_->constructions_that_throw > 0) {
      --state_->constructions_that_throw;
      throw std::runtime_error("the shelf is empty");
    }
    ++state_->constructed;
  }
  ~bench() override { ++state_->destroyed; }

  troupe::task<EchoResults> echo(troupe::context&, std::string text) override {
    ++state_->executed;
    co_return {.text = std::move(text), .node = node_};
  }

  troupe::task<std::uint32_t> put(troupe::context&, Item item) override {
    co_return pieces_[item.name] += item.pieces;
  }

  troupe::task<Facts> about(troupe::context& ctx, std::string key) override {
    ++state_->executed;
    co_return facts_of(ctx, key);
  }

  troupe::task<std::string> fail(troupe::context& ctx, std::string scenario) override {
    ++state_->executed;
    if (scenario == "exception") throw std::runtime_error("out of paper");
    if (scenario == "something") throw 5;
    if (scenario == "restart") throw troupe::restart_service("the till is wrong");
    if (scenario == "application") throw troupe::application_error(troupe::code::not_found, "no such cart");
    if (scenario == "kj") KJ_FAIL_REQUIRE("a message of the handler's own");
    if (scenario == "continuation")
      aide_.about(0).then([state = state_](auto) {
        ++state->continuations_run;
        throw std::runtime_error("out of ink");
      });
    if (scenario == "suspended") {
      co_await ctx.sleep(5ms);
      throw troupe::application_error(troupe::code::aborted, "after a while");
    }
    ctx.fail(troupe::code::out_of_range, "beyond the shelf");
    co_return "never to be seen";
  }

  troupe::task<Facts> hold(troupe::context& ctx) override {
    co_await hold_until_released(ctx);
    co_return facts_of(ctx);
  }

  troupe::task<Facts> charge(troupe::context& ctx, std::uint32_t) override { return hold(ctx); }

  /// If a request's `millis` has this value, the `block` handler waits until `bench_state::release` is set.
  static constexpr std::uint32_t until_released = ~std::uint32_t{0};
  troupe::task<> block(troupe::context&, std::uint32_t millis) override {
    ++state_->running;
    if (millis == until_released)
      eventually([this] { return state_->release.load(); });
    else
      std::this_thread::sleep_for(std::chrono::milliseconds(millis));
    --state_->running;
    co_return;
  }

  troupe::task<RelayResults> relay(troupe::context& ctx, std::string scenario) override {
    RelayResults results;
    if (scenario == "wait") {
      const auto reply = aide_.about(0).result().wait();
      results.text = reply ? "it blocked" : reply.error().explain();
    } else if (scenario == "then") {
      aide_.about(0).then([state = state_](auto reply) {
        // This continuation runs on the same actor as the handler.
        if (reply) ++state->continuations_run;
      });
    } else if (scenario == "die") {
      aide_.about(0).then([](auto) { throw troupe::restart_service("a page is missing"); });
      co_await ctx.sleep(1h);
    } else if (scenario == "value") {
      const auto reply = co_await aide_.about(ctx, 60'000).timeout(30ms).result();
      (void)reply.value();
    } else {
      const auto reply = co_await aide_.about(ctx, scenario == "slow" ? 60'000 : 0).result();
      if (!reply) {
        ctx.fail(reply.error());
        co_return {};
      }
      results.facts = *reply;
      results.text = ctx.trace().traceparent();
    }
    co_return results;
  }

  troupe::task<> tally(troupe::context& ctx, bool suspend) override {
    const int running_count = ++state_->running;
    if (running_count > state_->max_running) state_->max_running = running_count;
    const int old_value = state_->counter;
    std::this_thread::yield();
    state_->counter = old_value + 1;
    if (suspend) co_await ctx.sleep(20ms);
    --state_->running;
  }

  troupe::task<std::uint32_t> walk(troupe::context&, Tree root) override {
    std::uint32_t depth = 0;
    for (const auto* tree = &root; tree->child; tree = &*tree->child) ++depth;
    co_return depth;
  }

  troupe::task<Facts> minor(troupe::context& ctx, std::string scenario) override {
    return run_criticality_scenario(ctx, std::move(scenario));
  }
  troupe::task<Facts> major(troupe::context& ctx, std::string scenario) override {
    return run_criticality_scenario(ctx, std::move(scenario));
  }

  troupe::task<> swift(troupe::context& ctx) override {
    bool hangs = false;
    {
      const std::lock_guard lock(state_->mutex);
      hangs = state_->slow_node == node_;
    }
    while (hangs && !state_->release && !ctx.cancelled())
      co_await troupe::uninterruptible(troupe::sleep(1ms));
    if (ctx.cancelled()) ++state_->cancelled;
  }

  /// A zero-copy handler, because tests use it for huge payloads.
  troupe::task<> bulk(troupe::context&, BulkParams::Reader params, BulkResults::Builder results) override {
    ++state_->executed;
    results.initData(params.getBytes());
    co_return;
  }

  troupe::task<troupe::byte_vector> mirror(troupe::context&, troupe::byte_vector data) override {
    co_return data;
  }

 private:
  troupe::task<Facts> run_criticality_scenario(troupe::context& ctx, std::string scenario) {
    if (scenario == "ask") co_return (co_await aide_.about(ctx, 0).result()).value();
    if (scenario == "insist") co_return (co_await aide_.urgent(ctx).result()).value();
    if (scenario == "hold") {
      co_await hold_until_released(ctx);
    } else {
      const std::lock_guard lock(state_->mutex);
      state_->attempts.emplace_back(to_string(ctx.criticality()), ctx.attempt());
    }
    co_return {};
  }

  troupe::task<> hold_until_released(troupe::context& ctx) {
    {
      const std::lock_guard lock(state_->mutex);
      ++state_->executions[ctx.call_id()];
      state_->attempts.emplace_back(ctx.call_id(), ctx.attempt());
      state_->nodes.push_back(node_);
    }
    ++state_->executed;
    while (!state_->release && !ctx.cancelled()) co_await troupe::uninterruptible(troupe::sleep(2ms));
    if (ctx.cancelled()) ++state_->cancelled;
  }

  Facts facts_of(const troupe::context& ctx, const std::string& key = "") const {
    return {.node = node_,
            .call_id = ctx.call_id(),
            .attempt = ctx.attempt(),
            .caller = ctx.caller(),
            .trace = ctx.trace().traceparent(),
            .metadata = std::string(ctx.metadata(key)),
            .remaining_micros = ctx.remaining() / 1us};
  }

  std::string node_;
  std::shared_ptr<bench_state> state_;
  troupe::client<Aide> aide_;
  std::map<std::string, std::uint32_t> pieces_;
};

class aide final : public AideService {
 public:
  explicit aide(std::string node) : node_(std::move(node)) {}
  troupe::task<Facts> about(troupe::context& ctx, std::uint32_t millis) override {
    for (; millis > 0 && !ctx.cancelled(); --millis) co_await troupe::uninterruptible(troupe::sleep(1ms));
    co_return {.node = node_,
               .caller = ctx.caller(),
               .trace = ctx.trace().traceparent(),
               .remaining_micros = ctx.remaining() / 1us,
               .criticality = std::string(to_string(ctx.criticality())),
               .first_caller = ctx.origin_identity()};
  }

  troupe::task<Facts> urgent(troupe::context& ctx) override {
    co_return {.criticality = std::string(to_string(ctx.criticality()))};
  }

 private:
  std::string node_;
};

/// Returns options for a test node. Logging is off, and timeouts are long so that a busy machine does not
/// trigger them. If the test enables the node's gateway, that gateway hides nothing.
inline troupe::node_options options_of(std::string name, std::vector<std::string> join = {}) {
  troupe::node_options options;
  options.name = std::move(name);
  options.cluster = "lab";
  options.join = std::move(join);
  options.log.level = "off";
  tune(options).routing.default_stall_hedge_delay = 30s;
  options.drain_timeout = 20s;
  options.gateway.expose = options.gateway.admin_principals = {"*"};
  options.gateway.error_detail = troupe::error_detail_level::full;
  return options;
}

inline void host_bench(troupe::node& server, const std::shared_ptr<bench_state>& state,
                       const troupe::service_config& config = {}) {
  server.host<bench>(config, server.name(), state, server.client<Aide>());
}

inline std::string address_of(const troupe::node& target) { return troupe::to_string(target.address()); }

/// Calls `lab.Bench` in a loop on a background thread while a test changes the cluster. Makes at least 100
/// calls, even if the test calls `stop` sooner.
class background_caller {
 public:
  struct call_counts {
    int succeeded = 0, failed = 0;
  };

  explicit background_caller(const troupe::node& caller)
      : thread_([this, bench = caller.client<Bench>()] {
          for (int call_count = 0; !stopped_ || call_count < 100; ++call_count)
            ++(bench.echo("x").timeout(20s).result().wait() ? counts_.succeeded : counts_.failed);
        }) {}
  ~background_caller() { stop(); }

  call_counts stop() {
    stopped_ = true;
    if (thread_.joinable()) thread_.join();
    return counts_;
  }

 private:
  std::atomic<bool> stopped_{false};
  call_counts counts_;
  std::thread thread_;
};

/// Returns the number of live members that host `service`, according to `observer`.
inline std::size_t known_replica_count(const troupe::node& observer, std::string_view service) {
  std::size_t count = 0;
  for (const auto& member : observer.members()) {
    if (member.state != troupe::member_state::alive) continue;
    for (const auto& offered : member.services) count += offered.name == service ? 1 : 0;
  }
  return count;
}

/// Simulates a network failure by shutting down every socket of this process that is connected to `remote`.
/// Returns the number of sockets.
inline int cut_connections_to(const troupe::endpoint& remote) {
  int cut_count = 0;
  for (int fd = 3; fd < 4096; ++fd) {
    troupe::net::socket_address peer;
    peer.size = sizeof peer.storage;
    if (::getpeername(fd, peer.get(), &peer.size) != 0) continue;
    if (troupe::net::to_endpoint(peer.storage) == remote && ::shutdown(fd, SHUT_RDWR) == 0) ++cut_count;
  }
  return cut_count;
}

}  // namespace lab
