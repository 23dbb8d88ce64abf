// Tests for validating schemas from peers: each kind of corruption is rejected, and large valid schemas
// remain usable.
#include <cstdint>
#include <functional>
#include <limits>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/reflection/json.hpp>

#include "base/escape.hpp"
#include "components/reflection/schema_helpers.hpp"
#include "desk.capnp.h"
#include "reflection/json_document.hpp"
#include "reflection/schema_text.hpp"
#include "wire/annotations.hpp"

using namespace troupe;

namespace {

using node_builder = capnp::schema::Node::Builder;

/// A copy of an interface's schema that a test can modify before loading it.
class peer_schema {
 public:
  explicit peer_schema(capnp::InterfaceSchema interface) : id_(interface.getProto().getId()) {
    const auto schemas = reflection::schema_nodes(interface);
    nodes_ = message_.initRoot<admin::Admin::DescribeResults>().initNodes(capnp::uint(schemas.size()));
    for (capnp::uint i = 0; i < nodes_.size(); ++i) nodes_.setWithCaveats(i, schemas[i].getProto());
  }

  node_builder node(const std::string& name) {
    for (auto candidate : nodes_)
      if (std::string(candidate.getDisplayName().cStr()).ends_with(":" + name)) return candidate;
    throw std::out_of_range(name);
  }
  capnp::schema::Field::Builder field(const std::string& type, const char* name) {
    for (auto candidate : node(type).getStruct().getFields())
      if (candidate.getName().asReader() == name) return candidate;
    throw std::out_of_range(name);
  }
  auto slot(const std::string& type, const char* name) { return field(type, name).getSlot(); }

  /// Replaces the fields of a struct with `count` pointer fields named f0, f1, ...
  void set_pointer_fields(const std::string& type, std::uint16_t count, std::uint64_t field_type) {
    auto shape = node(type).getStruct();
    shape.setDataWordCount(0);
    shape.setPointerCount(count);
    auto fields = shape.initFields(count);
    for (std::uint16_t i = 0; i < count; ++i) {
      fields[i].setName("f" + std::to_string(i));
      fields[i].setCodeOrder(i);
      auto pointer = fields[i].initSlot();
      pointer.setOffset(i);
      pointer.initType().initStruct().setTypeId(field_type);
      pointer.initDefaultValue().initStruct();
    }
  }

  result<reflection::interface_view> load() {
    return reflection::interface_view::load("test.Peer", id_, nodes_.asReader());
  }
  /// Returns the error message from loading the schema, or "loaded" on success.
  std::string load_error() {
    const auto view = load();
    return view ? "loaded" : view.error().message;
  }

 private:
  std::uint64_t id_;
  capnp::MallocMessageBuilder message_;
  capnp::List<capnp::schema::Node>::Builder nodes_;
};

struct schema_damage {
  std::string expected;  // a substring of the expected error message
  std::function<void(peer_schema&)> apply;
};

template <class Interface>
void check_rejected(const std::vector<schema_damage>& cases) {
  for (const auto& damage : cases) {
    peer_schema schema(capnp::Schema::from<Interface>());
    damage.apply(schema);
    const auto message = schema.load_error();
    CAPTURE(damage.expected);
    CAPTURE(message);
    CHECK(message.starts_with("invalid schema for service test.Peer: "));
    CHECK(message.find(damage.expected) != std::string::npos);
    CHECK(escape_control_characters(message) == message);
  }
}

}  // namespace

