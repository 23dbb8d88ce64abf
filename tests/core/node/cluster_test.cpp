// Tests with several nodes in one process: failover, draining, shutdown and the admin service.
#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "balancing/replica_table.hpp"
#include "core/api/lab.hpp"
#include "core/node/key_commands.hpp"
#include "node/node_access.hpp"

using namespace troupe;
using lab::eventually;

namespace {

/// Two replicas of the same service and one caller.
struct three_nodes {
  /// `drain_timeout` applies to the replicas.
  explicit three_nodes(duration drain_timeout = 20s, const std::string& cluster_key = "") {
    for (const auto* name : {"one", "two"}) {
      auto options = lab::options_of(name);
      options.drain_timeout = drain_timeout;
      options.cluster_key = cluster_key;
      if (!servers.empty()) options.join = {lab::address_of(*servers[0])};
      servers.push_back(std::make_unique<node>(options));
      lab::host_bench(*servers.back(), bench_state);
    }
    auto options = lab::options_of("caller", {lab::address_of(*servers[0])});
    options.cluster_key = cluster_key;
    caller = std::make_unique<node>(options);
    REQUIRE(eventually([&] { return lab::known_replica_count(*caller, "lab.Bench") == 2; }));
    bench = std::make_unique<client<lab::Bench>>(caller->client<lab::Bench>());
    // Establish all connections before the test starts.
    for (const auto& server : servers)
      REQUIRE(eventually(
          [&] { return static_cast<bool>(bench->echo("x").to_node(server->self().node).result().wait()); }));
    bench_state->executed = 0;
  }
  node& server_named(const std::string& name) { return *servers[name == "one" ? 0 : 1]; }

  std::shared_ptr<lab::bench_state> bench_state = std::make_shared<lab::bench_state>();
  std::vector<std::unique_ptr<node>> servers;
  std::unique_ptr<node> caller;
  std::unique_ptr<client<lab::Bench>> bench;
};

struct call_outcome {
  code status = code::ok;
  std::string node, call_id, explanation;
  unsigned attempt = 0;
};

template <class Reply>
call_outcome outcome_of(const Reply& reply) {
  if (!reply) return {.status = reply.error().code, .explanation = reply.error().explain()};
  return {code::ok, reply->node, reply->call_id, "", reply->attempt};
}

template <class Call>
std::future<call_outcome> start_call(Call call) {
  auto promise = std::make_shared<std::promise<call_outcome>>();
  auto future = promise->get_future();
  std::move(call).then([promise](auto reply) { promise->set_value(outcome_of(reply)); });
  return future;
}

}  // namespace

TEST_CASE("twelve nodes in one process discover each other and notice when some leave") {
  std::vector<std::unique_ptr<node>> nodes;
  for (int i = 0; i < 12; ++i) {
    auto options = lab::options_of("n" + std::to_string(i));
    options.pool_threads = 1;
    if (i > 0) options.join = {lab::address_of(*nodes[0])};
    nodes.push_back(std::make_unique<node>(options));
  }
  const auto all_see = [&](std::size_t count) {
    for (const auto& member : nodes)
      if (lab::known_replica_count(*member, "troupe.Admin") != count) return false;
    return true;
  };
  CHECK(eventually([&] { return all_see(12); }));
  nodes.resize(9);
  CHECK(eventually([&] { return all_see(9); }));
}

TEST_CASE("an observer can call services but is not a member and cannot host any") {
  three_nodes cluster;
  auto options = lab::options_of("", {lab::address_of(*cluster.caller)});
  options.role = node_role::observer;
  node observer(options);
  REQUIRE(eventually([&] { return lab::known_replica_count(observer, "lab.Bench") == 2; }));
  CHECK(observer.client<lab::Bench>().echo("x").result().wait());
  CHECK(cluster.caller->members().size() == 3);
  CHECK_THROWS_AS(lab::host_bench(observer, cluster.bench_state), start_error);
}

