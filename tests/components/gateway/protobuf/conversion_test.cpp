// The conversion of messages, with libprotobuf as the client.
#include <capnp/serialize.h>

#include "components/gateway/protobuf/mapped_service.hpp"

namespace protobuf_test {
namespace {

using namespace std::string_literals;

TEST_CASE("an unset field gets its default, and a response shows the real value") {
  auto service = echo_service(
      R"(count @0 :UInt8 = 3; on @1 :Bool = true; name @2 :Text = "x"; sizes @3 :List(Int8) = [1];
                                 point @4 :Point = (y = 7); plain @5 :Int32;)",
      "struct Point { x @0 :Int8 = 5; y @1 :Int8; }");
  CHECK(service.decode("") == "(count = 3, on = true, plain = 0)");
  CHECK(service.decode(service.request("count: 0 on: false name: '' sizes {} point {}")) ==
        R"((count = 0, on = false, name = "", sizes = [], point = (x = 5, y = 0), plain = 0))");
  CHECK(service.encode("()") == R"(count: 3 on: true name: "x" sizes { values: 1 } point { x: 5 y: 7 })");
  CHECK(service.encode(R"((count = 0, on = false, name = "", sizes = [], point = (x = 0)))") ==
        R"(count: 0 on: false name: "" sizes { } point { x: 0 })");
}

TEST_CASE("an empty string is omitted, but an empty struct differs from null") {
  auto service = echo_service("text @0 :Text; data @1 :Data; inner @2 :Fields; list @3 :List(Text);");
  CHECK(service.encode("()") == "");
  CHECK(service.encode(R"((text = "", data = "", inner = (), list = []))") == "inner { }");
  CHECK(service.decode("") == "()");
  CHECK(service.decode(service.request("text: '' inner {}")) == "(inner = ())");
}

TEST_CASE("a response names the active member of a union even if it is zero or null") {
  auto service =
      echo_service("union { self @0 :Fields; none @1 :Void; number @2 :Int8; list @3 :List(Void); }");
  CHECK(service.encode("()") == "self { self { } }");
  CHECK(service.encode("(none = void)") == "none { }");
  CHECK(service.encode("(number = 0)") == "number: 0");
  CHECK(service.encode("(list = [void, void])") == "list { values { } values { } }");
  CHECK(service.decode(service.request("none {}")) == "(none = void)");
  CHECK(service.decode(service.request("list {}")) == "(list = [])");
}

TEST_CASE("a number must fit into its Cap'n Proto type") {
  auto service =
      echo_service("small @0 :Int8; sizes @1 :List(UInt16); color @2 :Color;", "enum Color { red @0; }");
  CHECK(service.decode(service.request("small: -128 sizes: 65535 color: 9")) ==
        "(small = -128, sizes = [65535], color = (9))");
  CHECK(service.decode(service.request("small: 128")) ==
        "INVALID_ARGUMENT: invalid LabRpc.MRequest: small is 128, but Int8 holds only -128 to 127");
  CHECK(contains(service.decode(service.request("sizes: [1, 65536]")), "sizes[1] is 65536"));
  CHECK(
      contains(service.decode(service.request("color: -1")), "color is -1, but Color holds only 0 to 65535"));
}

TEST_CASE("Text must be UTF-8 in both directions") {
  auto service = echo_service("inner @0 :Fields; names @1 :List(Text);");
  CHECK(contains(service.decode("\x0a\x04\x12\x02\x61\xff"), "inner.names[0] is not valid UTF-8 at byte 1"));
  for (const auto format : {encoding::binary, encoding::json})
    CHECK(
        service.encode(R"((names = ["ok", "12345678\xc3"]))", format)
            .starts_with("DATA_LOSS: cannot encode LabRpc.MResponse: names[1] is not valid UTF-8 at byte 8"));
}

TEST_CASE("decoding follows protobuf's rules for repeated occurrences") {
  auto service = echo_service(R"(numbers @0 :List(Int32); text @1 :Text; inner @2 :Inner; count @3 :UInt8;
                                 union { a @4 :Inner; b @5 :Int8; })",
                              "struct Inner { x @0 :List(Bool); y @1 :Text; }");
  const auto decode_all = [&](std::initializer_list<std::string> parts) {
    std::string message;
    for (const auto& part : parts) message += service.request(part);
    return service.decode(message);
  };
  CHECK(decode_all({"numbers: [1, 2] text: 'a' count: 999", "numbers: 3 text: 'b' count: 1"}) ==
        R"((numbers = [1, 2, 3], text = "b", count = 1))");
  CHECK(decode_all({"inner { x: true y: 'a' }", "inner { x: false }"}) ==
        R"((inner = (x = [true, false], y = "a"), count = 0))");
  CHECK(decode_all({"a { y: 'a' }", "b: 1"}) == "(count = 0, b = 1)");
  CHECK(decode_all({"a { y: 'a' }", "b: 1", "a { x: true }", "a { x: true }"}) ==
        "(count = 0, a = (x = [true, true]))");
  // Unpacked and packed values, with another field between them.
  CHECK(service.decode("\x08\x01\x20\x05\x0a\x02\x02\x03\x08\x04") == "(numbers = [1, 2, 3, 4], count = 5)");
  // Unknown fields of the wire types varint, bytes, fixed32 and group.
  CHECK(service.decode("\x78\x01\x7a\x01x\x7d....\x7b\x20\x09\x7c") == "(count = 0)");
}