TEST_CASE("a schema whose fields lie outside their struct or overlap is rejected") {
  check_rejected<desk::zero_copy::Clerk>({
      // These offsets wrap around to 0 in 32-bit arithmetic.
      {"field big has offset 67108864", [](peer_schema& s) { s.slot("Box", "big").setOffset(1u << 26); }},
      {"outside the struct", [](peer_schema& s) { s.slot("Box", "title").setOffset(0xffffffff); }},
      {"the union's tag", [](peer_schema& s) { s.node("Box").getStruct().setDiscriminantOffset(1u << 28); }},
      {"field row has offset", [](peer_schema& s) { s.slot("Sheet.at", "row").setOffset(1000); }},
      {"overlap", [](peer_schema& s) { s.slot("Box", "inner").setOffset(0); }},
      {"overlap", [](peer_schema& s) { s.slot("Box.size", "width").setOffset(0); }},
      {"declares 2", [](peer_schema& s) { s.node("Clerk.pack$Params").getStruct().setDiscriminantCount(2); }},
      {"larger than its fields",
       [](peer_schema& s) { s.node("Clerk.pack$Params").getStruct().setPointerCount(60'000); }},
  });
}

TEST_CASE("a schema with cyclic or foreign groups or with cyclic inheritance is rejected") {
  const auto make_group = [](peer_schema& s, const char* type, const char* field, const char* target) {
    s.field(type, field).initGroup().setTypeId(s.node(target).getId());
  };
  check_rejected<desk::zero_copy::Clerk>({
      {"group of its own", [&](peer_schema& s) { make_group(s, "Box", "flag", "Box"); }},
      {"group of its own", [&](peer_schema& s) { make_group(s, "Box", "flag", "Box.size"); }},
      {"group of its own", [&](peer_schema& s) { make_group(s, "Box", "flag", "Sheet.at"); }},
      {"group of its own", [&](peer_schema& s) { make_group(s, "Sheet.at", "row", "Sheet.at"); }},
      {"group of its own", [](peer_schema& s) { s.node("Sheet.at").getStruct().setDataWordCount(100); }},
      {"does not belong to any struct", [](peer_schema& s) { s.node("Box").getStruct().setIsGroup(true); }},
      {"same id", [](peer_schema& s) { s.node("Sheet").setId(s.node("Box").getId()); }},
      {"inherits from itself",
       [](peer_schema& s) {
         s.node("Clerk").getInterface().initSuperclasses(1)[0].setId(s.node("Clerk").getId());
       }},
  });
}

TEST_CASE("a schema with names that are unsafe to print is rejected") {
  const auto set_policy = [](peer_schema& s) {
    auto annotation = s.node("Clerk").initAnnotations(1)[0];
    annotation.setId(wire::policy_annotation.id);
    annotation.initValue().setText("\x1b[2J");
  };
  check_rejected<desk::zero_copy::Clerk>({
      {"'?[2J' is not an identifier", [](peer_schema& s) { s.field("Box", "big").setName("\x1b[2J"); }},
      {"not an identifier", [](peer_schema& s) { s.field("Box", "big").setName("\xff"); }},
      {"not an identifier", [](peer_schema& s) { s.field("Box", "big").setName(std::string(257, 'a')); }},
      {"not an identifier",
       [](peer_schema& s) { s.node("Paper").getEnum().getEnumerants()[0].setName("\""); }},
      {"not an identifier",
       [](peer_schema& s) { s.node("Clerk").getInterface().getMethods()[0].setName(""); }},
      {"not an identifier", [](peer_schema& s) { s.node("Box").setDisplayNamePrefixLength(1000); }},
      {"not printable", [](peer_schema& s) { s.node("Box").setDisplayName("\xc2\x9b.capnp:Box"); }},
      {"not printable", [](peer_schema& s) { s.node("Box").setDisplayName("\xff.capnp:Box"); }},
      {"not printable", set_policy},
  });
}

TEST_CASE("a schema that is too large or has invalid default values is rejected") {
  check_rejected<desk::zero_copy::Clerk>({
      {"4194304 bytes", [](peer_schema& s) { s.slot("Box", "bytes").getDefaultValue().initData(4u << 20); }},
      {"too many annotations on one declaration: 257",
       [](peer_schema& s) { s.node("Box").initAnnotations(257); }},
      {"field inner has an invalid default value",
       [](peer_schema& s) { s.slot("Box", "inner").getDefaultValue().initStruct().setAs<capnp::Text>("x"); }},
      {"field inner has an invalid default value",
       [](peer_schema& s) {
         auto box = s.slot("Box", "inner").getDefaultValue().initStruct().initAsAnyStruct(0, 1);
         box.getPointerSection()[0]
             .initAs<desk::zero_copy::Sheet>();  // Put a struct in the text field `title`.
       }},
  });
}

TEST_CASE("a schema whose generic types expand infinitely is rejected") {
  // Changes the field `next` of the generic struct `Wrapped(T)` from `Wrapped(T)` to `Wrapped(List(T))`, so
  // that every level of nesting creates a new type.
  const auto nest = [](peer_schema& s) {
    const auto id = s.node("Wrapped").getId();
    auto scope = s.slot("Wrapped", "next").getType().getStruct().initBrand().initScopes(1)[0];
    scope.setScopeId(id);
    auto element = scope.initBind(1)[0].initType().initList().initElementType();
    element.initAnyPointer().initParameter().setScopeId(id);
  };
  check_rejected<desk::zero_copy::Packer>({{"nested lists and generic arguments", nest}});
}

TEST_CASE("a schema from a file with spaces or non-ASCII letters in its path loads") {
  peer_schema schema(capnp::Schema::from<desk::zero_copy::Clerk>());
  const std::string prefix = "my b\u00fcro/desk.capnp:";
  schema.node("Box").setDisplayNamePrefixLength(capnp::uint(prefix.size()));
  schema.node("Box").setDisplayName(prefix + "Box");
  CHECK(schema.load_error() == "loaded");
}

TEST_CASE("the example JSON is printable for any default values") {
  peer_schema schema(capnp::Schema::from<desk::zero_copy::Clerk>());
  const auto set_default = [&](const char* type, const char* field) {
    schema.slot(type, field).setHadExplicitDefault(true);
    return schema.slot(type, field).getDefaultValue();
  };
  set_default("Box", "title").setText("\x1b\xc2\x9b\xff'; reboot '");
  set_default("Box", "ratio").setFloat64(std::numeric_limits<double>::infinity());
  set_default("Sheet", "paper").setEnum(999);
  const auto view = schema.load();
  REQUIRE(view);
  const auto example = reflection::example_json(view->find("pack")->params);
  CHECK(escape_control_characters(example) == example);
  CHECK(example.find('\'') == std::string::npos);
  CHECK(described::params(*view->find("pack"), example).outcome);
}

TEST_CASE("the example for a struct that contains itself many times is short") {
  peer_schema schema(capnp::Schema::from<desk::zero_copy::Clerk>());
  schema.set_pointer_fields("Clerk.pack$Params", 200, schema.node("Clerk.pack$Params").getId());
  const auto view = schema.load();
  REQUIRE(view);
  const auto example = reflection::example_json(view->find("pack")->params);
  CHECK(example.size() < 100'000);
  CHECK(reflection::json_document::parse(example));
}

TEST_CASE("a small message cannot produce unbounded JSON") {
  // Empty structs take no space in a message, but the JSON encoder writes every field of each one. Long field
  // names make the output larger still.
  peer_schema schema(capnp::Schema::from<desk::zero_copy::Clerk>());
  for (auto field : schema.node("Sheet").getStruct().getFields())
    field.setName(std::string(250, 'a') + std::to_string(field.getCodeOrder()));
  const auto view = schema.load();
  REQUIRE(view);
  const auto box = view->find("pack")->params.getFields()[0].getType().asStruct();
  capnp::MallocMessageBuilder message;
  auto list = message.getRoot<capnp::AnyPointer>();
  list.initAsListOfAnyStruct(0, 0, 1'000'000);
  const auto json = reflection::to_json_line(list.asReader(), box.getFieldByName("sheets").getType());
  REQUIRE_FALSE(json);
  CHECK(json.error().message.find("far larger than the message") != std::string::npos);
}

TEST_CASE("JSON cannot allocate a message that is far larger than its text") {
  peer_schema schema(capnp::Schema::from<desk::zero_copy::Clerk>());
  const auto large = schema.node("Clerk.pack$Results").getId();
  schema.set_pointer_fields("Clerk.pack$Results", 1000, large);
  schema.slot("Box", "sheets").getType().getList().getElementType().getStruct().setTypeId(large);
  const auto view = schema.load();
  REQUIRE(view);
  const auto fill = [&](const std::string& element, int count) {
    std::string json = R"({"box": {"sheets": [{})";
    for (int i = 1; i < count; ++i) json += "," + element;
    const described::params params(*view->find("pack"), json + "]}}");
    return params.outcome ? std::string("filled") : params.outcome.error().message;
  };
  CHECK(fill("{}", 1000) == "filled");
  CHECK(fill("{}", 2000).find("box.sheets would make the message larger than") != std::string::npos);
  CHECK(fill(R"({"f0":{}})", 1000).find(".f0 would make the message larger than") != std::string::npos);
}