TEST_CASE(
    "an idempotent call is retried on another replica with the same call ID after its connection is lost") {
  three_nodes cluster;
  auto pending = start_call(cluster.bench->hold());
  REQUIRE(eventually([&] { return cluster.bench_state->executed == 1; }));
  const auto first = cluster.bench_state->last_node();
  REQUIRE(lab::cut_connections_to(cluster.server_named(first).address()) > 0);
  REQUIRE(eventually([&] { return cluster.bench_state->executed == 2; }));
  cluster.bench_state->release = true;
  const auto finished = pending.get();
  REQUIRE_MESSAGE(finished.status == code::ok, finished.explanation);
  CHECK(finished.node != first);
  CHECK(finished.attempt == 2);
  const std::lock_guard lock(cluster.bench_state->mutex);
  CHECK(cluster.bench_state->executions.size() == 1);
  CHECK(cluster.bench_state->attempts[0].first == finished.call_id);
  CHECK(cluster.bench_state->attempts[0].second == 1);
  CHECK(cluster.bench_state->attempts[1].second == 2);
}

TEST_CASE("a non-idempotent call fails with UNAVAILABLE and is executed once if its connection is lost") {
  three_nodes cluster;
  // Use round robin so that both replicas get calls. The default policy may avoid a replica whose first
  // response was slow.
  REQUIRE(cluster.caller->set_policy("lab.Bench", balancing::policy_kind::round_robin));
  std::vector<std::future<call_outcome>> pending;
  for (int i = 0; i < 30; ++i) pending.push_back(start_call(cluster.bench->charge(1)));
  REQUIRE(eventually([&] { return cluster.bench_state->executed == 30; }));
  REQUIRE(lab::cut_connections_to(cluster.server_named("one").address()) > 0);
  std::this_thread::sleep_for(50ms);
  cluster.bench_state->release = true;
  int failed = 0;
  for (auto& future : pending) {
    const auto finished = future.get();
    if (finished.status == code::ok) continue;
    ++failed;
    CHECK(finished.status == code::unavailable);
    CHECK(finished.explanation.find("lab.Bench.charge UNAVAILABLE after 1 attempt") == 0);
  }
  CHECK(failed > 0);
  CHECK(failed < 30);
  const std::lock_guard lock(cluster.bench_state->mutex);
  CHECK(cluster.bench_state->executions.size() == 30);
  for (const auto& [id, count] : cluster.bench_state->executions) CHECK(count == 1);
}

TEST_CASE("idempotent calls succeed while connections are lost repeatedly") {
  three_nodes cluster;
  cluster.bench_state->release = true;
  std::atomic<bool> should_stop{false};
  std::thread disconnector([&] {
    for (int i = 0; !should_stop; ++i) {
      (void)lab::cut_connections_to(cluster.servers[static_cast<std::size_t>(i % 2)]->address());
      std::this_thread::sleep_for(150ms);
    }
  });
  int failed = 0;
  const auto deadline = std::chrono::steady_clock::now() + 2s;
  while (std::chrono::steady_clock::now() < deadline) {
    const auto reply = cluster.bench->echo("x").result().wait();
    if (!reply) MESSAGE(reply.error().explain());
    failed += reply ? 0 : 1;
  }
  should_stop = true;
  disconnector.join();
  CHECK(failed == 0);
}

TEST_CASE("connections are replaced for a new primary key without losing a call") {
  three_nodes cluster(20s, test::key_of(1).to_text());
  std::vector<std::future<call_outcome>> held;
  for (int i = 0; i < 20; ++i) held.push_back(start_call(cluster.bench->charge(1)));
  REQUIRE(eventually([&] { return cluster.bench_state->executed == 20; }));
  const auto accepted_connections = [&](const node& server) {
    const auto reply =
        server.client<admin::Admin>().connections().to_node(server.self().node).result().wait();
    REQUIRE(reply);
    for (const auto counter : reply->getCounters())
      if (counter.getName() == "connections_accepted") return counter.getValue();
    return std::uint64_t{0};
  };
  const auto before = accepted_connections(*cluster.servers[0]);
  int failed = 0;
  // Makes calls until the caller has replaced its connection `replacements` times. While the blocked `charge`
  // calls keep the old connection open, the caller can replace its connection only once.
  const auto call_until = [&](std::uint64_t replacements) {
    return eventually([&] {
      failed += cluster.bench->echo("x").result().wait() ? 0 : 1;
      return accepted_connections(*cluster.servers[0]) >= before + replacements;
    });
  };
  test::use_new_key({cluster.servers[0].get(), cluster.servers[1].get(), cluster.caller.get()}, 2);
  CHECK(call_until(1));
  cluster.bench_state->release = true;
  for (auto& future : held) CHECK(future.get().status == code::ok);
  CHECK(failed == 0);
  const std::lock_guard lock(cluster.bench_state->mutex);
  CHECK(cluster.bench_state->executions.size() == 20);
}

