// Tests for the conversion between stream positions and the IDs of server-sent events.
#include "reflection/stream_position.hpp"

#include <algorithm>
#include <cstdint>
#include <string>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/reflection/json.hpp>

#include "components/reflection/random_schema.hpp"

using namespace troupe;

namespace {

/// A resumable method whose positions have a given type.
class resumable_method {
 public:
  explicit resumable_method(const std::string& type)
      : view_(random_schema::compile_service(R"(@0xd5c0f3a1b2e49786;
            using Troupe = import "/troupe/annotations.capnp";
            enum Phase { early @0; late @1; }
            using Position = )" + type + R"(;
            struct Event { at @0 :Position $Troupe.position; }
            interface Service { watch @0 (after :Position $Troupe.resumeAfter) -> (events :Troupe.Stream(Event)); })")) {
  }

  /// Returns the ID of an item whose position is the JSON value `position`.
  result<std::string> format(const std::string& position) const {
    capnp::MallocMessageBuilder message;
    auto item = message.getRoot<capnp::AnyPointer>();
    REQUIRE(reflection::fill_item(R"({"at": )" + position + "}", *method().result_item_type, item));
    return reflection::format_position(method(), item);
  }

  result<void> parse(const std::string& event_id) const {
    capnp::MallocMessageBuilder message;
    return reflection::fill_position(method(), event_id,
                                     message.initRoot<capnp::DynamicStruct>(method().params));
  }

  const reflection::method_view& method() const { return view_.methods().front(); }

 private:
  reflection::interface_view view_;
};

}  // namespace

TEST_CASE("every position has an event ID that survives an HTTP header and resumes at that position") {
  for (const std::string type : {"Bool", "Int8", "Int16", "Int32", "Int64", "UInt8", "UInt16", "UInt32",
                                 "UInt64", "Phase", "Text", "Data"}) {
    CAPTURE(type);
    const resumable_method stream(type);
    const auto& method = stream.method();
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
      CAPTURE(seed);
      random_source random(seed);
      capnp::MallocMessageBuilder item_message, params_message;
      const auto item = item_message.initRoot<capnp::DynamicStruct>(method.result_item_type->asStruct());
      random_schema::fill_struct(item, random);
      const auto id = reflection::format_position(method, item_message.getRoot<capnp::AnyPointer>()).value();
      CAPTURE(id);
      REQUIRE((!id.empty() && id.front() != ' ' && id.back() != ' '));
      REQUIRE(std::ranges::all_of(id, [](char byte) { return byte >= ' ' && byte <= '~'; }));
      const auto params = params_message.initRoot<capnp::DynamicStruct>(method.params);
      REQUIRE(reflection::fill_position(method, id, params));
      REQUIRE(random_schema::find_difference(item.asReader().get("at"), params.asReader().get("after")) ==
              "");
    }
  }
}

TEST_CASE("a simple position is its own event ID and any other is quoted") {
  CHECK(resumable_method("Int64").format("-17").value() == "-17");
  CHECK(resumable_method("Phase").format("1").value() == "late");
  CHECK(resumable_method("Data").format("[251, 255]").value() == "+/8=");
  const resumable_method stream("Text");
  CHECK(stream.format(R"("page 2/50%")").value() == "page 2/50%");
  CHECK(stream.format(R"("")").value() == R"("")");
  CHECK(stream.format(R"(" ü\n")").value() == R"("%20%C3%BC%0A")");
}

TEST_CASE("an event ID that is not a position of the stream is rejected") {
  CHECK(
      resumable_method("UInt8").parse("256").error().message ==
      R"(Last-Event-ID "256" is not a position of type UInt8; send the ID of an event of this stream unchanged)");
  CHECK(resumable_method("Bool").parse("1").error().code == code::invalid_argument);
  CHECK_FALSE(resumable_method("Int64").parse("17x"));
  CHECK_FALSE(resumable_method("Phase").parse("never"));
  CHECK_FALSE(resumable_method("Data").parse("a*b"));
  for (const auto* const id : {R"(")", R"("open)", R"("%4")"})
    CHECK_FALSE(resumable_method("Text").parse(id));
}

TEST_CASE("a position of a type that the code generator rejects is an error") {
  const resumable_method stream("List(Text)");
  CHECK(stream.format("[]").error().code == code::data_loss);
  CHECK_FALSE(stream.parse("[]"));
}
