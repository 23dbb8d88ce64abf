// The service of probe.capnp, and a fixture with one server and one client node that have four event loops
// each.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/troupe.hpp>

#include "node/config/options.hpp"
#include "node/node_access.hpp"
#include "probe.troupe.hpp"
#include "runtime/blocking.hpp"

namespace loops {

using namespace troupe;

inline constexpr std::size_t loop_count = 4;

inline bool eventually(const std::function<bool()>& condition) { return runtime::poll_until(condition, 30s); }

/// State that a test shares with all instances of its service.
struct probe_state {
  std::atomic<int> constructions{0};
  std::atomic<int> failing_construction{0};  // The construction with this number, from 1, throws.
  std::atomic<int> held{0};
  std::atomic<bool> release{false};
};

class probe final : public ProbeService {
 public:
  probe(probe_state* state, node* host) : state_(*state), host_(*host) {
    if (++state_.constructions == state_.failing_construction) throw std::runtime_error("no disk");
  }

  task<std::int32_t> locate(context&) override {
    const auto* const loop = net::event_loop::current();
    co_return loop != nullptr ? static_cast<int>(loop->index()) : -1;
  }
  task<> hold(context& ctx, byte_vector) override {
    ++state_.held;
    KJ_DEFER(--state_.held);
    while (!state_.release && !ctx.cancelled()) co_await ctx.sleep(5ms);
  }
  task<> crash(context&) override {
    throw restart_service("requested by the test");
    co_return;
  }
  task<std::int32_t> relay(context& ctx, std::string service_name) override {
    const auto target = host_.client<Probe>(service_name);
    co_return (co_await target.locate(ctx).result()).value();
  }
  task<> count(context&, std::uint32_t item_count, sink<byte_vector> items) override {
    const byte_vector item(16 << 10);
    for (; item_count > 0; --item_count) co_await items.send(item);
  }

 private:
  probe_state& state_;
  node& host_;
};

inline node_options make_options() {
  node_options options{.event_loops = loop_count, .log = {.level = "off"}};
  // A busy test machine must not cause hedged attempts, which would change the counts.
  auto& routing = tune(options).routing;
  routing.default_stall_hedge_delay = routing.min_stall_hedge_delay = 30s;
  return options;
}

struct two_nodes {
  /// Connects each router of the client to a different loop of the server.
  explicit two_nodes(const service_config& config, const node_options& host_options = make_options(),
                     const node_options& caller_options = make_options())
      : server(host_options), caller(start_server(config, caller_options)) {
    for (std::size_t loop = 0; loop < loop_count; ++loop) REQUIRE(send_from(loop, stub.locate()).get());
  }
  ~two_nodes() { state.release = true; }

  node start_server(const service_config& config, const node_options& caller_options) {
    server.host<probe>(config, &state, &server);
    server.mark_ready();
    return connect(to_string(server.address()), caller_options);
  }
  static client<admin::Admin> local_admin(const node& only_member) {
    return only_member.client<admin::Admin>();
  }
  /// Sends `request` through the client's router on event loop `loop`.
  template <class Results, class Response>
  std::future<Response> send_from(std::size_t loop, call<Results, Response> request) {
    const auto done = std::make_shared<std::promise<Response>>();
    auto reply = done->get_future();
    node_access(caller).engine().loop(loop).post([done, request]() mutable {
      std::move(request).then([done](Response received) { done->set_value(std::move(received)); });
    });
    return reply;
  }
  auto hold(std::size_t loop, unsigned bytes = 0) { return send_from(loop, stub.hold(byte_vector(bytes))); }

  probe_state state;
  node server;
  node caller;
  client<Probe> stub = caller.client<Probe>();
};

}  // namespace loops
