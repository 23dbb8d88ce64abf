// Tests that a gateway shows external clients only the exposed methods, and no internals in errors. The guide
// framework/docs/guides/public-api.md shows excerpts of this file.
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/troupe.hpp>

#include "gateway/config/options.hpp"
#include "gateway/error_filter.hpp"
#include "gateway/exposed_service.hpp"
#include "public_api.troupe.hpp"
#include "support/raw_http.hpp"
#include "support/scratch_directory.hpp"

namespace public_api {

using namespace std::chrono_literals;
using troupe::code;

/// Fails in the way that `item` selects. Only the word "secret" must stay inside the cluster.
troupe::task<> fail_for(troupe::context& ctx, std::string item) {
  if (item == "exception") throw std::runtime_error("secret");
  if (item == "framework") throw troupe::framework_error(code::aborted, "secret");
  if (item == "error") co_return ctx.fail(troupe::error{code::aborted, "secret"});
  if (item == "thrown") throw troupe::application_error(code::not_found, "sold out");
  if (item == "tea") co_return ctx.fail(code::not_found, "sold out");
}

class stock final : public StockService {
  troupe::task<> reserve(troupe::context& ctx, std::string item) override { return fail_for(ctx, item); }
};

class orders final : public OrdersService {
 public:
  explicit orders(troupe::client<Stock> stock_client) : stock_(std::move(stock_client)) {}

  troupe::task<> place(troupe::context& ctx, std::string item) override {
    if (item.empty())
      co_return ctx.fail(troupe::code::invalid_argument, "choose an item");  // shown to the client
    const auto reply = co_await stock_.reserve(ctx, item).result();
    if (!reply) co_return ctx.fail(reply.error());  // the client gets only the code
  }

  troupe::task<> track(troupe::context& ctx, std::string item, troupe::sink<std::string> steps) override {
    if (item == "early") throw std::runtime_error("secret");
    co_await steps.send("packed");
    co_await fail_for(ctx, item);
  }

  troupe::task<> upload(troupe::context& ctx, std::string item,
                        troupe::source<troupe::byte_vector> lines) override {
    if (item == "early") throw std::runtime_error("secret");
    (void)co_await lines.next();
    co_await fail_for(ctx, item);
  }

