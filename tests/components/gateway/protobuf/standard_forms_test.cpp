// Optional fields, wrappers and maps, with protoc and libprotobuf as the client.
#include "components/gateway/protobuf/mapped_service.hpp"

namespace protobuf_test {
namespace {

TEST_CASE("a wrapper is a plain scalar") {
  auto service =
      echo_service(R"(plain @0 :Troupe.Int8Value; preset @1 :Troupe.Int32Value = (value = 5);
                                 list @2 :List(Troupe.Float32Value); color @3 :ColorValue;)",
                   "enum Color { red @0; blue @1; } struct ColorValue $Troupe.wrapper { value @0 :Color; }");
  service.check_text({"  int32 plain = 1;  // Range: Int8.", "optional int32 preset = 2;  // Default: 5",
                      "repeated float list = 3;", "  LabTypes.Color color = 4;"});
  CHECK(service.encode("(plain = (value = 0))") == "preset: 5");
  CHECK(service.decode(service.request("plain: -1 list: [1, 2] color: COLOR_BLUE")) ==
        "(plain = (value = -1), list = [(value = 1), (value = 2)], color = (value = blue))");
  CHECK(contains(service.decode(service.request("plain: 128")), "plain is 128, but Int8 holds only"));
}

TEST_CASE("an optional field has presence") {
  auto service =
      echo_service(R"(limit @0 :Troupe.UInt32Value $Troupe.optional; note @1 :Text $Troupe.optional;
      tags @2 :List(Text) $Troupe.optional; labels @3 :Troupe.Map(Text, Text) $Troupe.optional;)");
  service.check_text({"optional uint32 limit = 1;", "optional string note = 2;",
                      "  LabTypes.ListOfText tags = 3;", "  LabTypes.MapOfTextAndText labels = 4;",
                      "message MapOfTextAndText {\n    map<string, string> entries = 1;\n  }"});
  const std::string empty = R"((limit = (value = 0), note = "", tags = [], labels = (entries = [])))";
  const std::string message = R"(limit: 0 note: "" tags { } labels { })";
  CHECK(service.encode(empty) == message);
  CHECK(service.decode(service.request(message)) == empty);
  CHECK(service.encode("()") == "");
  CHECK(service.decode("") == "()");
}

TEST_CASE("an optional member of a union can be active and absent") {
  auto service = echo_service("union { none @0 :Void; limit @1 :Troupe.UInt32Value $Troupe.optional; }");
  service.check_text({"LimitGroup limit = 2;", "message LimitGroup {\n      optional uint32 value = 1;"});
  CHECK(service.encode("(limit = (value = 0))") == "limit { value: 0 }");
  CHECK(service.decode(service.request("limit { value: 0 }")) == "(limit = (value = 0))");

  capnp::MallocMessageBuilder message;
  const auto params = message.initRoot<capnp::DynamicStruct>(service.method().method().params);
  REQUIRE(service.method().decode_params(service.request("limit {}"), encoding::binary, params));
  CHECK_FALSE(params.asReader().has("limit"));
  CHECK(service.show(service.method().encode_results(message.getRoot<capnp::AnyPointer>(), encoding::binary,
                                                     100)) == "limit { }");
}

TEST_CASE("a map is a protobuf map, and is wrapped where protobuf does not allow one") {
  auto service = echo_service(R"(counts @0 :Troupe.Map(Text, Troupe.UInt64Value);
      grid @1 :Troupe.Map(Troupe.Int8Value, Troupe.Map(Troupe.BoolValue, List(Text)));
      rows @2 :List(Troupe.Map(Text, Fields));)");
  service.check_text(
      {"map<string, uint64> counts = 1;", "map<int32, LabTypes.MapOfBoolValueAndListOfText> grid = 2;",
       "map<bool, ListOfText> entries = 1;", "repeated LabTypes.MapOfTextAndFields rows = 3;"});
  const auto json = R"({"counts":{"":"0","b":"2"},"grid":{"-1":{"entries":{"false":{}}}}})";
  CHECK(service.encode(
            R"((counts = (entries = [(key = "b", value = (value = 1)), (), (key = "b", value = (value = 2))]),
                           grid = (entries = [(key = (value = -1), value = (entries = [()]))])))",
            encoding::json) == json);
  CHECK(service.decode(R"({"counts": {"a": 1}})", encoding::json) ==
        R"((counts = (entries = [(key = "a", value = (value = 1))])))");
  CHECK(contains(service.decode(service.request("grid { key: 300 }")),
                 "grid[0].key is 300, but Int8 holds only"));
}

TEST_CASE("a map field avoids the name of its entry message if a nested type has it") {
  mapped_service("m @0 (a :A, b :B);",
                 R"(struct A { log @0 :Troupe.Map(Text, LogEntry); } struct LogEntry {}
                    struct B { log @0 :Troupe.Map(Text, LogEntry); struct LogEntry {} })")
      .check_text({"map<string, LabTypes.LogEntry> log = 1;",
                   R"(map<string, LogEntry> log_1 = 1 [json_name = "log"];)"});
}

TEST_CASE("a wrapper can be a stream item, the whole of the parameters, or a typed error") {
  mapped_service service(
      "m @0 Troupe.BoolValue -> (counts :Troupe.Stream(Troupe.Int32Value), error "
      ":Troupe.Error(Troupe.Int8Value));");
  service.check_text({"message MRequest {\n    bool value = 1;", "optional int32 counts = 1;",
                      "// Error details: LabTypes.Int8Value"});
  CHECK(service.show(service.method().encode_response_item({}, encoding::binary, 100)) == "counts: 0");
}

TEST_CASE("a declaration that breaks the rules is mapped as an ordinary field or struct") {
  echo_service("a @0 :Int32 $Troupe.optional; b @1 :Troupe.Map(Data, Text); c @2 :Loop;",
               "struct Loop $Troupe.wrapper { value @0 :Loop; }")
      .check_text({"  int32 a = 1;", "message MapOfDataAndText {\n    repeated Entry entries = 1;",
                   "  Loop value = 1;"});
}

}  // namespace
}  // namespace protobuf_test
