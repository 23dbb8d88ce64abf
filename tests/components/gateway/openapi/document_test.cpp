// Tests for the structure of the OpenAPI document: its component names, operations and security schemes.
#include <string>

#include <doctest/doctest.h>

#include <troupe/reflection/interface_view.hpp>

#include "catalog.capnp.h"
#include "components/gateway/openapi/openapi_helpers.hpp"
#include "components/reflection/random_schema.hpp"

using namespace troupe;
using json = nlohmann::json;

namespace {

json catalog_document(const gateway::openapi_options& options = {}) {
  auto view = reflection::interface_view::load("test.Catalog", capnp::Schema::from<catalog::Catalog>());
  return openapi::generate({openapi::expose(*std::move(view))}, options);
}

json reference_to(const std::string& name) { return {{"$ref", "#/components/schemas/" + name}}; }

/// Returns a service whose `Order` contains an `Item` with the given fields.
gateway::service_ptr order_service(const std::string& name, const std::string& item_fields) {
  const auto text = "@0xd5c0f3a1b2e49786; struct Item { " + item_fields +
                    " } struct Order { items @0 :List(Item); next @1 :Order; }"
                    " interface Service { get @0 () -> Order; }";
  return openapi::expose(random_schema::compile_service(text, name));
}

const json& results_schema(const json& document, const std::string& path) {
  return document.at("paths").at(path).at(
      "/post/responses/200/content/application~1json/schema"_json_pointer);
}

}  // namespace

TEST_CASE("each instantiation of a generic struct has its own component") {
  const auto types = catalog_document().at("components").at("schemas");
  CHECK(types.at("Catalog.save.Results").at("properties") ==
        json{{"name", reference_to("Box_Name")}, {"age", reference_to("Box_Age")}});
  CHECK(types.at("Box_Name").at("properties").at("content") == reference_to("Name"));
  CHECK(types.at("Box_Age").at("properties").at("content") == reference_to("Age"));
}

TEST_CASE("wrappers and maps have no components, and an optional field can be null") {
  auto view = reflection::interface_view::load("test.Inventory", capnp::Schema::from<catalog::Inventory>());
  const auto types = openapi::generate({openapi::expose(*std::move(view))}).at("components").at("schemas");
  const auto& stock = types.at("Stock").at("properties");
  CHECK(stock.at("total") == reference_to("troupe.UInt64"));
  CHECK(stock.at("note") == R"({"anyOf": [{"type": "string"}, {"type": "null"}]})"_json);
  CHECK(stock.at("parts") == json{{"type", "object"}, {"additionalProperties", reference_to("Stock")}});
  CHECK(stock.at("/shelves/propertyNames/description"_json_pointer) == "An integer from -128 to 127");
  CHECK(types.at("Box_ConditionValue").at("properties").at("content") == reference_to("Condition"));
  for (const auto* name : {"UInt64Value", "ConditionValue", "Map_Text_Stock"})
    CHECK_FALSE(types.contains(name));
}

TEST_CASE("the fields that every response has are required, unless requests use their struct too") {
  const auto service = openapi::expose(random_schema::compile_service(
      R"(@0xd5c0f3a1b2e49786; struct Shared { id @0 :UInt8; }
         struct Page { total @0 :UInt32; title @1 :Text; first @2 :Shared; union { a @3 :Bool; b @4 :Bool; } }
         interface Service { get @0 () -> Page; put @1 (items :List(Shared)) -> (); })",
      "a.B"));
  const auto types = openapi::generate({service}).at("components").at("schemas");
  CHECK(types.at("Page").at("required").dump() == R"(["total"])");
  CHECK_FALSE(types.at("Shared").contains("required"));
}

TEST_CASE("services share a component only if they have the same version of its type") {
  const auto document =
      openapi::generate({order_service("a.Old", "id @0 :Text;"), order_service("a.Same", "id @0 :Text;"),
                         order_service("a.New", "id @0 :Text; count @1 :UInt8;")});
  CHECK(results_schema(document, "/a.Old/get") == reference_to("Order"));
  CHECK(results_schema(document, "/a.Same/get") == reference_to("Order"));
  CHECK(results_schema(document, "/a.New/get") == reference_to("Order-2"));
  const auto& types = document.at("components").at("schemas");
  CHECK(types.at("Order-2").at("/properties/items/items"_json_pointer) == reference_to("Item-2"));
  CHECK(types.at("Item-2").at("properties").contains("count"));
  CHECK_FALSE(types.at("Item").at("properties").contains("count"));
}