TEST_CASE("a known field with the wrong wire type is rejected") {
  auto service = echo_service("time @0 :UInt64; inner @1 :Fields; times @2 :List(UInt64);");
  CHECK(
      service.decode("\x09........") ==
      "INVALID_ARGUMENT: invalid LabRpc.MRequest: time has the wire type fixed64, but the service expects "
      "uint64 for "
      "field 1; if the client has its own .proto file, generate the schema from it with `troupe idl import`");
  CHECK(contains(service.decode("\x12\x03\x0a\x01\x07"), "inner.time has the wire type length-delimited"));
  CHECK(contains(service.decode("\x1d...."), "times has the wire type fixed32"));
}

TEST_CASE("malformed input is rejected") {
  auto service =
      echo_service("numbers @0 :List(Int32); reals @1 :List(Float32); inner @2 :Fields; none @3 :Void;");
  for (const auto& message :
       {"\x00\x01"s, "\x08"s, "\x0a\x05\x01"s, "\x0a\x01\x80"s, "\x12\x03..."s, "\x1a\x01\x08"s,
        "\x22\x01\x08"s, "\x7b"s, "\x7c"s, "\x0f"s, "\x7a\x80\x80\x80\x80\x10"s,
        "\xf8\x80\x80\x80\x80\x00\x01"s, "\x7a\x80\x80\x80\x80\x80\x00"s})
    CHECK(contains(service.decode(message), "is truncated or is not in protobuf's wire format"));
}

TEST_CASE("JSON is protobuf's canonical JSON") {
  auto service = echo_service(
      R"(userId @0 :UInt64; blob @1 :Data $Json.name("raw"); color @2 :Color; real @3 :Float64;)",
      "enum Color { red @0; darkBlue @1; }");
  const auto json = R"({"userId":"7","raw":"YQ==","color":"COLOR_DARK_BLUE","real":"NaN"})"s;
  const auto params = R"((userId = 7, blob = "a", color = darkBlue, real = nan))"s;
  CHECK(service.encode(params, encoding::json) == json);
  CHECK(service.decode(json, encoding::json) == params);
  CHECK(service.encode("()", encoding::json) == "{}");
  CHECK(service.decode(R"({"user_id": 7, "raw": null, "color": 1, "unknown": [{}]})", encoding::json) ==
        "(userId = 7, color = darkBlue, real = 0)");
  CHECK(service.decode(R"({"a\"": 1e-0, "userId": -0, "raw": "-0-0", "color": -0, "real": -0})",
                       encoding::json) == R"((userId = 0, blob = "\373O\264", color = red, real = -0))");
  for (const auto* invalid : {"", "[]", "null", "{", "{userId: 1}", R"({"userId": -1})", R"({"real": {}})"})
    CHECK_MESSAGE(service.decode(invalid, encoding::json).starts_with("INVALID_ARGUMENT"),
                  std::string(invalid));
}

TEST_CASE("a stream message holds the other fields, an item, or both") {
  mapped_service service(
      "m @0 (name :Text, parts :Troupe.Stream(Text)) -> (total :UInt8 = 1, rows "
      ":Troupe.Stream(List(Bool)));");
  const auto& method = service.method();
  capnp::MallocMessageBuilder message;
  auto item = message.getRoot<capnp::AnyPointer>();
  const auto first = service.request("name: 'a' parts: 'b'");
  CHECK(service.decode(first) == R"((name = "a"))");
  CHECK_FALSE(method.decode_request_item(service.request("name: 'a'"), encoding::binary, true, item).value());
  CHECK(item.isNull());
  CHECK(method.decode_request_item(first, encoding::binary, true, item).value());
  CHECK(item.getAs<capnp::Text>().asString() == "b");
  CHECK(method.decode_request_item(R"({"parts": ""})", encoding::json, true, item).value());
  CHECK(service.encode("()") == "total: 1");
  CHECK(service.show(method.encode_response_item({}, encoding::binary, 100)) == "rows { }");
}

TEST_CASE("an empty message is a default item, unless it holds the parameters") {
  const auto decode_empty = [](const std::string& params, bool is_first) {
    const mapped_service service("m @0 (" + params + ");", "struct Row {}");
    capnp::MallocMessageBuilder message;
    auto item = message.getRoot<capnp::AnyPointer>();
    const bool has_item = service.method().decode_request_item("", encoding::binary, is_first, item).value();
    CHECK(item.isNull() != has_item);
    return has_item;
  };
  for (const std::string type : {"Text", "Data", "Row", "List(Bool)"}) {
    const auto stream = "parts :Troupe.Stream(" + type + ")";
    CHECK(decode_empty(stream, true));
    CHECK(decode_empty("name :Text, " + stream, false));
    CHECK_FALSE(decode_empty("name :Text, " + stream, true));
  }
}

TEST_CASE("a typed error is a message, and not a field of the response") {
  mapped_service service("m @0 () -> (error :Troupe.Error(Overload), later :Bool);",
                         "struct Overload @0xaaaaaaaa11111111 { waitSeconds @0 :UInt8; }");
  service.check_text({"message MResponse {\n    bool later = 2;\n  }"});
  CHECK(service.mapping->unmapped().empty());
  capnp::MallocMessageBuilder message;
  message.initRoot<capnp::DynamicStruct>(*service.method().method().error_type).set("waitSeconds", 3);
  const auto words = capnp::messageToFlatArray(message);
  const auto details = [&](std::uint64_t type_id) {
    return troupe::error_details::decode(type_id, std::as_bytes(std::span(words.begin(), words.size())))
        .value();
  };
  const auto encoded = service.method().encode_error(details(0xaaaaaaaa11111111)).value();
  CHECK(encoded.type_name == "test.LabTypes.Overload");
  CHECK(encoded.binary == "\x08\x03");
  CHECK(encoded.json == R"({"waitSeconds":3})");
  CHECK_FALSE(service.method().encode_error(details(0xbbbbbbbb11111111)));
  CHECK_FALSE(service.method().encode_error({}));
}

}  // namespace
}  // namespace protobuf_test
