// Tests for the rules of framework/docs/reference/json-mapping.md, and for round trips through JSON.
#include <cstdint>
#include <stdexcept>
#include <string>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/reflection/json.hpp>

#include "catalog.capnp.h"
#include "components/reflection/random_schema.hpp"
#include "components/reflection/schema_helpers.hpp"
#include "reflection/schema_text.hpp"

using namespace troupe;

namespace {

/// Parses the parameters of `Catalog.save` and encodes them again. Returns the error message if parsing
/// fails.
std::string normalize_params(const std::string& json) {
  static const auto view = described::load_interface<catalog::Catalog>("test.Catalog");
  const auto& method = *view.find("save");
  described::params params(method, json);
  if (!params.outcome) return params.outcome.error().message;
  return reflection::to_json_line(params.message.getRoot<capnp::AnyPointer>(), method.params).value();
}

/// Returns the normal form of a product's price.
std::string normalize_price(const std::string& price) {
  const auto json = normalize_params(R"({"product": {"price_tag": )" + price + "}}");
  const std::string key = R"("price_tag":)";
  REQUIRE_MESSAGE(json.find(key) != std::string::npos, json);
  const auto start = json.find(key) + key.size();
  return json.substr(start, json.size() - start - 2);
}

std::string schema_error(const std::string& declarations) {
  try {
    random_schema::compile_service(R"(@0xd5c0f3a1b2e49786; using Json = import "/capnp/compat/json.capnp";
        interface Service { get @0 (value :Value); })" +
                                   declarations);
    return "";
  } catch (const std::runtime_error& failure) {
    const std::string message = failure.what();
    return message.substr(0, message.find('\n'));
  }
}

void check_json_round_trip(capnp::Type type, random_source& random) {
  capnp::MallocMessageBuilder original_message, copy_message;
  auto original = original_message.getRoot<capnp::AnyPointer>();
  auto copy = copy_message.getRoot<capnp::AnyPointer>();
  random_schema::fill_item(original, type, random);
  const auto value = random_schema::read_item(original, type);
  const bool is_pretty = type.isStruct() && random.below(2) == 0;
  const auto json = (is_pretty ? reflection::to_json_text(value.as<capnp::DynamicStruct>())
                               : reflection::to_json_line(original, type))
                        .value();
  CAPTURE(json);
  const auto filled = reflection::fill_item(json, type, copy);
  REQUIRE_MESSAGE(filled, (filled ? "" : filled.error().message));
  REQUIRE(random_schema::find_difference(value, random_schema::read_item(copy, type)) == "");
}

}  // namespace

TEST_CASE("random values of random schemas are unchanged by a round trip through JSON") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    const auto service = random_schema::generate_service(seed, {.has_opaque_fields = seed % 2 == 0});
    CAPTURE(service.text);
    random_source random(seed);
    for (const auto& method : service.view.methods()) {
      CAPTURE(method.info.name);
      const described::params example(method, reflection::example_json(method.params));
      REQUIRE_MESSAGE(example.outcome, (example.outcome ? "" : example.outcome.error().message));
      for (int i = 0; i < 4; ++i) {
        check_json_round_trip(method.params, random);
        check_json_round_trip(method.results, random);
        if (method.param_item_type) check_json_round_trip(*method.param_item_type, random);
        if (method.result_item_type) check_json_round_trip(*method.result_item_type, random);
      }
    }
  }
}

TEST_CASE("$Json.name renames fields, unions and enumerants, and input may use either name") {
  const std::string renamed =
      R"({"product":{"product_id":"7","label":"tea","condition":"like-new","price_tag":{"on_request":"call"}}})";
  CHECK(normalize_params(renamed) == renamed);
  CHECK(
      normalize_params(
          R"({"product":{"productId":7,"label":"tea","condition":"likeNew","price":{"onRequest":"call"}}})") ==
      renamed);
  CHECK(normalize_params(R"({"product":{"product_di":7}})").find("did you mean 'product_id'") !=
        std::string::npos);
}

