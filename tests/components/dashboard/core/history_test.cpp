// Tests of the rates, series, events and service graph that the dashboard shows, and of their bounds.
#include <string>

#include <doctest/doctest.h>

#include "fake_cluster.hpp"

namespace troupe::dashboard::test {

TEST_CASE("every view is valid before the first poll") {
  const fake_cluster cluster;
  CHECK(cluster.view("summary")["hasPolled"] == false);
  CHECK(cluster.view("nodes")["nodes"].empty());
  CHECK(cluster.view("history")["times"].empty());
}

TEST_CASE_FIXTURE(cart_cluster, "an unknown view, service or node is reported by its name") {
  CHECK(render("all").error().message.starts_with("unknown dashboard view 'all'"));
  CHECK(render("service", {{"service", "shop.Kart"}}).error().code == code::not_found);
  CHECK(render("service", {{"service", "troupe.Admin"}}).error().code == code::not_found);
  CHECK(render("history", {{"node", "cart-9"}}).error().message ==
        "the cluster has had no node named 'cart-9' in the last 15 minutes");
}

TEST_CASE_FIXTURE(cart_cluster,
                  "the views show the rate, latency and share of a service, its methods and its replicas") {
  const auto service = view("summary")["services"][0];
  CHECK(service["rate"] == 150);
  CHECK(service["p50"] == 750);  // the middle of the bucket from 0.5 ms to 1 ms
  CHECK(service["errorShare"] == 0);
  CHECK(cart_view("service")["methods"][0]["rate"] == 150);
  CHECK(cart_view("service")["replicas"][0]["share"].get<double>() == doctest::Approx(.333).epsilon(.01));
  CHECK(view("history")["requests"].back() == 150);
}

TEST_CASE("the calls that a node served before the gateway first polled it cause no spike") {
  fake_cluster cluster;
  cluster.run(4s);
  cluster.add_nodes("cart", 1, "shop.Cart");
  cluster.serve("cart-1", 1e9);
  cluster.traffic = [&] { cluster.serve("cart-1", 20); };
  cluster.run(4s);
  CHECK(cluster.view("history", {{"service", "shop.Cart"}})["requests"] ==
        json::parse("[null, null, null, 10]"));
}

TEST_CASE_FIXTURE(cart_cluster, "the counters of a restarted node count from zero") {
  restart("cart-1");
  run(2s);
  CHECK(cart_view("history")["requests"].back() == 150);
}

TEST_CASE_FIXTURE(cart_cluster, "a node that misses polls leaves a gap, and no spike afterwards") {
  nodes["cart-1"].poll_error = error{code::deadline_exceeded, "timed out"};
  run(6s);
  CHECK(cart_view("history")["replicas"][0]["requests"].back().is_null());
  nodes["cart-1"].poll_error.reset();
  run(2s);
  CHECK(cart_view("history")["replicas"][0]["requests"].back() == 50);
}

TEST_CASE_FIXTURE(cart_cluster,
                  "a service whose replicas all miss a poll has no data, rather than no traffic") {
  for (auto& [name, node] : nodes) node.poll_error = error{code::permission_denied, "not allowed"};
  run(2s);
  CHECK(cart_view("history")["requests"].back().is_null());
  CHECK(view("history")["requests"].back().is_null());
  CHECK(view("summary")["services"][0]["hasData"] == false);
  for (auto& [name, node] : nodes) kill(name);
  run(2s);
  CHECK(cart_view("history")["requests"].back() == 0);
}

TEST_CASE_FIXTURE(cart_cluster, "the totals count the calls that fail without reaching a replica") {
  traffic = [this] { fail_calls("cart-1", 100); };
  run(12s);
  CHECK(view("summary")["totals"]["errorShare"] == 0);
  CHECK(view("summary")["totals"]["failedCallShare"] == 1);
}

TEST_CASE_FIXTURE(cart_cluster, "a killed replica stays listed as dead, with its history, for 15 minutes") {
  kill("cart-2");
  run(14min);
  CHECK(cart_view("service")["replicas"][1]["state"] == "dead");
  CHECK(view("summary")["services"][0]["lost"] == 1);
  const auto charts = cart_view("history");
  CHECK(charts["replicas"][0]["name"] == "cart-2");
  CHECK(charts["replicas"][0]["requests"][5] == 50);
  CHECK(charts["events"][0]["kind"] == "died");
  run(2min);
  CHECK(cart_view("service")["replicas"].size() == 2);
  CHECK(view("nodes")["nodes"].size() == 2);
}

TEST_CASE_FIXTURE(cart_cluster, "the series cover the last 15 minutes and no more") {
  run(1h);
  const auto charts = cart_view("history");
  CHECK(charts["times"].size() == 450);
  CHECK(charts["times"].back().get<double>() - charts["times"].front().get<double>() == 898'000);
  CHECK(charts["replicas"][0]["requests"].size() == 450);
  CHECK(view("history", {{"node", "cart-1"}})["cpu"].size() == 450);
  CHECK(history.services().at("shop.Cart").replicas.at("cart-1").intervals.size() == 30);
}

TEST_CASE("a larger cluster is polled less often") {
  fake_cluster cluster;
  cluster.add_nodes("cart", 500, "shop.Cart");
  cluster.run(4s);
  CHECK(cluster.history.poll_interval() == 5s);
}

TEST_CASE("a change to a member is not listed if it would repeat that member's previous event") {
  event_timeline timeline;
  membership::past_event change;
  change.kind = membership::event_kind::changed;
  change.subject.state = membership::state::alive;
  for (const auto* const name : {"cart-1", "cart-2", "cart-1"}) {
    change.subject.name = name;
    timeline.add_membership_event(change, false);
  }
  CHECK(timeline.membership_events().size() == 2);
  change.subject.mode = membership::mode::draining;
  timeline.add_membership_event(change, false);
  CHECK(timeline.membership_events().size() == 3);
}

TEST_CASE("nodes and services that come and go cannot fill the gateway's memory" *
          doctest::test_suite("slow")) {
  fake_cluster cluster;
  for (int round = 0; round < 30; ++round) {
    const auto group = "pod" + std::to_string(round);
    cluster.add_nodes(group, 100, "service" + std::to_string(round));
    cluster.run(2s);
    for (int i = 1; i <= 100; ++i) cluster.kill(group + "-" + std::to_string(i));
    cluster.run(2s);
    cluster.nodes.clear();
  }
  CHECK(cluster.history.nodes().size() == max_departed);
  CHECK(cluster.history.services().size() == max_departed / 100);
  CHECK(cluster.history.events().membership_events().size() == event_timeline::max_events);
  CHECK(cluster.problems.active().size() == problem_log::max_problems);
  CHECK(cluster.problems.resolved().size() <= problem_log::max_problems);
  cluster.run(31min);
  CHECK(cluster.history.nodes().empty());
  CHECK(cluster.problems.resolved().empty());
}

TEST_CASE_FIXTURE(cart_cluster,
                  "a node cannot add series by reporting services or replicas that gossip does not list") {
  nodes["cart-1"].status.hosted["z.Invented"];
  nodes["cart-1"].status.called["shop.Cart"].ejections["invented-1"] = "failed";
  run(4s);
  CHECK(history.services().size() == 1);
  CHECK(history.services().at("shop.Cart").replicas.size() == 3);
}

TEST_CASE("a chart of many replicas names those with problems, and combines the rest") {
  fake_cluster cluster;
  cluster.add_nodes("cart", 20, "shop.Cart");
  cluster.traffic = [&] {
    for (const auto& [name, node] : cluster.nodes) cluster.serve(name, 20);
  };
  cluster.run(6s);
  cluster.kill("cart-9");
  cluster.run(2s);
  const auto replicas = cluster.view("history", {{"service", "shop.Cart"}})["replicas"];
  REQUIRE(replicas.size() == 9);
  CHECK(replicas[0]["name"] == "cart-9");
  CHECK(replicas[8]["name"] == "12 others");
  CHECK(replicas[8]["requests"].back() == 120);
}

TEST_CASE_FIXTURE(cart_cluster,
                  "an action that an operator took on several nodes is one event, of its service only") {
  add_nodes("pay", 1, "shop.Payment");
  for (auto& [name, node] : nodes) node.status.actions.push_back({1, now, "shop.Cart", "set the policy"});
  run(10s);
  const auto events = cart_view("history")["events"];
  REQUIRE(events.size() == 1);
  CHECK(events[0]["nodes"] == "cart-1, cart-2, cart-3 and 1 more");
  CHECK(view("history", {{"service", "shop.Payment"}})["events"].empty());
}

TEST_CASE_FIXTURE(cart_cluster,
                  "an action that is undone and repeated stays in that order, and is listed only once") {
  nodes["cart-1"].status.actions = {
      {1, now, "", "injected"}, {2, now + 1ms, "", "cleared"}, {3, now + 2ms, "", "injected"}};
  run(2s);
  kill("cart-1");
  run(2s);
  set_state("cart-1", membership::state::alive, membership::event_kind::refuted);
  run(2s);
  REQUIRE(history.events().actions().size() == 3);
  CHECK(history.events().actions().back().description == "injected");
}

TEST_CASE("a replica that is replaced during a slow poll leaves no gap in the traffic") {
  fake_cluster cluster;
  cluster.add_nodes("old", 1, "shop.Cart");
  cluster.run(2s);
  cluster.serve("old-1", 150);
  cluster.nodes.at("old-1").status.uptime += 15s;
  cluster.add_nodes("new", 1, "shop.Cart");
  cluster.serve("new-1", 200);
  cluster.nodes.at("new-1").status.uptime = 20s;
  cluster.leave("old-1");
  poll_result poll{.time = cluster.now + 15s};
  for (const auto& [name, node] : cluster.nodes) {
    poll.members.push_back(node.member);
    poll.statuses.emplace(name, node.status);
  }
  cluster.history.add_poll(std::move(poll));
  CHECK(cluster.history.cluster_points().back().requests == doctest::Approx(20));
}

TEST_CASE_FIXTURE(cart_cluster, "the summary shows if polling has stopped") {
  CHECK(view("summary")["isStale"] == false);
  now += 17s;  // the time between two polls if a page has just opened
  CHECK(view("summary")["isStale"] == false);
  now += 10s;
  CHECK(view("summary")["isStale"] == true);
}

TEST_CASE_FIXTURE(cart_cluster, "CPU use is the share of one core between two polls") {
  nodes["cart-1"].status.cpu_time += 3s;
  run(2s);
  CHECK(view("nodes")["nodes"][0]["cpu"] == 1.5);
}

TEST_CASE_FIXTURE(cart_cluster, "the views remain valid JSON whatever text a node reports") {
  hosted("cart-1").store_problem = std::string("\"</script>\\\n\xff\0", 14);
  hosted("cart-1").counters.methods["\xc3"];
  run(12s);
  CHECK(view("summary")["problems"][0]["detail"].get<std::string>().find("\"</script>\\\n") !=
        std::string::npos);
  CHECK(cart_view("service")["methods"].size() == 2);
}

TEST_CASE("the bottleneck is the service in which requests spend their time, unless another one sheds load") {
  fake_cluster cluster;
  cluster.add_nodes("front", 1, "Front");
  cluster.add_nodes("index", 1, "Index");
  cluster.run(4s);
  CHECK_FALSE(cluster.view("summary").contains("bottleneck"));
  cluster.traffic = [&] {
    cluster.serve("front-1", 20, 100ms);
    cluster.serve("index-1", 20, 80ms, code::ok, "Front");
  };
  cluster.run(20s);
  const auto summary = cluster.view("summary");
  CHECK(summary["edges"][1] ==
        json::parse(R"({"from": "Front", "to": "Index", "rate": 10, "errorShare": 0, "mean": 80000})"));
  CHECK(summary["bottleneck"] ==
        json::parse(R"({"service": "Index", "reason": "Requests spend 80% of their time in it."})"));
  cluster.hosted("front-1").counters.totals.shed["queue_timeout"] = 5;
  cluster.run(2s);
  CHECK(cluster.view("summary")["bottleneck"]["service"] == "Front");
}

TEST_CASE("the time of a message is not deducted from its sender, which does not wait for it") {
  fake_cluster cluster;
  cluster.add_nodes("front", 1, "Front");
  cluster.add_nodes("index", 1, "Index");
  cluster.traffic = [&] {
    cluster.serve("front-1", 20, 100ms);
    cluster.serve("index-1", 20, 60ms, code::ok, "Front");
    auto& messages = cluster.hosted("index-1").counters.callers["Front"];
    messages.background_seconds = messages.seconds;
  };
  cluster.run(20s);
  CHECK(cluster.view("summary")["bottleneck"]["service"] == "Front");
}

TEST_CASE("a service is not named the bottleneck for waiting on another one") {
  fake_cluster cluster;
  cluster.add_nodes("front", 1, "Front");
  cluster.add_nodes("index", 1, "Index");
  auto& calls_to_index = cluster.nodes["front-1"].status.called["Index"];
  cluster.traffic = [&] {
    cluster.serve("front-1", 20, 100ms);
    cluster.serve("index-1", 20, 1ms, code::ok, "Front");
    add(calls_to_index.network["index-1"], {.responses = 20, .seconds = 20 * to_seconds(90ms)});
  };
  cluster.run(20s);
  CHECK(cluster.view("summary")["bottleneck"]["service"] == "Index");  // Its network is slow.

  cluster.traffic = [&] {
    cluster.serve("front-1", 20, 1s);
    calls_to_index.counters.calls.by_code[static_cast<std::size_t>(code::deadline_exceeded)] += 20;
  };
  cluster.run(20s);
  CHECK_FALSE(cluster.view("summary").contains("bottleneck"));
}

}  // namespace troupe::dashboard::test
