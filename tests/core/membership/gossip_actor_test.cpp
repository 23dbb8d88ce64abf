// Tests how the gossip actor resolves the host names of seed nodes, and how it behaves while a DNS lookup is
// in flight.
#include "membership/gossip_actor.hpp"

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <spdlog/logger.h>

#include "core/runtime/eventually.hpp"
#include "net/socket.hpp"
#include "runtime/clock.hpp"

namespace {

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::runtime;
using namespace troupe::membership;
using test::eventually;

/// A fake DNS resolver that returns the configured addresses for any name and counts lookups.
struct fake_resolver {
  std::mutex mutex;
  std::vector<endpoint> addresses;
  std::atomic<int> lookups{0};
  std::atomic<bool> hangs{false};

  void set(std::vector<endpoint> new_addresses) {
    const std::lock_guard lock(mutex);
    addresses = std::move(new_addresses);
  }
  result<std::vector<endpoint>> operator()(const std::string& name) {
    ++lookups;
    while (hangs) std::this_thread::sleep_for(1ms);
    const std::lock_guard lock(mutex);
    if (addresses.empty()) return error{code::not_found, "unknown host " + name};
    return addresses;
  }
};

/// Runs a gossip actor that looks up the address of its seed node with `resolver`. No seed node ever responds
/// in these tests, so the actor never joins a cluster.
class joining_node {
 public:
  explicit joining_node(const std::shared_ptr<fake_resolver>& resolver) : context_(make_context(engine_)) {
    gossip_options options;
    options.protocol = membership::options::local();
    options.protocol.join_retry_interval = 20ms;
    options.discovery.resolve_interval = 20ms;
    options.seeds = {"seeds.example:7000"};
    options.resolve = [resolver](const std::string& name) { return (*resolver)(name); };
    auto sockets = net::listen_on(*parse_endpoint("127.0.0.1:0"));
    context_.address = sockets->bound;
    actor_ = engine_.spawn<gossip_actor>(engine_.loop(), context_, options, std::move(sockets->udp),
                                         gossip_actor::collaborators{.on_members_changed = [](auto) {},
                                                                     .on_new_epoch = [](auto) {},
                                                                     .on_fatal_error = [](const auto&) {}});
  }
  ~joining_node() { stop(); }

  bool has_joined() {
    std::promise<bool> joined_promise;
    actor_->inspect([&](const gossip_actor::report& report) { joined_promise.set_value(report.joined); });
    return joined_promise.get_future().get();
  }
  void stop() {
    if (!actor_) return;
    actor_->stop();
    actor_ = nullptr;
  }

 private:
  static node_context make_context(actor_runtime& engine) {
    return {.engine = engine,
            .log = std::make_shared<spdlog::logger>("seeker"),
            .cluster = "lab",
            .name = "seeker",
            .zone = "",
            .self = identity{node_id_of("lab", "seeker"), epoch{1}},
            .address = {},
            .connection_limits = {},
            .keepalive = {}};
  }

  actor_runtime engine_;
  node_context context_;
  std::shared_ptr<gossip_actor> actor_;
};

}  // namespace

TEST_CASE("a seed name is resolved repeatedly both before and after it has an address") {
  auto resolver = std::make_shared<fake_resolver>();
  joining_node node(resolver);
  REQUIRE(eventually([&] { return resolver->lookups >= 3; }));
  CHECK_FALSE(node.has_joined());  // the seed node's name has no address yet

  auto seed_sockets = net::listen_on(*parse_endpoint("127.0.0.1:0"));
  resolver->set({seed_sockets->bound});
  const auto previous_lookups = resolver->lookups.load();
  REQUIRE(eventually([&] { return resolver->lookups >= previous_lookups + 3; }));
  CHECK_FALSE(node.has_joined());  // the name resolves, but the seed node does not respond
}

TEST_CASE("a hanging DNS lookup blocks neither the actor nor its shutdown and is not duplicated") {
  auto resolver = std::make_shared<fake_resolver>();
  resolver->hangs = true;
  auto node = std::make_unique<joining_node>(resolver);
  REQUIRE(eventually([&] { return resolver->lookups == 1; }));
  for (int i = 0; i < 10; ++i) CHECK_FALSE(node->has_joined());
  CHECK(resolver->lookups == 1);
  node.reset();
  resolver->hangs = false;  // the lookup now finishes after the actor is gone
}
