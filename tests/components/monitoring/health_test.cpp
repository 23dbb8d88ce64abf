// Tests that readiness probes and the member list report a service as stuck if its handlers block for longer
// than `stuck_timeout`, and not if it is merely idle or busy. The probes also follow a service's readiness.
#include <atomic>
#include <filesystem>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "components/gateway/grpc/http2_client.hpp"
#include "core/api/lab.hpp"
#include "membership/swim/member.hpp"
#include "metadata.troupe.hpp"
#include "monitoring/health_endpoints.hpp"
#include "support/raw_http.hpp"
#include "support/scratch_directory.hpp"

using namespace troupe;
using lab::eventually;

namespace {

struct probed_node {
  explicit probed_node(const service_config& config, duration stuck_timeout = 1s)
      : server(options(stuck_timeout)) {
    lab::host_bench(server, handler_state, config);
    server.mark_ready();
  }
  ~probed_node() { handler_state->release = true; }

  static node_options options(duration stuck_timeout) {
    auto config = lab::options_of("probed");
    config.gateway.metrics_listen = "127.0.0.1:0";
    config.server.stuck_timeout = stuck_timeout;
    return config;
  }
  raw_http::response get(const std::string& path) const {
    return raw_http::get(*server.metrics_address(), path);
  }
  bool is_ready() const { return get("/ready").status == 200 && get("/ready/lab.Bench").status == 200; }
  bool is_reported_stuck() const {
    for (const auto* path : {"/ready", "/ready/lab.Bench"})
      if (const auto response = get(path);
          response.status != 503 || response.body.find("stuck") == std::string::npos)
        return false;
    return true;
  }
  void block_one_handler() const {
    bench.block(lab::bench::until_released).then([](auto) {});
  }

  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  node server;
  client<lab::Bench> bench = server.client<lab::Bench>();
};

/// Asks the node `observer` for the cluster's member list, and returns the concatenated names of all services
/// that the list marks as stuck.
std::string stuck_services_seen_by(const node& observer) {
  const auto reply = observer.client<admin::Admin>().members().to_node(observer.self().node).result().wait();
  std::string names;
  for (const auto member : reply.value().getMembers())
    for (const auto service : member.getStuckServices()) names += service.cStr();
  return names;
}

/// A service that is starting in phase 0, not ready in phase 1, and ready in phase 2.
class phased_aide final : public lab::AideService {
 public:
  explicit phased_aide(const std::atomic<int>* phase) : phase_(*phase) {}

  task<> on_start(context& ctx) override {
    while (phase_ == 0) co_await ctx.sleep(1ms);
    ctx.set_ready(false, "no database");
    ctx.spawn([this](context& own) -> task<> {
      while (phase_ == 1) co_await own.sleep(1ms);
      own.set_ready(true);
    });
  }

 private:
  const std::atomic<int>& phase_;
};

}  // namespace

TEST_CASE("the readiness probes fail with the reason while a service is starting or not ready") {
  std::atomic<int> phase{0};
  probed_node probed({});
  probed.server.host<phased_aide>({}, &phase);
  const auto fails_with = [&](const char* path, const char* reason) {
    return eventually([&] {
      const auto response = probed.get(path);
      return response.status == 503 && response.body.find(reason) != std::string::npos;
    });
  };
  CHECK(fails_with("/ready", "is starting"));
  CHECK(fails_with("/ready/lab.Aide", "is starting"));
  CHECK(probed.get("/ready/lab.Bench").status == 200);
  phase = 1;
  CHECK(fails_with("/ready", "is not ready: no database"));
  CHECK(fails_with("/ready/lab.Aide", "is not ready"));
  phase = 2;
  CHECK(eventually([&] { return probed.is_ready(); }));
}

TEST_CASE("the readiness probe does not show the exception of a start hook") {
  struct unstartable final : lab::AideService {
    task<> on_start(context&) override {
      throw std::runtime_error("the password is hunter2");
      co_return;
    }
  };
  probed_node probed({});
  probed.server.host<unstartable>();
  std::string reason;
  CHECK(eventually([&] { return (reason = probed.get("/ready").body).find("failed") != std::string::npos; }));
  CHECK(reason.find("hunter2") == std::string::npos);
}

TEST_CASE("the liveness probes fail while a service has been stuck for 12 times the stuck timeout" *
          doctest::test_suite("slow")) {
  probed_node probed({.runs_on = placement::thread});
  const auto is_live = [&] {
    return probed.get("/live").status == 200 && probed.get("/metrics").status == 200;
  };
  probed.block_one_handler();
  REQUIRE(eventually([&] { return probed.is_reported_stuck(); }));
  CHECK(is_live());
  std::this_thread::sleep_for(11s);
  CHECK(
      eventually([&] { return probed.get("/live").status == 503 && probed.get("/metrics").status == 503; }));
  probed.handler_state->release = true;
  CHECK(eventually(is_live));
}