TEST_CASE("a draining node finishes its calls in flight while new calls go to another replica") {
  three_nodes cluster;
  auto slow = start_call(cluster.bench->hold().to_node(cluster.servers[0]->self().node));
  REQUIRE(eventually([&] { return cluster.bench_state->executed == 1; }));
  auto stopped = std::async(std::launch::async, [&] { return cluster.servers[0]->stop(); });
  int consecutive_at_two = 0;
  REQUIRE(eventually([&] {
    const auto reply = cluster.bench->echo("x").result().wait();
    REQUIRE_MESSAGE(reply, reply.error().explain());
    consecutive_at_two = reply->node == "two" ? consecutive_at_two + 1 : 0;
    return consecutive_at_two > 50;
  }));
  CHECK(stopped.wait_for(0s) == std::future_status::timeout);
  cluster.bench_state->release = true;
  const auto finished = slow.get();
  CHECK_MESSAGE(finished.status == code::ok, finished.explanation);
  CHECK(finished.node == "one");
  CHECK(stopped.get() == 0);
  CHECK(cluster.bench->echo("x").result().wait());
  CHECK(eventually([&] { return lab::known_replica_count(*cluster.caller, "lab.Bench") == 1; }));
}

TEST_CASE("an idempotent call is retried on another replica if a stopping node abandons it") {
  three_nodes cluster(50ms);
  auto pending = start_call(cluster.bench->hold());
  REQUIRE(eventually([&] { return cluster.bench_state->executed == 1; }));
  const auto first = cluster.bench_state->last_node();
  CHECK(cluster.server_named(first).stop() == 1);
  REQUIRE(eventually([&] { return cluster.bench_state->executed == 2; }));
  cluster.bench_state->release = true;
  const auto finished = pending.get();
  REQUIRE_MESSAGE(finished.status == code::ok, finished.explanation);
  CHECK(finished.node != first);
}

TEST_CASE("stopping a node fails the calls that outlast the drain timeout") {
  const auto bench_state = std::make_shared<lab::bench_state>();
  auto options = lab::options_of("server");
  options.drain_timeout = 50ms;
  node server(options);
  lab::host_bench(server, bench_state);
  node caller(lab::options_of("caller", {lab::address_of(server)}));
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 1; }));
  const auto bench = caller.client<lab::Bench>();
  auto from_outside = start_call(bench.charge(1));
  auto from_inside = start_call(server.client<lab::Bench>().charge(2));
  REQUIRE(eventually([&] { return bench_state->executed == 2; }));
  CHECK(server.stop() == 2);
  const auto finished = from_outside.get();
  CHECK(finished.status != code::ok);
  CHECK(from_inside.get().status != code::ok);
  CHECK(bench_state->destroyed == 1);
  CHECK(server.client<lab::Bench>().echo("too late").result().wait().error().message ==
        "this node has stopped");
  // Stopping the caller fails its outstanding calls too.
  auto unroutable = start_call(bench.charge(3));
  (void)caller.stop();
  CHECK(unroutable.get().status != code::ok);
}

TEST_CASE("a node stays an alive member while all of its workers are blocked") {
  auto bench_state = std::make_shared<lab::bench_state>();
  auto options = lab::options_of("stuck");
  options.pool_threads = 2;
  node stuck(options);
  for (const auto* name : {"one", "two"})
    lab::host_bench(stuck, bench_state, {.runs_on = placement::pool, .name = name});
  node other(lab::options_of("other", {lab::address_of(stuck)}));
  REQUIRE(eventually([&] { return lab::known_replica_count(other, "one") == 1; }));
  const auto is_alive = [&] {
    for (const auto& member : other.members())
      if (member.name == "stuck") return member.state == member_state::alive;
    return false;
  };
  CHECK(is_alive());
  const auto block = [&](const char* service) {
    other.client<lab::Bench>(service).block(lab::bench::until_released).timeout(1min).then([](auto) {});
  };
  block("one");
  REQUIRE(eventually([&] { return bench_state->running == 1; }));
  block("two");
  REQUIRE(eventually([&] { return bench_state->running == 2; }));
  std::this_thread::sleep_for(2s);  // long enough for a node that ignores pings to be suspected
  CHECK(eventually(is_alive));
  bench_state->release = true;
}