TEST_CASE("a JSON name takes priority over another field's name in the schema") {
  const auto view = random_schema::compile_service(R"(@0xd5c0f3a1b2e49786;
      using Json = import "/capnp/compat/json.capnp";
      struct Swapped { a @0 :UInt8 $Json.name("b"); b @1 :UInt8 $Json.name("a"); }
      interface Service { get @0 Swapped -> (); })");
  const described::params params(*view.find("get"), R"({"a": 1, "b": 2})");
  REQUIRE(params.outcome);
  CHECK(params.builder.asReader().get("a").as<int>() == 2);
  CHECK(params.builder.asReader().get("b").as<int>() == 1);
}

TEST_CASE("a schema with ambiguous or unprintable JSON names is rejected") {
  CHECK(schema_error(R"(struct Value { a @0 :Text $Json.name("b"); b @1 :Text; })")
            .ends_with("Value: two members have the JSON name 'b'; change the $Json.name of one"));
  CHECK(schema_error(R"(enum Value { a @0 $Json.name("c"); b @1 $Json.name("c"); })")
            .ends_with("Value: two members have the JSON name 'c'; change the $Json.name of one"));
  CHECK(schema_error(R"(struct Value { a @0 :Text $Json.name("\x1b"); })")
            .ends_with("Value: the $Json.name of a is not printable text of 1 to 256 bytes"));
  CHECK(schema_error(R"(struct Value { a @0 :Text; inner :group { b @1 :Text $Json.name("a"); } })") == "");
}

TEST_CASE("output includes defaults, and omits null pointers that have none") {
  CHECK(normalize_params("{}") == "{}");
  CHECK(normalize_params(R"({"product": {}})") ==
        R"({"product":{"product_id":"0","label":"plain","condition":"like-new","price_tag":{"free":null}}})");
  CHECK(normalize_params(R"({"chain": {}})") ==
        R"({"chain":{"length":1,"tags":["a"],"next":{"length":2,"tags":["a"]}}})");
}

TEST_CASE("null for a field is the same as omitting the field") {
  CHECK(normalize_params(R"({"product": null, "tags": null})") == "{}");
  CHECK(normalize_params(R"({"product": {"product_id": null, "label": null, "note": null, "condition": null,
                                         "price_tag": null}})") == normalize_params(R"({"product": {}})"));
  CHECK(normalize_params(R"({"tags": [null]})").find("tags[0] must be a string") != std::string::npos);
}

TEST_CASE("null selects a union member only if the member is alone and can be null") {
  CHECK(normalize_price(R"({"on_request": null})") == R"({"on_request":null})");
  CHECK(normalize_price(R"({"cents": null})") == R"({"free":null})");
  CHECK(normalize_price(R"({"free": null, "cents": 5, "on_request": null})") == R"({"cents":5})");
  CHECK(normalize_price(R"({"free": null, "cents": null, "on_request": null})") == R"({"free":null})");
}

TEST_CASE("an AnyPointer is omitted, and the other fields are converted") {
  capnp::MallocMessageBuilder message;
  auto attachment = message.initRoot<catalog::Attachment>();
  attachment.setName("photo");
  attachment.getContent().setAs<capnp::Text>("hidden");
  attachment.initExtra().setAs<capnp::Text>("hidden");
  CHECK(reflection::to_json_text(attachment.asReader()).value() == R"({"name": "photo", "extra": null})");
  const std::string params = R"({"attachment":{"name":"photo","extra":null}})";
  CHECK(normalize_params(params) == params);
}

TEST_CASE("groups do not count toward the nesting limit") {
  std::string expression = R"({"kind":{"zero":null}})";
  for (int i = 0; i < 60; ++i) expression = R"({"kind":{"successor":{"operand":)" + expression + "}}}";
  const auto params = R"({"expression":)" + expression + "}";
  CHECK(normalize_params(params) == params);
}