TEST_CASE("the gRPC probe for Kubernetes fails with the reason until the node is ready") {
  std::atomic<int> phase{1};
  probed_node probed({});
  probed.server.host<phased_aide>({}, &phase);
  raw_http::http2_client kubelet(*probed.server.metrics_address());
  const auto probe = [&] {
    return kubelet.call("/grpc.health.v1.Health/Check", raw_http::frame(raw_http::field(1, "/ready")));
  };
  CHECK(eventually([&] { return probe().headers["grpc-message"].ends_with("is not ready: no database"); }));
  CHECK(probe().headers["grpc-status"] == "14");
  phase = 2;
  CHECK(eventually([&] { return probe().body == raw_http::frame("\x08\x01"); }));
  CHECK(probe().headers["grpc-status"] == "0");
}

struct loans final : guides::metadata::LoansService {
  task<> borrow(context&) override { co_return; }
};

TEST_CASE("a node needs its actor store to become ready, but not to stay ready" *
          doctest::test_suite("slow")) {
  const scratch_directory directory;
  const std::string file = directory.path() / "a.db", moved_file = file + ".moved";
  const auto store = open_store(file);
  std::filesystem::rename(file, moved_file);
  probed_node probed({}, 1min);
  host_virtual<loans>(probed.server, {}, store);
  const auto actor_probe = "/ready/" + std::string(loans::descriptor().service);
  CHECK(eventually(
      [&] { return probed.get("/ready").body.find("store is unavailable") != std::string::npos; }));
  CHECK(probed.get("/ready/lab.Bench").status == 200);
  CHECK(probed.bench.echo("x").result().wait());

  std::filesystem::rename(moved_file, file);
  CHECK(eventually([&] { return probed.is_ready() && probed.get(actor_probe).status == 200; }));
  std::filesystem::rename(file, moved_file);
  CHECK(eventually([&] { return probed.get(actor_probe).body.find("is not ready") != std::string::npos; }));
  CHECK(probed.get(actor_probe).status == 503);
  CHECK(probed.is_ready());
}

TEST_CASE("a node that has refused its actor store is no longer ready" * doctest::test_suite("slow")) {
  const auto store = open_store("memory");
  probed_node probed({}, 1min);
  host_virtual<loans>(probed.server, {}, store);
  REQUIRE(eventually([&] { return probed.is_ready(); }));
  const auto is_refused = [&] {
    store->scan({.limit = 1000}, [&](const auto& rows) {  // as if the database had been replaced
      for (const auto& row : rows.value())
        store->save({{row.service, row.key}, row.version}, [](const auto&) {});
    });
    return probed.get("/ready").body.find("expects the store") != std::string::npos;
  };
  CHECK(eventually(is_refused));
  CHECK(probed.get("/ready").status == 503);
}

TEST_CASE("a stuck service is not ready under any placement and recovers when its handler returns") {
  std::list<probed_node> nodes;
  for (const auto runs_on : {placement::pool, placement::thread, placement::event_loop})
    nodes.emplace_back(service_config{.runs_on = runs_on});
  const node peer(lab::options_of("peer", {lab::address_of(nodes.front().server)}));
  for (const auto& probed : nodes) probed.block_one_handler();
  for (const auto& probed : nodes) {
    CHECK(eventually([&] { return probed.is_reported_stuck(); }));
    CHECK(probed.get("/live").status == 200);
  }
  CHECK(eventually([&] { return stuck_services_seen_by(peer) == "lab.Bench"; }));
  // Hosting another service makes the node publish its service list again, which must not clear the stuck
  // state.
  nodes.front().server.host<lab::aide>({}, std::string("probed"));
  CHECK(nodes.front().is_reported_stuck());
  for (const auto& probed : nodes) probed.handler_state->release = true;
  for (const auto& probed : nodes) CHECK(eventually([&] { return probed.is_ready(); }));
  CHECK(eventually([&] { return stuck_services_seen_by(peer).empty(); }));
}

TEST_CASE(
    "a service is not reported as stuck if it is merely idle, busy or suspended, or has a working instance "
    "left") {
  constexpr auto stuck_timeout = 2s;
  const probed_node idle({}, stuck_timeout), busy({}, stuck_timeout), awaiting({}, stuck_timeout);
  const probed_node partly_stuck({.runs_on = placement::thread, .instances = 2}, stuck_timeout);
  awaiting.bench.hold().then([](auto) {});
  partly_stuck.block_one_handler();
  const auto end = std::chrono::steady_clock::now() + stuck_timeout + 1500ms;
  while (std::chrono::steady_clock::now() < end) {
    busy.bench.block(100).then([](auto) {});
    for (const auto* probed : {&idle, &busy, &awaiting, &partly_stuck}) REQUIRE(probed->is_ready());
    std::this_thread::sleep_for(90ms);
  }
  CHECK(partly_stuck.bench.echo("").result().wait());
}

TEST_CASE("a service is not ready while its only replica drains") {
  std::vector<membership::member> members(1);
  members[0].state = membership::state::alive;
  members[0].mode = membership::mode::draining;
  members[0].registration.services.emplace_back().name = "lab.Bench";
  const auto draining = monitoring::service_readiness(members, "lab.Bench");
  REQUIRE_FALSE(draining);
  CHECK(draining.error().message.find("is draining") != std::string::npos);
  members.push_back(members[0]);
  members[1].mode = membership::mode::ready;
  CHECK(monitoring::service_readiness(members, "lab.Bench"));
}