TEST_CASE("the admin service reports the state of its node") {
  three_nodes cluster;
  auto& server = *cluster.servers[0];
  const auto id = server.self().node;
  const auto admin = cluster.caller->client<admin::Admin>();
  const auto self = admin.node().to_node(id).result().wait();
  REQUIRE(self);
  CHECK(self->getNode().getName() == "one");
  CHECK(self->getNode().getCluster() == "lab");
  CHECK(self->getNode().getId() == id.value);
  CHECK(self->getNode().getAddress() == lab::address_of(server));
  CHECK(self->getNode().getPid() == static_cast<std::uint32_t>(::getpid()));
  CHECK(self->getNode().getVersion().size() > 0);
  const auto members = admin.members().to_node(id).result().wait();
  REQUIRE(members);
  REQUIRE(members->getMembers().size() == 3);
  for (const auto member : members->getMembers()) CHECK(member.getState() == "alive");
  const auto services = admin.services().to_node(id).result().wait();
  REQUIRE(services);
  CHECK(services->getServices().size() == 2);
  const auto description = admin.describe("lab.Bench").to_node(id).result().wait();
  REQUIRE(description);
  CHECK(description->getInterfaceId() == lab::BenchService::descriptor().id);
  CHECK(description->getNodes().size() > 20);
  CHECK(admin.describe("lab.Nothing").to_node(id).result().wait().error().code == code::not_found);
  const auto explanation = admin.explain("lab.Bench", admin::ANY_METHOD, false, 0)
                               .to_node(cluster.caller->self().node)
                               .result()
                               .wait();
  REQUIRE(explanation);
  CHECK(explanation->getExplanation().getCandidates().size() == 2);
  CHECK(explanation->getExplanation().getCandidates()[0].getTerms().size() > 2);
  CHECK(admin.explain("lab.Nothing", admin::ANY_METHOD, false, 0).to_node(id).result().wait().error().code ==
        code::not_found);
  const auto connections = admin.connections().to_node(id).result().wait();
  REQUIRE(connections);
  CHECK(connections->getConnections().size() >= 1);
  CHECK(connections->getCounters().size() > 20);
  CHECK(admin.explainCall("nonsense").to_node(id).result().wait().error().code == code::invalid_argument);
  const auto history = admin.events(0).to_node(id).result().wait();
  REQUIRE(history);
  REQUIRE(history->getEvents().size() >= 2);
  CHECK(history->getEvents().size() == history->getLast());
  std::uint64_t number = 0;
  std::set<std::string> joined;
  for (const auto event : history->getEvents()) {
    CHECK(event.getNumber() == ++number);
    if (event.getKind() == "joined") joined.insert(event.getName().cStr());
  }
  CHECK(joined == std::set<std::string>{"two", "caller"});
  const auto newer_events = admin.events(history->getLast()).to_node(id).result().wait();
  REQUIRE(newer_events);
  CHECK(newer_events->getEvents().size() == 0);
}

TEST_CASE("the admin service validates and handles requests to set a policy, join and drain") {
  three_nodes cluster;
  auto& server = *cluster.servers[0];
  const auto id = server.self().node;
  const auto admin = cluster.caller->client<admin::Admin>();
  CHECK(admin.fault("lab.Bench", 0, 0, 0).to_node(id).result().wait().error().code ==
        code::failed_precondition);
  const auto set_policy = [&](std::uint64_t base_version, const std::string& name) {
    return admin
        .applyTrafficPolicies([&](auto params) {
          auto change = params.initChanges(1)[0];
          change.setService("lab.Bench");
          change.setBaseVersion(base_version);
          change.setText("[service.\"lab.Bench\"]\npolicy = \"" + name + "\"");
        })
        .to_node(id)
        .result()
        .wait();
  };
  CHECK(set_policy(0, "round_robin"));
  CHECK(set_policy(1, "best").error().code == code::invalid_argument);
  CHECK(set_policy(0, "by_load").error().code == code::aborted);
  const auto history = admin.trafficPolicies("lab.Bench").to_node(id).result().wait();
  REQUIRE(history->getRevisions().size() == 1);
  CHECK(history->getRevisions()[0].getAuthor() == "caller");
  const auto join = [&](const char* seed) {
    return admin.join([&](auto params) { params.initSeeds(1).set(0, seed); }).to_node(id).result().wait();
  };
  CHECK(join("nonsense").error().code == code::invalid_argument);
  std::promise<std::string> shutdown_reason;
  server.on_shutdown_request([&](const std::string& reason) { shutdown_reason.set_value(reason); });
  CHECK(admin.drain("for the night").to_node(id).result().wait());
  CHECK(shutdown_reason.get_future().get() == "caller requested a drain: for the night");
}

