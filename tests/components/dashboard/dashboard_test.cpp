// Tests for the web dashboard and the admin API under /api.
#include <limits>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "cluster_view/status_reader.hpp"
#include "core/api/lab.hpp"
#include "support/raw_http.hpp"
#include "support/scratch_directory.hpp"

using namespace troupe;

namespace {

struct dashboard_fixture {
  dashboard_fixture() {
    lab::host_bench(server, handler_state);
    server.mark_ready();
  }
  raw_http::response get(const std::string& url) const {
    return raw_http::get(*server.gateway_address(), url);
  }

  static node_options options() {
    auto config = lab::options_of("shown");
    config.gateway.listen = "127.0.0.1:0";
    return config;
  }
  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  node server{options()};
};

bool has_substring(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

nlohmann::json dashboard_view(const node& gateway, const std::string& view) {
  return nlohmann::json::parse(raw_http::get(*gateway.gateway_address(), "/api/dashboard/" + view).body);
}

}  // namespace

TEST_CASE_FIXTURE(dashboard_fixture, "the dashboard is self-contained and forbids third-party scripts") {
  const auto page = get("/");
  CHECK(page.status == 200);
  CHECK(has_substring(page.head, "content-type: text/html; charset=utf-8"));
  CHECK(has_substring(page.head, "content-security-policy: default-src 'self'"));
  CHECK(has_substring(page.head, "frame-ancestors 'none'"));
  // Every file that the page references must exist.
  int files = 0;
  for (auto offset = page.body.find("\"page/"); offset != std::string::npos;
       offset = page.body.find("\"page/", offset + 1)) {
    const auto url = page.body.substr(offset + 1, page.body.find('"', offset + 1) - offset - 1);
    CAPTURE(url);
    CHECK(get("/" + url).status == 200);
    ++files;
  }
  CHECK(files >= 2);
  CHECK(get("/page/../server.cpp").status == 404);
  raw_http::connection head(*server.gateway_address());
  head.send("HEAD / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  const auto response = head.read_all();
  CHECK(response.starts_with("HTTP/1.1 200 OK"));
  CHECK(response.ends_with("\r\n\r\n"));  // The response has no body.
}

TEST_CASE_FIXTURE(dashboard_fixture, "the admin API returns JSON for one node or for all nodes") {
  CHECK(has_substring(get("/api/members").body, R"("name":"shown")"));
  CHECK(has_substring(get("/api/node?node=shown").body, R"("name":"shown")"));
  const auto all_nodes = get("/api/services?node=*");
  CHECK(all_nodes.status == 200);
  CHECK(all_nodes.body.starts_with(R"({"shown":{"services":[)"));
  CHECK(
      has_substring(get("/api/explain?message=%7B%22service%22:%22lab.Bench%22%7D").body, R"("candidates")"));
}

TEST_CASE_FIXTURE(dashboard_fixture, "the admin API streams membership events as they happen") {
  raw_http::connection stream(*server.gateway_address());
  stream.send("GET /api/watch HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n");
  CHECK(has_substring(stream.read_until(R"("mode":"ready")"), R"(data: {"number":"1")"));
  const auto joiner = node::join(to_string(server.address()), lab::options_of("guest"));
  CHECK(has_substring(stream.read_until(R"("kind":"joined","name":"guest")"), R"("name":"guest")"));
}

TEST_CASE("a membership watcher sees the node drain and does not delay its shutdown") {
  node watched(lab::options_of("watched"));
  const node watcher(lab::options_of("watcher", {lab::address_of(watched)}));
  auto events = watcher.client<admin::Admin>().watch().to_node(watched.self().node).result().wait();
  REQUIRE(events);
  std::jthread stop_thread([&] { watched.stop(); });
  std::string last_mode;
  while (const auto event = events.next().wait()) last_mode = event->getMode().cStr();
  stop_thread.join();
  CHECK(last_mode == "draining");
}

TEST_CASE_FIXTURE(
    dashboard_fixture,
    "invalid admin queries are rejected with a hint and unauthenticated commands are rejected") {
  CHECK(get("/api/drain").status == 404);
  CHECK(has_substring(get("/api/nothing").body,
                      "the endpoints for this HTTP method are node, members, services"));
  CHECK(has_substring(get("/api/node?node=elsewhere").body, "no live node is named 'elsewhere'"));
  const auto mistyped = get("/api/calls?message=%7B%22limt%22:1%7D");
  CHECK(mistyped.status == 400);
  CHECK(has_substring(mistyped.body, "did you mean 'limit'"));
  CHECK(raw_http::post(*server.gateway_address(), "/api/members", "{}").status == 401);
}

TEST_CASE_FIXTURE(dashboard_fixture,
                  "the gateway records traffic and operator actions while no page is open") {
  const auto bench = server.client<lab::Bench>();
  REQUIRE(bench.echo("hi").result().wait());
  REQUIRE(server.client<admin::Admin>()
              .applyTrafficPolicies([](auto params) {
                auto change = params.initChanges(1)[0];
                change.setService("lab.Bench");
                change.setText("[service.\"lab.Bench\"]\npolicy = \"round_robin\"");
              })
              .result()
              .wait());
  nlohmann::json history;
  REQUIRE(lab::eventually([&] {
    (void)bench.echo("hi").result().wait();
    history = dashboard_view(server, "history?service=lab.Bench");
    return history.contains("requests") && history["requests"].back().is_number() &&
           history["requests"].back() > 0;
  }));
  CHECK(has_substring(history["events"].dump(), "changed the traffic policy of lab.Bench to version 1"));
  CHECK(has_substring(get("/api/trafficPolicies").body, "round_robin"));
  const auto reported = dashboard_view(server, "nodes")["nodes"][0];
  CHECK(reported["memory"] > 1'000'000);
  CHECK(reported["cpu"] > 0);
  // The polls are not calls of the application.
  CHECK_FALSE(has_substring(get("/metrics").body,
                            R"(troupe_client_calls_total{service="troupe.Admin",method="status")"));
}

TEST_CASE_FIXTURE(dashboard_fixture, "the gateway polls slowly unless a page is open") {
  const auto polls = [&] {
    const std::string series =
        R"(troupe_server_requests_total{service="troupe.Admin",method="status",code="OK"} )";
    const auto metrics = get("/metrics").body;
    const auto found = metrics.find(series);
    return found == std::string::npos ? 0 : std::stoi(metrics.substr(found + series.size()));
  };
  REQUIRE(lab::eventually([&] { return polls() > 0; }));
  std::this_thread::sleep_for(3s);
  CHECK(polls() == 1);
  CHECK(dashboard_view(server, "summary")["isStale"] == false);
  CHECK(lab::eventually([&] { return polls() >= 3; }));
}

TEST_CASE("a gateway that only observes the cluster records its membership events") {
  const node seed(lab::options_of("seed"));
  node leaving(lab::options_of("leaving", {lab::address_of(seed)}));
  const auto observer = connect(lab::address_of(seed), dashboard_fixture::options());
  const auto has_event = [&](const char* text) {
    return has_substring(dashboard_view(observer, "nodes")["events"].dump(), text);
  };
  REQUIRE(lab::eventually([&] { return has_event("leaving"); }));
  leaving.stop();
  CHECK(lab::eventually([&] { return has_event("shut down gracefully"); }));
}

TEST_CASE("only admin principals may read the dashboard's views") {
  auto options = dashboard_fixture::options();
  options.gateway.admin_principals = {"operator:*"};
  const scratch_directory scratch;
  options.gateway.tokens =
      scratch.write("tokens", "client:web 0123456789abcdef-web\noperator:ann 0123456789abcdef-ann").string();
  const node gateway(options);
  const auto status_of = [&](const std::string& view, std::initializer_list<std::string> headers) {
    return raw_http::get(*gateway.gateway_address(), "/api/dashboard/" + view, headers).status;
  };
  for (const std::string view : {"summary", "nodes", "history", "service?service=lab.Bench"}) {
    CHECK(status_of(view, {}) == 401);
    CHECK(status_of(view, {"Authorization: Bearer 0123456789abcdef-web"}) == 403);
  }
  CHECK(status_of("summary", {"Authorization: Bearer 0123456789abcdef-ann"}) == 200);
}

TEST_CASE("a gateway without the dashboard serves no page and polls no node") {
  auto options = dashboard_fixture::options();
  options.gateway.dashboard = false;
  const node quiet(options);
  const node polling(dashboard_fixture::options());
  CHECK(raw_http::get(*quiet.gateway_address(), "/").status == 404);
  CHECK(has_substring(dashboard_view(quiet, "summary")["message"], "set gateway.dashboard"));
  REQUIRE(lab::eventually([&] { return dashboard_view(polling, "history")["times"].size() >= 2; }));
  const std::string polls = R"(troupe_server_requests_total{service="troupe.Admin",method="status")";
  CHECK(has_substring(raw_http::get(*polling.gateway_address(), "/metrics").body, polls));
  CHECK_FALSE(has_substring(raw_http::get(*quiet.gateway_address(), "/metrics").body, polls));
}

TEST_CASE("the status of a hostile node is truncated before the dashboard keeps it") {
  capnp::MallocMessageBuilder message;
  auto response = message.initRoot<admin::Admin::StatusResults>();
  auto status = response.initStatus();
  status.setUptimeMicros(UINT64_MAX);
  status.initActions(10'000)[0].setDescription(std::string(100'000, 'x'));
  status.initServices(1);
  auto metrics = status.initMetrics(2);
  metrics[0].setName("server_request_duration_seconds");
  metrics[0].initSeries(1)[0].initBucketCounts(1000).set(999, 1);
  metrics[1].setName("server_requests");
  metrics[1].setLabels({"method", "code"});  // The series have no values for them.
  auto series = metrics[1].initSeries(2);
  series[0].setValue(std::numeric_limits<double>::quiet_NaN());
  series[1].setValue(-1);
  const auto parsed = read_status(response.asReader(), time_point{}).value();
  CHECK(parsed.uptime > 0s);
  CHECK(parsed.actions.size() <= 256);
  CHECK(parsed.actions[0].description.size() <= 1024);
  CHECK(parsed.hosted.at("").counters.totals.calls.total() == 0);
  CHECK(parsed.hosted.at("").counters.totals.calls.executed() == 0);
}
