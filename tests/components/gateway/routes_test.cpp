// Tests the routes that methods declare with `$Troupe.http`. The guide framework/docs/guides/http-routes.md
// shows excerpts of this file.
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/troupe.hpp>

#include "gateway/route_table.hpp"
#include "routes.troupe.hpp"
#include "support/raw_http.hpp"
#include "support/scratch_directory.hpp"

namespace routes {

using troupe::context, troupe::task;

class library final : public LibraryService {
 public:
  explicit library(std::string* notified) : notified_(*notified) {}

  task<std::string> get(context&, std::string id, Shelf shelf, std::vector<std::string> tags, bool is_lent,
                        std::uint8_t limit) override {
    co_return fmt::format("{} {} {} {} {}", id, shelf, tags.size(), is_lent, limit);
  }
  task<UpdateResults> update(context&, Book book, std::string note) override {
    book.title += note;
    co_return {.book = book};
  }
  task<> notify(context&, troupe::byte_vector payload, std::string signature) override {
    notified_ = signature + ":" + std::string(reinterpret_cast<const char*>(payload.data()), payload.size());
    co_return;
  }
  task<CoverResults> cover(context& ctx, std::string id) override {
    ctx.add_header("cache-control", "max-age=60");
    co_return {.image = troupe::to_bytes(std::string("\n\0\xff", 3)),
               .type = id == "bad" ? "a\r\nb: c" : "image/png"};
  }
  task<> download(context& ctx, std::string path,
                  troupe::sink<troupe::byte_vector, std::string> chunks) override {
    if (path == "missing") throw troupe::application_error(troupe::code::not_found, "no such file");
    ctx.add_header("content-disposition", "attachment");
    co_await chunks.open("text/csv");
    co_await chunks.send(troupe::to_bytes(path));
    if (path == "broken") throw std::runtime_error("the disk has failed");
  }
  task<std::uint32_t> upload(context&, std::string path,
                             troupe::source<troupe::byte_vector> chunks) override {
    auto size = path.size();
    while (const auto chunk = co_await chunks.next()) size += chunk->size();
    co_return static_cast<std::uint32_t>(size);
  }
  task<std::string> newest(context&) override { co_return "Emma"; }
  task<> burn(context&, std::string) override { co_return; }

