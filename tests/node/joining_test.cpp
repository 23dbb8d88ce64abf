// How a node comes into its cluster, and who stays outside.
#include <chrono>
#include <future>
#include <memory>
#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "api/lab.hpp"

using namespace troupe;
using lab::eventually;

TEST_CASE("joining nobody fails at once, and says what to check") {
  auto gone = net::listen_on(*parse_endpoint("127.0.0.1:0"));
  const auto nowhere = to_string(gone->bound);
  gone = error{code::unknown, ""};
  const auto began = std::chrono::steady_clock::now();
  try {
    (void)node::join(nowhere, lab::options_of("lonely"));
    FAIL("it joined");
  } catch (const start_error& problem) {
    CHECK(problem.code() == code::unavailable);
    CHECK(std::string(problem.what()).find("nobody answers at " + nowhere + " (") == 0);
  }
  CHECK(std::chrono::steady_clock::now() - began <
        4s);  // it is told at once, and does not wait for its limit
}

TEST_CASE("a node does not start on a port in use, nor with options that make no sense") {
  const node first(lab::options_of("first"));
  auto options = lab::options_of("second");
  options.listen = lab::address_of(first);
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("is in use by another program"), start_error);
  options.listen = "nonsense";
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("option listen"), start_error);
}

TEST_CASE(
    "a node that hosts more services than its members can be told of is told so, and all others are seen") {
  node server(lab::options_of("server"));
  int hosted = 0;
  try {
    for (; hosted < 300; ++hosted)
      server.host<lab::aide>({.runs_on = placement::event_loop, .name = "lab.Aide." + std::to_string(hosted)},
                             server.name());
  } catch (const start_error& problem) {
    CHECK(problem.code() == code::resource_exhausted);
    CHECK(std::string(problem.what()).find("a node cannot host so many services") != std::string::npos);
  }
  CHECK(hosted > 100);
  const node caller(lab::options_of("caller", {lab::address_of(server)}));
  CHECK(
      eventually([&] { return lab::servers_known(caller, "lab.Aide." + std::to_string(hosted - 1)) == 1; }));
  CHECK(lab::servers_known(caller, "lab.Aide.0") == 1);
}

TEST_CASE("nodes of another cluster are refused, and the cluster does not notice") {
  node here(lab::options_of("here"));
  auto foreign = lab::options_of("foreign", {lab::address_of(here)});
  foreign.cluster = "elsewhere";
  node other(foreign);
  const auto admin = here.client<admin::Admin>();
  CHECK(eventually([&] {
    const auto links = admin.connections().to_node(here.self().node).wait();
    if (!links) return false;
    for (const auto counter : links->getCounters())
      if (counter.getName() == "handshakes_rejected" && counter.getValue() > 0) return true;
    return false;
  }));
  CHECK_FALSE(other.joined());
  CHECK(here.members().size() == 1);
}

TEST_CASE("a second process of a name that lives stays out, and the first one does not notice") {
  node seed(lab::options_of("seed"));
  const auto old_notes = std::make_shared<lab::notes>();
  auto first = std::make_unique<node>(lab::options_of("twin", {lab::address_of(seed)}));
  lab::host_bench(*first, old_notes);
  first->on_shutdown_request([](const std::string& why) { FAIL_CHECK(why); });
  const auto bench = seed.client<lab::Bench>();
  REQUIRE(eventually([&] { return static_cast<bool>(bench.echo("x").wait()); }));
  {
    std::promise<std::string> asked;
    node second(lab::options_of("twin", {lab::address_of(seed)}));
    second.on_shutdown_request([&](const std::string& why) { asked.set_value(why); });
    auto why = asked.get_future();
    REQUIRE(why.wait_for(30s) == std::future_status::ready);
    CHECK(why.get() == "a process named 'twin' lives in cluster lab already, at " + lab::address_of(*first) +
                           ": give this one another name, or stop that one first");
    CHECK_FALSE(second.joined());
    CHECK_THROWS_WITH_AS(node::join(lab::address_of(seed), lab::options_of("twin")),
                         doctest::Contains("lives in cluster lab already"), start_error);
  }
  CHECK(bench.echo("x").wait());
  CHECK(seed.members().size() == 2);

  first.reset();
  const auto new_notes = std::make_shared<lab::notes>();
  node next(lab::options_of("twin", {lab::address_of(seed)}));
  lab::host_bench(next, new_notes);
  next.mark_ready();
  CHECK(eventually([&] { return bench.echo("x").wait() && new_notes->executed > 0; }));
  CHECK(lab::servers_known(seed, "lab.Bench") == 1);
  CHECK(seed.members().size() == 2);
}

TEST_CASE("who only looks on needs an address, and no name") {
  node seed(lab::options_of("seed"));
  const auto told = std::make_shared<lab::notes>();
  lab::host_bench(seed, told);
  seed.mark_ready();
  const auto caller = connect(lab::address_of(seed), {.log = {.level = "off"}});
  CHECK(caller.cluster() == "lab");
  CHECK(caller.client<lab::Bench>().echo("x").wait());
  CHECK(seed.members().size() == 1);
  CHECK_THROWS_WITH_AS(connect(lab::address_of(seed), {.cluster = "shop", .log = {.level = "off"}}),
                       doctest::Contains("belongs to cluster 'lab', the caller to 'shop'"), start_error);
}
