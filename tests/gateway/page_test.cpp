// What a browser gets of a gateway: the page, and what nodes tell about themselves.
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "api/lab.hpp"
#include "gateway/http.hpp"

using namespace troupe;

namespace {

struct shown_node {
  shown_node() {
    lab::host_bench(served, told);
    served.mark_ready();
  }
  http::answer get(const std::string& url) const { return http::get(*served.gateway_address(), url); }

  static node_options options() {
    auto made = lab::options_of("shown");
    made.gateway.listen = "127.0.0.1:0";
    return made;
  }
  std::shared_ptr<lab::notes> told = std::make_shared<lab::notes>();
  node served{options()};
};

bool has(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE_FIXTURE(shown_node, "the page brings all that it needs, and runs nobody else's scripts") {
  const auto page = get("/");
  CHECK(page.status == 200);
  CHECK(has(page.head, "Content-Type: text/html; charset=utf-8"));
  CHECK(has(page.head, "Content-Security-Policy: default-src 'self'"));
  CHECK(has(page.head, "frame-ancestors 'none'"));
  // Each file that it names is there.
  int files = 0;
  for (auto at = page.body.find("\"/page/"); at != std::string::npos;
       at = page.body.find("\"/page/", at + 1)) {
    const auto url = page.body.substr(at + 1, page.body.find('"', at + 1) - at - 1);
    CAPTURE(url);
    CHECK(get(url).status == 200);
    ++files;
  }
  CHECK(files >= 2);
  CHECK(get("/page/../server.cpp").status == 404);
  http::connection head(*served.gateway_address());
  head.send("HEAD / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  const auto said = head.read_all();
  CHECK(said.starts_with("HTTP/1.1 200 OK"));
  CHECK(said.ends_with("\r\n\r\n"));  // without a body
}

TEST_CASE_FIXTURE(shown_node, "what a node tells about itself is there as JSON, of one and of all") {
  CHECK(has(get("/api/members").body, R"("name": "shown")"));
  CHECK(has(get("/api/node?node=shown").body, R"("name": "shown")"));
  const auto all = get("/api/services?node=*");
  CHECK(all.status == 200);
  CHECK(all.body.starts_with(R"({"shown": {"services": [)"));
  CHECK(has(get("/api/explain?message=%7B%22service%22:%22lab.Bench%22%7D").body, R"("candidates")"));
}

TEST_CASE_FIXTURE(shown_node, "what happens to members is told as it happens") {
  http::connection watching(*served.gateway_address());
  watching.send("GET /api/watch HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n");
  CHECK(has(watching.read_until(R"("mode":"ready")"), R"(data: {"number":"1")"));
  const auto guest = node::join(to_string(served.address()), lab::options_of("guest"));
  CHECK(has(watching.read_until(R"("kind":"joined","name":"guest")"), R"("name":"guest")"));
}

TEST_CASE("who watches members hears that the node drains, and does not hold that up") {
  node watched(lab::options_of("watched"));
  const node watcher(lab::options_of("watcher", {lab::address_of(watched)}));
  auto events = watcher.client<admin::Admin>().watch().to_node(watched.self().node).wait();
  REQUIRE(events);
  std::thread stopping([&] { watched.stop(); });
  std::string last;
  while (const auto one = events.next().wait()) last = one->getMode().cStr();
  stopping.join();
  CHECK(last == "draining");
}

TEST_CASE_FIXTURE(shown_node, "what is asked wrongly, or is an order, is refused with what there is") {
  CHECK(get("/api/drain").status == 404);
  CHECK(has(get("/api/nothing").body, "there are node, members, services"));
  CHECK(has(get("/api/node?node=elsewhere").body, "no node 'elsewhere' is there"));
  const auto mistyped = get("/api/calls?message=%7B%22limt%22:1%7D");
  CHECK(mistyped.status == 400);
  CHECK(has(mistyped.body, "did you mean 'limit'"));
  CHECK(http::post(*served.gateway_address(), "/api/members", "{}").status == 403);
}
