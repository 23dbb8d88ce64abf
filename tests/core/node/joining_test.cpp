// Tests for joining a cluster, and for the cases in which a node is rejected.
#include <chrono>
#include <future>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <spdlog/sinks/ostream_sink.h>

#include <troupe/admin.troupe.hpp>

#include "core/api/lab.hpp"
#include "support/contains.hpp"

using namespace troupe;
using lab::eventually;

TEST_CASE("joining an unreachable seed fails immediately and names the seed") {
  auto listener = net::listen_on(*parse_endpoint("127.0.0.1:0"));
  const auto closed_address = to_string(listener->bound);
  listener = error{code::unknown, ""};
  const auto start = std::chrono::steady_clock::now();
  try {
    (void)node::join(closed_address, lab::options_of("lonely"));
    FAIL("the join unexpectedly succeeded");
  } catch (const start_error& failure) {
    CHECK(failure.code() == code::unavailable);
    CHECK(std::string(failure.what()).find("no response from seed " + closed_address + " (") == 0);
  }
  CHECK(std::chrono::steady_clock::now() - start < 4s);  // The join does not wait for its timeout.
}

TEST_CASE("a node fails to start if its port is in use or its options are invalid") {
  const node first(lab::options_of("first"));
  auto options = lab::options_of("second");
  options.listen = lab::address_of(first);
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("is in use by another program"), start_error);
  options.listen = "nonsense";
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("option listen"), start_error);
}

TEST_CASE("hosting too many services fails and the services hosted so far remain discoverable") {
  node server(lab::options_of("server"));
  int hosted = 0;
  try {
    for (; hosted < 300; ++hosted)
      server.host<lab::aide>({.runs_on = placement::event_loop, .name = "lab.Aide." + std::to_string(hosted)},
                             server.name());
  } catch (const start_error& failure) {
    CHECK(failure.code() == code::resource_exhausted);
    CHECK(std::string(failure.what()).find("too many services on this node") != std::string::npos);
  }
  CHECK(hosted > 100);
  const node caller(lab::options_of("caller", {lab::address_of(server)}));
  CHECK(eventually(
      [&] { return lab::known_replica_count(caller, "lab.Aide." + std::to_string(hosted - 1)) == 1; }));
  CHECK(lab::known_replica_count(caller, "lab.Aide.0") == 1);
}

TEST_CASE("a node of another cluster is rejected and does not become a member") {
  node local_node(lab::options_of("here"));
  auto foreign = lab::options_of("foreign", {lab::address_of(local_node)});
  foreign.cluster = "elsewhere";
  node other(foreign);
  const auto admin = local_node.client<admin::Admin>();
  CHECK(eventually([&] {
    const auto connections = admin.connections().to_node(local_node.self().node).result().wait();
    if (!connections) return false;
    for (const auto counter : connections->getCounters())
      if (counter.getName() == "handshakes_rejected" && counter.getValue() > 0) return true;
    return false;
  }));
  CHECK_FALSE(other.joined());
  CHECK(local_node.members().size() == 1);
}

TEST_CASE("a node cannot join under the name of a running node and does not disturb that node") {
  node seed(lab::options_of("seed"));
  const auto first_state = std::make_shared<lab::bench_state>();
  auto first = std::make_unique<node>(lab::options_of("twin", {lab::address_of(seed)}));
  lab::host_bench(*first, first_state);
  first->on_shutdown_request([](const std::string& reason) { FAIL_CHECK(reason); });
  const auto bench = seed.client<lab::Bench>();
  REQUIRE(eventually([&] { return static_cast<bool>(bench.echo("x").result().wait()); }));
  {
    std::promise<std::string> shutdown_reason;
    node second(lab::options_of("twin", {lab::address_of(seed)}));
    second.on_shutdown_request([&](const std::string& reason) { shutdown_reason.set_value(reason); });
    auto reason_future = shutdown_reason.get_future();
    REQUIRE(reason_future.wait_for(30s) == std::future_status::ready);
    CHECK(reason_future.get() == "a node named 'twin' is already running in cluster lab at " +
                                     lab::address_of(*first) +
                                     "; choose another name, or stop that node first");
    CHECK_FALSE(second.joined());
    CHECK_THROWS_WITH_AS(node::join(lab::address_of(seed), lab::options_of("twin")),
                         doctest::Contains("is already running in cluster lab"), start_error);
  }
  CHECK(bench.echo("x").result().wait());
  CHECK(seed.members().size() == 2);

  first.reset();
  const auto replacement_state = std::make_shared<lab::bench_state>();
  node replacement(lab::options_of("twin", {lab::address_of(seed)}));
  lab::host_bench(replacement, replacement_state);
  replacement.mark_ready();
  CHECK(eventually([&] { return bench.echo("x").result().wait() && replacement_state->executed > 0; }));
  CHECK(lab::known_replica_count(seed, "lab.Bench") == 1);
  CHECK(seed.members().size() == 2);
}

TEST_CASE("an observer needs only an address and adopts the cluster name") {
  node seed(lab::options_of("seed"));
  const auto bench_state = std::make_shared<lab::bench_state>();
  lab::host_bench(seed, bench_state);
  seed.mark_ready();
  const auto caller = connect(lab::address_of(seed), {.log = {.level = "off"}});
  CHECK(caller.cluster() == "lab");
  CHECK(caller.client<lab::Bench>().echo("x").result().wait());
  CHECK(seed.members().size() == 1);
  CHECK_THROWS_WITH_AS(connect(lab::address_of(seed), {.cluster = "shop", .log = {.level = "off"}}),
                       doctest::Contains("belongs to cluster 'lab', but the caller belongs to 'shop'"),
                       start_error);
}

TEST_CASE("an observer warns about options for a service that no member provides") {
  node seed(lab::options_of("seed"));
  lab::host_bench(seed, std::make_shared<lab::bench_state>());
  seed.mark_ready();
  std::ostringstream lines;
  node_options options;
  options.log.sink = std::make_shared<spdlog::sinks::ostream_sink_mt>(lines);
  options.routing.services["lab.Bench"].aperture = options.routing.services["lab.Bensh"].aperture = 3;
  (void)connect(lab::address_of(seed), options);
  CHECK(contains(lines.str(), "'lab.Bensh', which no member of the cluster provides; did you mean"));
  CHECK_FALSE(contains(lines.str(), "service 'lab.Bench'"));
}

TEST_CASE("seeds that never respond delay neither a node nor a client") {
  const node seed(lab::options_of("seed"));
  std::vector<net::listening_sockets> silent_seeds;
  auto options = lab::options_of("late");
  for (int i = 0; i < 40; ++i) {
    silent_seeds.push_back(net::listen_on(*parse_endpoint("127.0.0.1:0")).value());
    options.join.push_back(to_string(silent_seeds.back().bound));
  }
  // Both calls throw unless the seed responds within 5 s. A silent seed is given up after 3 s.
  const auto member = node::join(lab::address_of(seed), options);
  CHECK(connect(lab::address_of(seed), options).members().size() == 2);
}

TEST_CASE("a node that advertises an address where it cannot be reached is told so and never listed") {
  const node seed(lab::options_of("seed"));
  const node bystander(lab::options_of("bystander"));
  auto options = lab::options_of("misplaced");
  options.advertise = lab::address_of(bystander);
  CHECK_THROWS_WITH_AS(
      node::join(lab::address_of(seed), options),
      doctest::Contains(("cannot connect to this node at " + options.advertise + "; set 'listen'").c_str()),
      start_error);
  CHECK(seed.members().size() == 1);
}