TEST_CASE("types with the same name in different files have different components") {
  const auto service = openapi::expose(random_schema::compile_service(
      R"(@0xd5c0f3a1b2e49786; struct Item { own @0 :Text; }
         interface Service { get @0 () -> (first :Item, second :import "other.capnp".Item); })",
      "a.B", {{"other.capnp", "@0xd5c0f3a1b2e49787; struct Item { imported @0 :Text; }"}}));
  const auto types = openapi::generate({service}).at("components").at("schemas");
  CHECK(types.at("Item").at("properties").contains("own"));
  CHECK(types.at("Item-2").at("properties").contains("imported"));
}

TEST_CASE("a typed error is described, and a struct named Error keeps its name") {
  const auto document = catalog_document();
  const auto error_schema = [&](const std::string& method) {
    return document.at("paths")
        .at("/test.Catalog/" + method)
        .at("/post/responses/default/content/application~1json/schema"_json_pointer);
  };
  CHECK(error_schema("find") == reference_to("troupe.Error"));
  const auto typed = error_schema("save").at("/properties/details/items/oneOf/1/properties"_json_pointer);
  CHECK(typed.at("type").at("const") == "Error");
  CHECK(typed.at("debug") == reference_to("Error"));
  CHECK(document.at("/components/schemas/Error/properties"_json_pointer).contains("line"));
  CHECK(document.at("/components/schemas/troupe.Error/properties"_json_pointer).contains("code"));
}

TEST_CASE("components have the JSON names, the defaults and the unions of their structs") {
  const auto types = catalog_document().at("components").at("schemas");
  const auto& product = types.at("Product").at("properties");
  CHECK(product.at("product_id") == reference_to("troupe.UInt64"));
  CHECK(product.at("label").at("default") == "plain");
  CHECK(product.at("condition").at("default") == "like-new");
  CHECK_FALSE(product.at("note").contains("default"));
  CHECK(product.at("/price_tag/oneOf/2/required/0"_json_pointer) == "on_request");
  CHECK(types.at("/Chain/properties/next/default"_json_pointer) == json{{"length", 2}});
  CHECK_FALSE(types.at("Attachment").at("properties").contains("content"));
}

TEST_CASE("operations have the HTTP methods and media types that the gateway accepts") {
  const auto paths = catalog_document().at("paths");
  CHECK_FALSE(paths.at("/test.Catalog/save").contains("get"));
  const auto& find = paths.at("/test.Catalog/find").at("get");
  CHECK(find.at("/parameters/0/name"_json_pointer) == "message");
  for (const auto* const media_type : {"application/x-ndjson", "text/event-stream"})
    CHECK(find.at("/responses/200/content"_json_pointer).contains(media_type));
  const auto& add = paths.at("/test.Catalog/add");
  CHECK_FALSE(add.contains("get"));  // The method is readOnly, but an upload needs a body.
  CHECK(add.at("/post/parameters/0/name"_json_pointer) == "message");
  CHECK(add.at("/post/requestBody/content"_json_pointer) ==
        json{{"application/x-ndjson", {{"schema", reference_to("Product")}}}});
  CHECK(paths.at("/test.Catalog/attach").at("/post/requestBody/content"_json_pointer) ==
        json{{"application/octet-stream", json::object()}});
  CHECK_FALSE(paths.contains("/test.Catalog/sync"));
}

TEST_CASE("the document describes the gateway's path prefix and authentication") {
  const auto open = catalog_document();
  CHECK_FALSE(open.contains("servers"));
  CHECK_FALSE(open.contains("security"));
  CHECK_FALSE(open.at("components").contains("securitySchemes"));
  CHECK(catalog_document({.path_prefix = "/rpc"}).at("servers").dump() == R"([{"url":"/rpc"}])");

  const auto security = [](const gateway::openapi_options& options) {
    return catalog_document(options).at("security").dump();
  };
  CHECK(security({.accepts_bearer_token = true}) == R"([{"bearerToken":[]},{}])");
  CHECK(security({.accepts_bearer_token = true, .cookie = "session", .allows_anonymous = false}) ==
        R"([{"bearerToken":[]},{"cookie":[]}])");
  CHECK(security(
            {.accepts_bearer_token = true, .requires_client_certificate = true, .allows_anonymous = false}) ==
        R"([{"bearerToken":[],"clientCertificate":[]},{"clientCertificate":[]}])");
  CHECK(catalog_document({.cookie = "session"}).at("/components/securitySchemes/cookie/name"_json_pointer) ==
        "session");
}