 private:
  troupe::client<Stock> stock_;
};

bool mentions(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

std::string renamed(std::string text, const std::string& from, const std::string& to) {
  const auto position = text.find(from);
  return position == std::string::npos ? text : text.replace(position, from.size(), to);
}

/// Returns the names of the methods of `Interface` that are exposed, given the option `gateway.expose`.
template <class Interface>
std::string exposed_methods(const std::vector<std::string>& patterns = {}) {
  using troupe::reflection::interface_view;
  const troupe::gateway::exposed_service service(
      std::make_shared<interface_view>(interface_view::load("a.B", capnp::Schema::from<Interface>()).value()),
      patterns);
  std::string names;
  for (const auto& method : service.methods()) names += (names.empty() ? "" : " ") + method.info.name;
  return names;
}

constexpr const char* client_token = "Authorization: Bearer client-0123456789abcdef";
constexpr const char* operator_token = "Authorization: Bearer operator-0123456789abcdef";

/// A node that hosts `shop.Orders` and `shop.Stock`, and whose gateway has the default surface.
struct shop {
  shop() {
    server.host<stock>();
    server.host<orders>({}, server.client<Stock>());
    server.mark_ready();
  }
  troupe::node_options make_options() const {
    directory.write("tokens", "client:web client-0123456789abcdef\noperator:ann operator-0123456789abcdef\n");
    troupe::node_options options;
    options.name = "secret-node";
    options.log.level = "off";
    options.gateway.listen = options.gateway.metrics_listen = "127.0.0.1:0";
    options.gateway.tokens = (directory.path() / "tokens").string();
    options.gateway.allow_anonymous = true;
    return options;
  }
  raw_http::response get(const std::string& path, const std::string& header = client_token) const {
    return raw_http::get(*server.gateway_address(), path, {header});
  }
  raw_http::response post(const std::string& path, const std::string& item = "",
                          const std::string& header = client_token) const {
    return raw_http::post(*server.gateway_address(), path, R"({"item": ")" + item + "\"}",
                          {header, "Connect-Timeout-Ms: 20000"});
  }
  raw_http::response upload(const std::string& item) const {
    return raw_http::send_raw(*server.gateway_address(),
                              "POST /shop.Orders/upload?message=%7B%22item%22:%22" + item +
                                  "%22%7D HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n"
                                  "Content-Type: application/octet-stream\r\n\r\nx");
  }

  scratch_directory directory;
  troupe::node server{make_options()};
};

TEST_CASE("the idempotency key of an anonymous client must be long enough to be random") {
  const shop cluster;
  const auto place = [&](const std::string& key, const std::string& credentials) {
    return raw_http::post(*cluster.server.gateway_address(), "/shop.Orders/place", R"({"item": "cup"})",
                          {"Idempotency-Key: " + key, credentials, "Connect-Timeout-Ms: 20000"});
  };
  const auto refused = place("1", "Accept: */*");
  CHECK(refused.status == 400);
  CHECK(mentions(refused.body, "at least 16 characters"));
  CHECK(place("8e03978e40d54a2c", "Accept: */*").status == 200);
  CHECK(place("1", client_token).status == 200);
}

TEST_CASE("the annotation decides whether a method is exposed and gateway.expose decides for the others") {
  CHECK(exposed_methods<zero_copy::Stock>() == "");
  CHECK(exposed_methods<zero_copy::Stock>({"a.B.watch", "a.C.*"}) == "watch");
  CHECK(exposed_methods<zero_copy::Stock>({"a.*"}) == "reserve watch");
  CHECK(exposed_methods<zero_copy::Orders>() == "place track upload");
  CHECK(exposed_methods<zero_copy::Orders>({"*", "a.B.purge"}) == "place track upload");
}

TEST_CASE("an interface can hide the methods that it inherits but cannot expose them") {
  CHECK(exposed_methods<zero_copy::Open>() == "own marked");
  CHECK(exposed_methods<zero_copy::Closed>({"*"}) == "exception");
  CHECK(exposed_methods<zero_copy::Diamond>({"*"}) == "exception");
}

TEST_CASE("a pattern in gateway.expose that cannot match a method is rejected") {
  const auto status = troupe::gateway::validate_options({{.expose = {"shop.Cart"}}});
  REQUIRE(!status);
  CHECK(mentions(status.error().message, "SERVICE.*"));
}

TEST_CASE_FIXTURE(shop, "a hidden method or service gets the same response as one that does not exist") {
  CHECK(post("/shop.Orders/place", "cake").status == 200);
  for (const auto* token : {client_token, operator_token}) {
    const auto method = post("/shop.Orders/purge", "", token);
    CHECK(method.status == 404);
    CHECK(renamed(method.body, "purge", "purgx") == post("/shop.Orders/purgx", "", token).body);
    for (const std::string name : {"reserve", "watch"}) {
      const auto service = post("/shop.Stock/" + name, "", token);
      CHECK(service.status == 503);
      CHECK(renamed(service.body, "Stock", "Stocx") == post("/shop.Stocx/" + name, "", token).body);
    }
  }
  CHECK(mentions(post("/shop.Order/place").body, "did you mean 'shop.Orders'"));
  CHECK(mentions(post("/shop.Orders/plaze").body, "did you mean 'place'"));
}

TEST_CASE_FIXTURE(shop, "OpenAPI omits hidden methods and the types that only they use") {
  const auto document = get("/openapi.json").body;
  CHECK(mentions(document, "/shop.Orders/place"));
  for (const auto* hidden : {"purge", "PurgeReport", "Stock"})
    CHECK_MESSAGE(!mentions(document, hidden), hidden);
}

TEST_CASE_FIXTURE(shop, "only the monitoring port reports the health of a hidden service") {
  for (const std::string check : {"/live/", "/ready/"}) {
    CHECK(get(check + "shop.Orders").status == 200);
    CHECK(get(check + "shop.Stock").status == 503);
    CHECK(get(check + "shop.Stock").body == get(check + "shop.Nothing").body);
    CHECK(raw_http::get(*server.metrics_address(), check + "shop.Stock").status == 200);
  }
}

TEST_CASE_FIXTURE(shop, "only operators may use the admin API and the metrics on the gateway's port") {
  for (const auto* path : {"/api/services", "/api/members", "/metrics"}) {
    CAPTURE(path);
    CHECK(raw_http::get(*server.gateway_address(), path).status == 401);
    CHECK(get(path).status == 403);
    CHECK(get(path, operator_token).status == 200);
  }
}

TEST_CASE_FIXTURE(shop, "a client sees the messages that handlers wrote for their callers") {
  CHECK(mentions(post("/shop.Orders/place").body, R"("message":"choose an item")"));
  for (const auto* item : {"tea", "thrown"})
    for (const auto& response : {post("/shop.Orders/track", item), upload(item)}) {
      CHECK_MESSAGE(mentions(response.body, R"({"code":"not_found","message":"sold out)"), response.body);
      CHECK(!mentions(response.head + response.body, "secret"));
    }
}

TEST_CASE_FIXTURE(shop, "only an operator sees a message that a handler passes on from another service") {
  for (const auto* item : {"tea", "thrown"}) {
    CHECK(post("/shop.Orders/place", item)
              .body.starts_with(R"({"code":"not_found","message":"the call failed")"));
    CHECK(mentions(post("/shop.Orders/place", item, operator_token).body, "sold out"));
  }
}

TEST_CASE_FIXTURE(shop, "a client sees only the code and the call ID of any other error") {
  std::vector responses = {post("/shop.Orders/track", "early"), upload("early")};
  for (const auto* item : {"exception", "framework", "error"})
    responses.insert(responses.end(),
                     {post("/shop.Orders/place", item), post("/shop.Orders/track", item), upload(item)});
  for (const auto& response : responses) {
    CAPTURE(response.body);
    CHECK(!mentions(response.head + response.body, "secret"));
    CHECK(mentions(response.body, R"("call":")"));
    CHECK(!mentions(response.body, R"("call":"")"));
  }
  const auto failure = nlohmann::json::parse(post("/shop.Orders/place", "exception").body);
  CHECK(failure.at("code") == "internal");
  const std::string call_id = failure.at("details").at(0).at("debug").at("call");
  const auto record = get("/api/explainCall?message=%7B%22call%22:%22" + call_id + "%22%7D", operator_token);
  CHECK_MESSAGE(mentions(record.body, "secret-node"), record.body);
}

TEST_CASE_FIXTURE(shop, "an operator sees the full error") {
  const auto response = post("/shop.Orders/place", "exception", operator_token);
  CHECK(mentions(response.body, "the handler threw"));
  CHECK(mentions(response.body, R"("node":"secret-node")"));
}

TEST_CASE("an error is logged only if its message is hidden from the client") {
  std::string log;
  const troupe::gateway::error_filter::logger logger = [&log](const std::string& line) { log += line; };
  const troupe::gateway::error_filter errors({}, "client:operator", logger);
  troupe::call_error failure;
  failure.message = "secret";
  failure.call_id = "abc-1";
  failure.is_message_public = true;
  CHECK(errors.apply(failure).message == "secret");
  CHECK(log.empty());
  failure.is_message_public = false;
  CHECK(errors.apply(failure).message == "the call failed");
  CHECK(mentions(log, "secret"));
  CHECK(mentions(log, "abc-1"));
}

}  // namespace public_api
