// Tests for optional fields, wrappers and maps in JSON and in descriptions of a schema.
#include <string>

#include <capnp/serialize-text.h>
#include <doctest/doctest.h>

#include "catalog.capnp.h"
#include "components/reflection/random_schema.hpp"
#include "components/reflection/schema_helpers.hpp"
#include "reflection/schema_text.hpp"
#include "support/contains.hpp"

using namespace troupe;

namespace {

/// Returns a method of `Inventory`, whose schema has been sent as a node sends it to a peer.
const reflection::method_view& inventory_method(const char* name) {
  static const auto view = described::load_interface<catalog::Inventory>("test.Inventory");
  return *view.find(name);
}

capnp::StructSchema stock_type() { return inventory_method("count").params; }

/// Parses a value and encodes it again. Returns the error message if parsing fails.
std::string reencode(const std::string& json, capnp::Type type = stock_type()) {
  capnp::MallocMessageBuilder message;
  const auto value = message.getRoot<capnp::AnyPointer>();
  const auto filled = reflection::fill_item(json, type, value);
  return filled ? reflection::to_json_line(value.asReader(), type).value() : filled.error().message;
}

/// Converts a `Stock` from Cap'n Proto's text format to JSON.
std::string stock_json(const char* text) {
  capnp::MallocMessageBuilder message;
  capnp::TextCodec().decode(text, message.initRoot<capnp::DynamicStruct>(stock_type()));
  return reflection::to_json_line(message.getRoot<capnp::AnyPointer>(), stock_type()).value();
}

}  // namespace

TEST_CASE("a wrapper is its bare value, and is zero if it is null and not optional") {
  CHECK(stock_json("()") == R"({"total":"0"})");
  CHECK(stock_json("(total = (value = 7), limit = (value = 50), box = (content = (value = likeNew)))") ==
        R"({"total":"7","limit":50,"box":{"content":"like-new"}})");
  CHECK(reencode(R"({"total": null, "box": {}})") == R"({"total":"0","box":{"content":"new"}})");
  CHECK(
      contains(reencode(R"({"limit": {"value": 1}})"), "limit must be a number (UInt32), but is an object"));
}

TEST_CASE("an optional field distinguishes absent from empty") {
  const std::string empty = R"({"total":"0","limit":0,"note":"","tags":[]})";
  CHECK(reencode(empty) == empty);
  CHECK(reencode(R"({"limit": null, "note": null, "tags": null})") == R"({"total":"0"})");
}

TEST_CASE("a map is an object with sorted keys, in which the last duplicate counts") {
  CHECK(
      reencode(R"({"shelves": {"10": {"true": "a"}, "-2": {"true": "b"}, "9": {}, "-2": {"false": "c"}}})") ==
      R"({"total":"0","shelves":{"-2":{"false":"c"},"9":{},"10":{"true":"a"}}})");
  CHECK(stock_json("(shelves = (entries = [(), (key = (value = 1), value = (entries = [()]))]))") ==
        R"({"total":"0","shelves":{"0":{},"1":{"false":""}}})");
}

TEST_CASE("an error in a map names the path and the key") {
  CHECK(contains(reencode(R"({"shelves": {"128": {}}})"),
                 R"(shelves has the key "128", but its keys must be integers in the range of Int8)"));
  CHECK(contains(reencode(R"({"shelves": {"1": {"\u001b": ""}}})"),
                 R"(shelves["1"] has the key "\u001b", but its keys must be "true" or "false")"));
  CHECK(contains(reencode(R"({"shelves": {"1": {"true": null}}})"),
                 R"(shelves["1"]["true"] must be a string)"));
  CHECK(contains(reencode(R"({"shelves": []})"), "shelves must be an object, but is an array"));
}

TEST_CASE("a map counts toward the nesting limit with its entries") {
  const auto nest = [](int levels) {
    std::string json = R"({"total":"0"})";
    for (int i = 0; i < levels; ++i) json = R"({"total":"0","parts":{"a":)" + json + "}}";
    return json;
  };
  CHECK(reencode(nest(15)) == nest(15));
  CHECK(contains(reencode(nest(16)), "is nested deeper than 64 levels"));
}

TEST_CASE("a wrapper or a map can be a stream item or the whole of the parameters") {
  CHECK(reencode("0", *inventory_method("watch").result_item_type) == "0");
  const auto& label = inventory_method("label");
  CHECK(reencode(R"({"entries":"x"})", label.params) == R"({"entries":"x"})");
  CHECK(reflection::example_json(label.params) == R"({"key": ""})");
  const described::params params(inventory_method("watch"), "true");
  CHECK(reflection::to_json_text(params.builder.asReader()).value() == "true");
  CHECK(contains(described::params(inventory_method("watch"), "{}").outcome.error().message,
                 "the input must be true or false"));
}

TEST_CASE("descriptions show optional fields, and omit the structs of wrappers and maps") {
  CHECK(contains(inventory_method("count").signature(), "limit :UInt32Value $Troupe.optional, "));
  std::string names;
  for (const auto& line : reflection::types_text({stock_type()})) names += line.substr(0, line.find(' ') + 1);
  CHECK(names == "Box(ConditionValue) Condition Stock ");
  CHECK(reflection::example_json(stock_type())
            .starts_with(R"({"total": 0, "limit": 0, "note": "", "tags": [""], "box": {"content": "new"}, )"
                         R"("shelves": {"0": {"false": ""}}, "parts": {"key": {"total": 0)"));
}

TEST_CASE("a declaration that breaks the rules is an ordinary field or struct") {
  const auto example = [](const std::string& fields, const std::string& types = "") {
    const auto imports =
        contains(fields + types, "Troupe") ? R"(using Troupe = import "/troupe/annotations.capnp";)" : "";
    const auto view =
        random_schema::compile_service(std::string("@0xd5c0f3a1b2e49786;") + imports +
                                       "interface Service { get @0 (" + fields + "); }" + types);
    const auto params = view.find("get")->params;
    CHECK_FALSE(contains(reflection::fields_text(params), "optional"));
    return reencode(reflection::example_json(params), params);
  };
  CHECK(example(R"(a :Bool $Troupe.optional, b :Text = "x" $Troupe.optional)") == R"({"a":false,"b":"x"})");
  CHECK(example("a :A, b :B, c :C",
                "struct A $Troupe.wrapper {} struct B $Troupe.wrapper { value @0 :Text; }"
                "struct C $Troupe.wrapper { value :group { x @0 :Bool; } }") ==
        R"({"a":{},"b":{"value":""},"c":{"value":{"x":false}}})");
  CHECK(example("a :Troupe.Map(Data, Text), b :Troupe.Map(Text, AnyPointer)") ==
        R"({"a":{"entries":[{"key":"","value":""}]},"b":{"entries":[{"key":""}]}})");
  // Other structs with the id of `Troupe.Map`. The last one would be its own value type.
  for (const std::string body :
       {"", "entries @0 :Text;", "entries @0 :List(Text);", "entries @0 :List(Fake(K, V));",
        "entries @0 :List(E); struct E { key @0 :K; value @1 :Fake(K, V); }"})
    CHECK(example("a :Fake(Text, Text)", "struct Fake @0xe1a6c3f8492b7d15 (K, V) {" + body + "}")
              .starts_with(body.empty() ? R"({"a":{})" : R"({"a":{"entries":)"));
}