namespace {

/// A policy that picks the replica whose name sorts last.
class last_by_name final : public balancing::policy {
 public:
  explicit last_by_name(std::atomic<bool>& is_destroyed) : is_destroyed_(is_destroyed) {}
  ~last_by_name() override { is_destroyed_ = true; }
  std::string_view name() const override { return "last_by_name"; }
  balancing::pick_result pick(const balancing::candidates& candidates, const balancing::pick_args&,
                              random_source&) override {
    const auto& replicas = candidates.all_replicas();
    return {*std::max_element(candidates.begin(), candidates.end(),
                              [&](auto a, auto b) { return replicas.info(a).name < replicas.info(b).name; })};
  }

 private:
  std::atomic<bool>& is_destroyed_;
};

}  // namespace

TEST_CASE("a node uses a custom balancing policy until it is replaced") {
  three_nodes cluster;
  const auto& bench = *cluster.bench;
  std::atomic<bool> is_destroyed{false};
  REQUIRE(
      cluster.caller->set_policy<lab::Bench>([&] { return std::make_unique<last_by_name>(is_destroyed); }));
  CHECK(cluster.caller->explain("lab.Bench").value().policy == "last_by_name");
  CHECK_FALSE(cluster.caller->set_policy<lab::Bench>(nullptr));
  CHECK_FALSE(cluster.caller->set_policy<lab::Bench>([] { return nullptr; }));
  for (int i = 0; i < 10; ++i) {
    const auto reply = bench.echo("x").result().wait();
    REQUIRE(reply);
    CHECK(reply->node == "two");  // The custom policy picks the node whose name sorts last.
  }

  // A failed call can be looked up by the call ID in its error.
  const auto failed_call = bench.fail("code").result().wait();
  REQUIRE_FALSE(failed_call);
  REQUIRE_FALSE(failed_call.error().call_id.empty());
  CHECK(failed_call.error().explain().find("\n  call: " + failed_call.error().call_id) != std::string::npos);
  const auto explanation = node_access(*cluster.caller).find_call(failed_call.error().call_id);
  REQUIRE(explanation);
  CHECK(explanation->policy == "last_by_name");
  REQUIRE(explanation->attempts.size() == 1);
  CHECK(explanation->attempts[0].name == failed_call.error().attempts[0].node);
  CHECK(node_access(*cluster.caller).find_call("nonsense").error().code == code::invalid_argument);
  CHECK(node_access(*cluster.caller).find_call("0123456789abcdef-1").error().code == code::not_found);

  REQUIRE(cluster.caller->set_policy("lab.Bench", balancing::policy_kind::dynamic_score, {{"load", .7}}));
  CHECK(is_destroyed);
  CHECK_FALSE(cluster.caller->set_policy("lab.Bench", balancing::policy_kind::dynamic_score, {{"lod", .7}}));
}

TEST_CASE("injected faults delay or fail calls until they are cleared") {
  auto options = lab::options_of("server");
  options.allow_faults = true;
  node server(options);
  const auto bench_state = std::make_shared<lab::bench_state>();
  lab::host_bench(server, bench_state);
  const auto admin = server.client<admin::Admin>();
  const auto bench = server.client<lab::Bench>();
  CHECK(admin.fault("lab.Nothing", 1, 1, 0).result().wait().error().code == code::not_found);
  CHECK(admin.fault("lab.Bench", 0, 101, 0).result().wait().error().code == code::invalid_argument);
  CHECK(admin.fault("troupe.Admin", 0, 100, 0).result().wait().error().code == code::invalid_argument);
  REQUIRE(admin.fault("lab.Bench", 80'000, 0, 0).result().wait());
  const auto start = std::chrono::steady_clock::now();
  CHECK(bench.echo("x").result().wait());
  CHECK(std::chrono::steady_clock::now() - start >= 80ms);
  REQUIRE(admin.fault("lab.Bench", 0, 100, 0).result().wait());
  bench_state->executed = 0;
  CHECK(bench.echo("x").result().wait().error().code == code::internal);
  CHECK(bench_state->executed == 0);
  REQUIRE(admin.fault("lab.Bench", 0, 0, 0).result().wait());
  CHECK(eventually([&] { return static_cast<bool>(bench.echo("x").result().wait()); }));
}