 private:
  std::string& notified_;
};

struct routed_node {
  routed_node() {
    server.host<library>({}, &notified);
    server.mark_ready();
  }
  troupe::node_options make_options() const {
    directory.write("tokens", "client:web client-0123456789abcdef\noperator:ann operator-0123456789abcdef\n");
    troupe::node_options options;
    options.log.level = "off";
    options.gateway.listen = "127.0.0.1:0";
    options.gateway.tokens = (directory.path() / "tokens").string();
    options.gateway.cors_origins = {"https://shop.example"};
    return options;
  }
  /// `headers` are complete lines. `token` is "client", "operator" or empty.
  raw_http::response send(const std::string& request, const std::string& body = "", std::string headers = "",
                          const std::string& token = "client") const {
    if (!token.empty()) headers += "Authorization: Bearer " + token + "-0123456789abcdef\r\n";
    return raw_http::send_raw(*server.gateway_address(),
                              request + " HTTP/1.1\r\nHost: localhost\r\n" + headers +
                                  "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  }
  nlohmann::json fetch(const std::string& request, const std::string& body = "") const {
    const auto reply = send(request, body, "Content-Type: application/json\r\n");
    REQUIRE_MESSAGE(reply.status == 200, reply.body);
    return nlohmann::json::parse(reply.body);
  }

  scratch_directory directory;
  std::string notified;
  troupe::node server{make_options()};
};

bool has_text(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

TEST_CASE_FIXTURE(routed_node, "a route takes its parameters from the path and the query") {
  CHECK(fetch("GET /books/a%20b+c?shelf=poetry&tags=x&tags=y&isLent=true&limit=7")["summary"] ==
        "a b+c poetry 2 true 7");
  CHECK(fetch("GET /books/%22,%22limit%22:9")["summary"] == R"(","limit":9 fiction 0 false 0)");
  CHECK(fetch("GET /books/newest")["title"] == "Emma");
  CHECK(fetch("GET /api/v1/newest")["title"] == "Emma");
  for (const std::string query :
       {"limit=256", "limit=1&limit=2", "id=other", "colour=red", "isLent=yes", "tags=%ff"})
    CHECK_MESSAGE(send("GET /books/a?" + query).status == 400, query);
  CHECK(send("GET /books/a", "body").status == 400);
  CHECK(send("PATCH /books/a").status == 405);
  CHECK(send("HEAD /books/a").status == 200);
}

TEST_CASE_FIXTURE(routed_node,
                  "a route's body and response can be one field, and the path overrides the body") {
  CHECK(fetch("PUT /books/a?note=!", R"({"id": "b", "title": "Emma"})").dump() ==
        R"({"id":"a","title":"Emma!"})");
  CHECK(send("PUT /books/a", R"({}, "note": "x")", "Content-Type: application/json\r\n").status == 400);
  CHECK(send("PUT /books/a", "{}", "Content-Type: text/plain\r\n").status == 415);
}

TEST_CASE_FIXTURE(routed_node, "a raw body arrives and leaves unchanged") {
  const std::string payload("a=1& {\0\xff}\n", 10);
  CHECK(send("POST /webhooks/payments", payload, "X-Signature: s1\r\n", "").status == 200);
  CHECK(notified == "s1:" + payload);
  const auto cover = send("GET /books/a/cover", "", "Accept-Encoding: gzip\r\n");
  CHECK(cover.body == std::string("\n\0\xff", 3));
  CHECK(has_text(cover.head, "content-type: image/png"));
  CHECK(has_text(cover.head, "cache-control: max-age=60"));
  CHECK(send("GET /books/bad/cover").status == 500);
  CHECK(fetch("PUT /files/a/b", std::string(300'000, 'x'))["size"] == 300'003);
}

TEST_CASE_FIXTURE(routed_node, "a download is complete only if its handler has succeeded") {
  const auto whole = send("GET /files/2027/sales.csv");
  CHECK(has_text(whole.head, "content-type: text/csv"));
  CHECK(has_text(whole.head, "x-content-type-options: nosniff"));
  CHECK(whole.body == "e\r\n2027/sales.csv\r\n0\r\n\r\n");
  const auto broken = send("GET /files/broken");
  CHECK_FALSE(broken.body.ends_with("0\r\n\r\n"));
  CHECK_FALSE(has_text(broken.body, "error"));
  CHECK(send("GET /files/missing").status == 404);
}

TEST_CASE_FIXTURE(routed_node, "no spelling of a route avoids authentication or a rule") {
  CHECK(send("DELETE /books/a", "", "", "operator").status == 200);
  CHECK(send("POST /books/a:burn", "", "", "operator").status == 200);
  for (const std::string request : {"DELETE /books/a", "DELETE /%62ooks/a", "POST /books/a:%62urn"}) {
    CHECK_MESSAGE(send(request).status == 403, request);
    CHECK_MESSAGE(send(request, "", "", "").status == 401, request);
  }
  for (const std::string request :
       {"DELETE /books/a/", "DELETE //books/a", "DELETE /webhooks/../books/a", "DELETE /books%2Fa",
        "DELETE /BOOKS/a", "POST /books/a%3Aburn", "POST /audit"}) {
    CHECK_MESSAGE(send(request, "", "", "operator").status >= 404, request);
    CHECK_MESSAGE(send(request, "", "", "").status >= 401, request);
  }
}

TEST_CASE_FIXTURE(routed_node, "another site's page can use a route only if CORS allows it") {
  CHECK(send("POST /webhooks/payments", "a=1", "Origin: https://evil.example\r\n", "").status == 403);
  CHECK(send("POST /webhooks/payments", "a=1", "Origin: https://shop.example\r\n", "").status == 200);
  const auto preflight = send("OPTIONS /books/a", "",
                              "Origin: https://shop.example\r\nAccess-Control-Request-Method: DELETE\r\n");
  CHECK(has_text(preflight.head, "access-control-allow-methods: DELETE"));
}

TEST_CASE_FIXTURE(routed_node, "metrics and OpenAPI cover routes") {
  for (const std::string id : {"first", "second"}) (void)fetch("GET /books/" + id);
  const auto metrics = send("GET /metrics", "", "", "operator").body;
  CHECK(has_text(metrics,
                 R"(service="routes.Library",method="get",status="200",code="OK",reason="completed"} 2)"));
  const auto paths = fetch("GET /openapi.json")["paths"];
  CHECK(paths["/books/{id}"]["get"]["parameters"].size() == 5);
  CHECK(paths["/webhooks/payments"]["post"]["requestBody"]["content"].contains("*/*"));
  CHECK_FALSE(paths.contains("/audit"));
}

TEST_CASE("a route stays with its service if another one declares it too") {
  using troupe::gateway::route_table, troupe::reflection::interface_view;
  const auto service = [](const char* name) {
    return std::make_shared<const troupe::gateway::exposed_service>(
        std::make_shared<interface_view>(
            interface_view::load(name, capnp::Schema::from<zero_copy::Library>()).value()),
        std::vector<std::string>());
  };
  const auto owner_in = [](const route_table& table) {
    const auto route = table.find("GET", "/books/a").value().route;
    return route->is_refused ? "refused" : route->service->service();
  };
  const auto older = service("b.Old"), newer = service("a.New");
  const route_table alone({{older}}, nullptr), both({{newer}, {older}}, &alone);
  CHECK(alone.problems().empty());
  CHECK(owner_in(both) == "b.Old");
  CHECK(has_text(both.problems().front(), "of a.New.get is refused"));
  CHECK(owner_in(route_table({{newer}, {older}}, nullptr)) == "refused");
  CHECK(owner_in(route_table({{newer, false}, {older}}, nullptr)) == "b.Old");
  CHECK(owner_in(route_table({{newer}, {older, false}}, &both)) == "b.Old");  // as during a restart
  CHECK(owner_in(route_table({{newer}, {older, false, true}}, &both)) == "a.New");
}

}  // namespace routes
