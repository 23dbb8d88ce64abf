// Tests of the problems that the dashboard reports, and of the situations in which it must report none.
#include <string>

#include <doctest/doctest.h>

#include "fake_cluster.hpp"

namespace troupe::dashboard::test {

namespace {

void reject(hosted_service& hosted, code status, double count) {
  hosted.counters.totals.calls.by_code[static_cast<std::size_t>(status)] += count;
}

}  // namespace

TEST_CASE_FIXTURE(cart_cluster, "normal operation causes no problem, not even briefly") {
  SUBCASE("steady load") {}
  SUBCASE("no load") { traffic = nullptr; }
  SUBCASE("a steady share of application errors") {
    traffic = [this] {
      serve("cart-1", 100);
      serve("cart-1", 20, 1ms, code::not_found);
    };
  }
  SUBCASE("a single internal error") {
    traffic = nullptr;
    run(20s);
    serve("cart-1", 1, 1ms, code::internal);
  }
  SUBCASE("a replica that is three times slower, but only by microseconds") {
    traffic = [this] {
      serve("cart-1", 100, 80us);
      serve("cart-2", 100, 900us);
    };
  }
  SUBCASE("a single rejection") { hosted("cart-1").counters.totals.shed["queue_timeout"] = 1; }
  SUBCASE("a replica that cannot serve its actors for a moment") {
    hosted("cart-1").store_problem = "a replica is missing";
    run(6s);
    hosted("cart-1").store_problem.clear();
  }
  SUBCASE("a caller with a slow network") {
    traffic = [this] {
      serve_evenly();
      add(nodes["cart-1"].status.called["shop.Cart"].network["cart-3"], {90, 5});
      add(nodes["cart-2"].status.called["shop.Cart"].network["cart-3"], {10, .001});
    };
  }
  SUBCASE("a few slow calls") { serve("cart-1", 20, 2s); }
  SUBCASE("a mix of fast and slow methods that differs a little between the replicas") {
    traffic = [this] {
      for (const auto& [node, slow_calls] : {std::pair("cart-1", 45), {"cart-2", 45}, {"cart-3", 55}}) {
        serve(node, slow_calls, 300ms);
        serve(node, 100 - slow_calls);
      }
    };
  }
  SUBCASE("a graceful restart") {
    reject(hosted("cart-1"), code::unavailable, 200);
    hosted("cart-1").counters.totals.unready_rejections += 200;
    run(2s);
    nodes["cart-1"].poll_error = error{code::unavailable, "the node is draining"};
    run(2s);
    leave("cart-1");
    nodes["cart-1"].poll_error.reset();
    restart("cart-1");
  }
  SUBCASE("scaling in") {
    for (const auto* const node : {"cart-1", "cart-2", "cart-3"}) leave(node);
  }
  run(5min);
  CHECK(problem_titles() == strings{});
  CHECK(problems.resolved().empty());
}

TEST_CASE_FIXTURE(cart_cluster, "ordinary errors at a gateway cause no problem, not even briefly") {
  SUBCASE("a scanner at a gateway") {
    count_at_gateway(100, code::unauthenticated, "unauthenticated", "unknown");
  }
  SUBCASE("a gateway that drains") { count_at_gateway(100, code::unavailable, "draining"); }
  SUBCASE("subscribers that leave") { count_at_gateway(100, code::cancelled, "client_left"); }
  run(5min);
  CHECK(problem_titles() == strings{});
  CHECK(problems.resolved().empty());
}

TEST_CASE_FIXTURE(cart_cluster, "ordinary cancellations cause no problem, not even briefly") {
  SUBCASE("cancelled hedges") { serve("cart-1", 500, 1ms, code::cancelled); }
  SUBCASE("callers that cancel their requests at every replica") {
    traffic = [this] {
      for (const auto* const node : {"cart-1", "cart-2", "cart-3"})
        reject(hosted(node), code::cancelled, 100);
    };
  }
  run(5min);
  CHECK(problem_titles() == strings{});
  CHECK(problems.resolved().empty());
}

TEST_CASE_FIXTURE(cart_cluster,
                  "a failing node is one problem, from the first missed polls until it returns") {
  nodes["cart-2"].poll_error = error{code::unavailable, "connection refused"};
  run(4s);
  CHECK(problem_titles() == strings{"cart-2 does not respond to the gateway"});
  const auto first_seen = now;
  set_state("cart-2", membership::state::suspect, membership::event_kind::suspected);
  run(2s);
  CHECK(problem_titles() == strings{"cart-2 is suspected of having failed"});
  kill("cart-2");
  run(10min);
  REQUIRE(problem_titles() == strings{"cart-2 is dead"});
  CHECK(problems.active()[0].since == first_seen);
  CHECK(problems.active()[0].severity == severity::warning);  // the other replicas have taken over
  CHECK(view("summary")["problems"][0]["services"] == json{"shop.Cart"});
  nodes["cart-2"].poll_error.reset();
  restart("cart-2");
  run(2min);
  CHECK(problem_titles() == strings{});
  CHECK(problems.resolved().back().title == "cart-2 is dead");
}

TEST_CASE_FIXTURE(cart_cluster, "a service that has lost all replicas is listed first") {
  add_nodes("web", 1, "shop.Web");
  for (const auto* const node : {"cart-1", "cart-2", "cart-3"}) kill(node);
  run(2s);
  CHECK(problem_titles().front() == "shop.Cart has no running replica");
}

TEST_CASE_FIXTURE(cart_cluster, "a service without replicas is a problem for as long as calls to it fail") {
  add_nodes("web", 1, "shop.Web");
  for (const auto* const node : {"cart-1", "cart-2", "cart-3"}) kill(node);
  traffic = [this] {
    nodes["web-1"].status.called["shop.Cart"].counters.calls.by_code[static_cast<std::size_t>(
        code::unavailable)] += 10;
  };
  run(1h);
  CHECK(problem_titles() == strings{"shop.Cart has no running replica"});
  CHECK(cart_view("history")["failedCalls"].back() == 5);
  traffic = nullptr;
  run(20s);
  CHECK(problem_titles() == strings{});
  CHECK(history.services().size() == 1);
}

TEST_CASE_FIXTURE(cart_cluster, "a node that had stopped hosting a service is not a lost replica of it") {
  nodes["cart-1"].member.registration.services.pop_back();
  run(2s);
  kill("cart-1");
  run(2s);
  CHECK(view("summary")["services"][0]["lost"] == 0);
  CHECK(cart_view("service")["replicas"][0]["state"] == "removed");
}

TEST_CASE_FIXTURE(cart_cluster,
                  "a node that restarts before anyone notices its crash is reported for a minute") {
  restart("cart-3");
  run(50s);
  CHECK(problem_titles() == strings{"cart-3 has restarted"});
  run(20s);
  CHECK(problem_titles() == strings{});
}

TEST_CASE_FIXTURE(cart_cluster, "a crash loop is reported even while the node is up") {
  for (int i = 0; i < 3; ++i) {
    kill("cart-3");
    run(4s);
    restart("cart-3");
    run(10s);
  }
  CHECK(problem_titles() == strings{"cart-3 has restarted 3 times in 15 minutes"});
}

TEST_CASE_FIXTURE(cart_cluster, "a service whose few requests all fail is reported") {
  traffic = nullptr;
  run(2min);
  for (int i = 0; i < 4; ++i) {
    serve("cart-1", 1, 1ms, code::internal);
    run(6s);
  }
  CHECK(problem_titles() == strings{"shop.Cart has 100% server errors (INTERNAL)"});
}

TEST_CASE_FIXTURE(cart_cluster, "resolved errors do not return when the traffic stops") {
  serve("cart-1", 500, 1ms, code::internal);
  run(14s);
  traffic = nullptr;
  for (int poll = 0; poll < 40; ++poll) {
    REQUIRE(problem_titles() == strings{});
    run(2s);
  }
}

TEST_CASE_FIXTURE(cart_cluster,
                  "a replica that loses every hedged call is reported as slow, until it recovers") {
  traffic = [this] {
    serve("cart-1", 150);
    serve("cart-2", 150);
    reject(hosted("cart-3"), code::cancelled, 5);
  };
  run(4s);
  CHECK(problem_titles() == strings{"shop.Cart on cart-3 is slow"});
  traffic = [this] { serve_evenly(); };
  run(4s);
  CHECK(problem_titles() == strings{});
}

TEST_CASE_FIXTURE(cart_cluster, "a service that rejects almost all requests is reported, whatever the code") {
  traffic = [this] { serve("cart-1", 100, 1ms, code::not_found); };
  run(1h);
  CHECK(problem_titles() == strings{"Almost all requests to shop.Cart fail: 100% (NOT_FOUND)"});
}

TEST_CASE_FIXTURE(cart_cluster, "a service whose replicas all slow down is reported") {
  run(2min);
  traffic = [this] {
    for (const auto* const node : {"cart-1", "cart-2", "cart-3"}) serve(node, 100, 300ms);
  };
  run(10s);
  CHECK(problem_titles() == strings{"The latency of shop.Cart has risen"});
}

TEST_CASE_FIXTURE(cart_cluster, "a resolved problem is described as at its worst") {
  serve("cart-1", 1500, 1ms, code::internal);
  run(2s);
  serve("cart-1", 30, 1ms, code::internal);
  run(20s);
  REQUIRE(problems.resolved().size() == 1);
  CHECK(problems.resolved()[0].title == "shop.Cart has 50% server errors (INTERNAL)");
}

TEST_CASE_FIXTURE(cart_cluster,
                  "a certificate that has expired since the node last responded is reported as expired") {
  nodes["cart-1"].status.certificates = {{"certificate", 5, true}};
  run(2s);
  nodes["cart-1"].poll_error = error{code::unavailable, "the certificate has expired"};
  run(10s);
  CHECK(problem_titles().front() == "A certificate of cart-1 has expired");
}

TEST_CASE_FIXTURE(cart_cluster, "handlers that keep timing out are reported with the replica's advice") {
  hosted("cart-3").timeout_warning = "shop.Cart.get needs a limit";
  run(2s);
  REQUIRE(problem_titles() == strings{"Handlers of shop.Cart keep timing out"});
  CHECK(problems.active()[0].detail == "On cart-3, shop.Cart.get needs a limit.");
}

TEST_CASE_FIXTURE(cart_cluster,
                  "a faulty store is named instead of the handlers, also for the actors' callers") {
  add_nodes("front", 1, "shop.Front");
  add_nodes("mail", 1, "shop.Mail");
  run(2s);
  replica_counters store_activity;
  std::string store_title;
  SUBCASE("unavailable") {
    hosted("cart-1").store_problem = "the actor store does not respond";
    store_title = "shop.Cart cannot serve its actors";
  }
  SUBCASE("failing") {
    store_activity.store_errors = 5;
    store_title = "Store operations of shop.Cart are failing";
  }
  SUBCASE("slow") {
    store_activity = {.store_operations = 5, .store_seconds = 10};
    store_title = "The store of shop.Cart is slow";
  }
  traffic = [&] {
    add(hosted("cart-1").counters.totals, store_activity);
    serve("cart-1", 100, 2s, code::deadline_exceeded, "shop.Front");
  };
  for (const auto* const node : {"cart-1", "front-1", "mail-1"})
    hosted(node).timeout_warning = "handlers time out";
  const auto check_causes_for = [&](duration length) {
    for (const auto end = now + length; now < end;) {
      run(2s);
      for (const auto& entry : problems.active()) {
        const auto text = entry.title + ": " + entry.detail;
        CAPTURE(text);
        CHECK((text.find("andlers") != std::string::npos) == (entry.service == "shop.Mail"));
        CHECK((text.find("tore ") != std::string::npos) == (entry.service != "shop.Mail"));
      }
    }
  };
  check_causes_for(12s);
  CHECK(std::ranges::count(problem_titles(), store_title) == 1);

  traffic = [this] { serve_evenly(); };
  hosted("cart-1").store_problem.clear();
  check_causes_for(1min);  // The replicas' warnings outlast the fault.
  run(30s);
  CHECK(std::ranges::count(problem_titles(), "Handlers of shop.Cart keep timing out") == 1);
}

TEST_CASE_FIXTURE(cart_cluster, "messages that have waited for a minute are reported with the remedy") {
  for (const auto* const node : {"cart-1", "cart-2"})
    hosted(node).metrics = {{"actor_inbox_messages", 5}, {"actor_inbox_age_seconds", 59}};
  run(2s);
  CHECK(problem_titles() == strings{});
  hosted("cart-2").metrics["actor_inbox_age_seconds"] = 61;
  run(2s);
  REQUIRE(problem_titles() == strings{"Messages to shop.Cart are stuck"});
  CHECK(problems.active()[0].detail.starts_with("Its inboxes hold 10 messages"));
  CHECK(problems.active()[0].detail.ends_with("troupe actor pending shop.Cart."));
}

TEST_CASE_FIXTURE(cart_cluster, "load shedding is reported with its stage, until it stops") {
  hosted("cart-3").metrics["server_congested"] = 1;
  run(2s);
  CHECK(problem_titles() == strings{"shop.Cart is congested"});
  hosted("cart-3").rejections["queue_timeout"].last_message = "the queue is too long";
  traffic = [this] {
    serve_evenly();
    reject(hosted("cart-3"), code::resource_exhausted, 100);
    hosted("cart-3").counters.totals.shed["queue_timeout"] += 100;
  };
  run(2min);
  REQUIRE(problem_titles() == strings{"shop.Cart is shedding 25% of its load (queue_timeout)"});
  CHECK(problems.active()[0].detail ==
        "Rejections by stage of overload control: 50/s by queue_timeout. This affects cart-3. "
        "Latest rejection: "
        "the queue is too long.");
  hosted("cart-3").metrics["server_congested"] = 0;
  traffic = [this] { serve_evenly(); };
  run(10s);
  CHECK(problem_titles() == strings{});
}

TEST_CASE_FIXTURE(cart_cluster, "client-side throttling counts as a stage of load shedding") {
  traffic = [this] {
    serve_evenly();
    nodes["cart-1"].status.called["shop.Cart"].counters.throttled += 300;
  };
  run(20s);
  CHECK(problem_titles() == strings{"shop.Cart is shedding 50% of its load (client_throttle)"});
}

TEST_CASE_FIXTURE(cart_cluster, "server errors are reported with the replicas that return them") {
  traffic = [this] {
    serve_evenly();
    serve("cart-2", 100, 1ms, code::internal);
  };
  run(20s);
  REQUIRE(problem_titles() == strings{"shop.Cart has 25% server errors (INTERNAL)"});
  CHECK(problems.active()[0].detail.find("on cart-2.") != std::string::npos);
  CHECK(problems.active()[0].severity == severity::critical);
}

TEST_CASE_FIXTURE(cart_cluster, "failures that only the callers see are reported too") {
  traffic = [this] {
    auto& calls = nodes["cart-1"].status.called["shop.Cart"].counters.calls;
    calls.by_code[static_cast<std::size_t>(code::ok)] += 98;
    calls.by_code[static_cast<std::size_t>(code::deadline_exceeded)] += 2;
  };
  run(20s);
  REQUIRE(problem_titles() == strings{"shop.Cart has 2% server errors (DEADLINE_EXCEEDED)"});
  CHECK(problems.active()[0].severity == severity::warning);
}

TEST_CASE_FIXTURE(cart_cluster, "application errors are reported if their share rises") {
  run(5min);
  traffic = [this] {
    serve_evenly();
    serve("cart-1", 300, 1ms, code::not_found);
  };
  run(20s);
  CHECK(problem_titles() == strings{"Errors of shop.Cart have risen to 50% (NOT_FOUND)"});
}

TEST_CASE_FIXTURE(cart_cluster,
                  "a slow replica stays reported while the load balancer avoids it, until it recovers") {
  traffic = [this] {
    serve("cart-1", 100);
    serve("cart-3", 100);
  };
  for (int i = 0; i < 3; ++i) {
    serve("cart-2", 1, 200ms);
    run(10s);
  }
  REQUIRE(problem_titles() == strings{"shop.Cart on cart-2 is slow"});
  CHECK(problems.active()[0].detail == "Its calls take about 175 ms, and those of other replicas 750 µs.");
  traffic = [this] { serve_evenly(); };
  run(2s);
  CHECK(problem_titles() == strings{});
}

TEST_CASE_FIXTURE(cart_cluster, "a replica behind a slow network is reported as slow") {
  traffic = [this] {
    serve_evenly();
    add(nodes["cart-1"].status.called["shop.Cart"].network["cart-3"], {100, 5});
  };
  run(10s);
  REQUIRE(problem_titles() == strings{"shop.Cart on cart-3 is slow"});
  CHECK(problems.active()[0].detail.ends_with("Most of that time is spent on the network."));
}

TEST_CASE_FIXTURE(cart_cluster, "an ejection that ends and begins again is one problem") {
  auto& ejections = nodes["cart-1"].status.called["shop.Cart"].ejections;
  const auto start = now + 2s;
  for (int i = 0; i < 5; ++i) {
    ejections.clear();
    if (i > 0) run(4s);
    ejections["cart-2"] = "too many consecutive failures";
    run(4s);
  }
  REQUIRE(problem_titles() == strings{"shop.Cart on cart-2 is ejected"});
  CHECK(problems.active()[0].detail ==
        "The reason is: too many consecutive failures. It is ejected, for at least one method, by cart-1.");
  CHECK(problems.active()[0].since == start);
  CHECK(problems.resolved().empty());
}

TEST_CASE_FIXTURE(cart_cluster, "each condition that a node reports about itself becomes a problem") {
  auto& node = nodes["cart-1"];
  auto& service = node.member.registration.services.back();
  std::string expected;
  SUBCASE("store unavailable") {
    hosted("cart-1").store_problem = "connection refused";
    service.readiness = ready_state::not_ready;
    expected = "shop.Cart cannot serve its actors";
  }
  SUBCASE("store errors") {
    hosted("cart-1").counters.totals.store_errors = 1;
    expected = "Store operations of shop.Cart are failing";
  }
  SUBCASE("dead letters") {
    hosted("cart-1").counters.totals.dead_letters = 1;
    expected = "shop.Cart has new dead letters";
  }
  SUBCASE("crash") {
    hosted("cart-1").counters.totals.restarts = 1;
    expected = "shop.Cart has crashed and restarted";
  }
  SUBCASE("stuck") {
    service.stuck = true;
    expected = "shop.Cart on cart-1 is stuck";
  }
  SUBCASE("not ready") {
    service.readiness = ready_state::not_ready;
    expected = "shop.Cart on cart-1 is not ready";
  }
  SUBCASE("expiring certificate") {
    node.status.certificates = {{"certificate", 100, false}, {"gateway.certificate", 3 * 86'400, true}};
    expected = "A certificate of cart-1 expires in 3 days";
  }
  SUBCASE("expired certificate") {
    node.status.certificates = {{"certificate", -1, true}};
    expected = "A certificate of cart-1 has expired";
  }
  run(hosted("cart-1").store_problem.empty() ? 2s : 12s);
  CHECK(problem_titles() == strings{expected});
}

TEST_CASE_FIXTURE(cart_cluster,
                  "nodes that deny the gateway's polls are one problem, which names the remedy") {
  for (auto& [name, node] : nodes) node.poll_error = error{code::permission_denied, "not allowed"};
  run(4s);
  REQUIRE(problem_titles() == strings{"The dashboard has no data from cart-1, cart-2 and cart-3"});
  CHECK(problems.active()[0].detail.ends_with("Allow this gateway's node to call that method."));
}

TEST_CASE_FIXTURE(cart_cluster, "a store problem ends with the first response of the restarted node") {
  hosted("cart-1").store_problem = "the actor store is unavailable";
  run(14s);
  REQUIRE(problem_titles() == strings{"shop.Cart cannot serve its actors"});
  restart("cart-1");
  nodes["cart-1"].status.uptime = 5s;
  run(2s);
  CHECK(problem_titles() == strings{"cart-1 has restarted"});
}

TEST_CASE_FIXTURE(cart_cluster, "a gateway that is cut off lists that problem first") {
  SUBCASE("gossip reports it") { connectivity_problem = "most members do not respond"; }
  SUBCASE("no node responds to polls") {
    for (auto& [name, node] : nodes) node.poll_error = error{code::deadline_exceeded, "timed out"};
  }
  kill("cart-1");
  run(4s);
  CHECK(problem_titles().front() == "This gateway may be cut off from its cluster");
}

}  // namespace troupe::dashboard::test
