// Tests for the web dashboard and the admin API under /api.
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "api/lab.hpp"
#include "gateway/http.hpp"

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
  CHECK(has_substring(get("/api/members").body, R"("name": "shown")"));
  CHECK(has_substring(get("/api/node?node=shown").body, R"("name": "shown")"));
  const auto all_nodes = get("/api/services?node=*");
  CHECK(all_nodes.status == 200);
  CHECK(all_nodes.body.starts_with(R"({"shown": {"services": [)"));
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
  auto events = watcher.client<admin::Admin>().watch().to_node(watched.self().node).wait();
  REQUIRE(events);
  std::thread stop_thread([&] { watched.stop(); });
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
  CHECK(raw_http::post(*server.gateway_address(), "/api/members", "{}").status == 403);
}
