// The conversion of imported messages, with libprotobuf as the peer. To try more messages, set TROUPE_SEEDS.
#include <cstdlib>

#include <troupe/reflection/json.hpp>

#include "components/gateway/protobuf/imported_service.hpp"
#include "components/gateway/protobuf/mapped_service.hpp"
#include "components/gateway/protobuf/random_message.hpp"
#include "everything.troupe.hpp"
#include "legacy.troupe.hpp"
#include "names.troupe.hpp"
#include "reflection/schema_text.hpp"

namespace protobuf_test {
namespace {

using namespace std::string_literals;
using troupe::protobuf::method_mapping;

/// Returns the value that a handler receives for the request `message`.
template <class Value>
Value receive_value(const method_mapping& method, const std::string& message,
                    encoding format = encoding::binary) {
  capnp::MallocMessageBuilder request;
  const auto decoded =
      method.decode_params(message, format, request.initRoot<capnp::DynamicStruct>(method.method().params));
  REQUIRE_MESSAGE(decoded, decoded.error().message);
  return troupe::opaque_value(request.getRoot<capnp::AnyPointer>()).as<Value>();
}

/// Returns the response for a handler's result, or an error as "CODE: message".
std::string respond_with(const method_mapping& method, const auto& value,
                         encoding format = encoding::binary) {
  const auto encoded =
      method.encode_results(troupe::opaque_value::of(value).reader(), format, max_message_bytes);
  return encoded ? *encoded : encoded.error().describe();
}

template <class Value>
void check_random_messages(const std::string& file) {
  const imported_services services(file);
  const auto& method = services.method("Echo");
  pb::DynamicMessageFactory factory;
  const auto* type = services.protos.files[0]->service(0)->method(0)->input_type();
  const char* seeds_text = std::getenv("TROUPE_SEEDS");
  for (std::uint64_t seed = 1; seed <= (seeds_text != nullptr ? std::stoull(seeds_text) : 50); ++seed) {
    INFO(file, ", seed ", seed);
    const auto sent = new_message(factory, type), received = new_message(factory, type);
    message_filler(seed).fill(*sent);
    REQUIRE(received->ParseFromString(
        respond_with(method, receive_value<Value>(method, sent->SerializeAsString()))));
    CHECK(find_difference(*sent, *received) == "");
  }
}

TEST_CASE("random messages reach a handler as values, and come back equal") {
  check_random_messages<lab::Everything>("everything.proto");
  check_random_messages<lab::private_::v1::Record>("legacy.proto");
  check_random_messages<Names>("names.proto");
}

TEST_CASE("each message of an imported stream is one item, for servers and for clients") {
  const imported_services services("everything.proto");
  const auto& method = services.method("talk_back");
  CHECK(method.method().info.name == "talkBack");
  CHECK_FALSE((method.has_params_message() || method.method().has_result_values()));
  for (const auto& message : {""s, "\x30\x05\x3a\x00"s}) {
    capnp::MallocMessageBuilder request, response;
    REQUIRE(method.decode_request_item(message, encoding::binary, true, request.getRoot<capnp::AnyPointer>())
                .value());
    CHECK(method.encode_request_item(request.getRoot<capnp::AnyPointer>(), 100).value() == message);
    REQUIRE(method.decode_response_item(message, response.getRoot<capnp::AnyPointer>()));
    CHECK(method.encode_response_item(response.getRoot<capnp::AnyPointer>(), encoding::binary, 100).value() ==
          message);
  }
  capnp::MallocMessageBuilder results;
  const auto& unary = services.method("Echo");
  REQUIRE(unary.decode_results("\x30\x05", results.getRoot<capnp::AnyPointer>()));
  CHECK(unary.encode_params(results.getRoot<capnp::AnyPointer>(), 100).value() == "\x30\x05");
  CHECK(unary.decode_results("\x30", results.getRoot<capnp::AnyPointer>()).error().code ==
        troupe::code::internal);
}

TEST_CASE("imported types are plain C++") {
  const imported_services services("everything.proto");
  lab::Scalars value{.plain_sint32 = -3, .plain_color = lab::shared::Color::infrared, .optional_int32 = 0};
  value.choice = lab::Scalars::Choice::chosen_string{"a"};
  value.by_string["b"] = lab::shared::Color{70'000};
  CHECK(
      respond_with(services.method("Numbers"), value, encoding::json) ==
      R"({"plainSint32":-3,"plainColor":"COLOR_INFRARED","optionalInt32":0,"chosenString":"a","byString":{"b":70000}})");
  CHECK(std::holds_alternative<lab::Scalars::Choice::unset>(lab::Scalars().choice));
  CHECK(fmt::format("{} {}", value.plain_color, value.by_string["b"]) == "infrared 70000");
  const Names names{
      .class_ = 1, .user_id = 2, .user_id_field = 3, .kind = Names::Kind::default_, .http_server = Text{}};
  CHECK(std::holds_alternative<Names::KindOneof::unset>(names.kind_oneof));
}

TEST_CASE("a field with the wrong wire type is unknown, and the last member of each oneof counts") {
  const imported_services services("everything.proto");
  const auto& method = services.method("Echo");
  const auto echo = [&](const std::string& message) {
    return respond_with(method, receive_value<lab::Everything>(method, message));
  };
  CHECK(echo("\x31........"s) == "\x31........"s);
  CHECK(echo("\x22\x00\x30\x01\x4a\x00\x30\x00"s) == "\x30\x00\x4a\x00"s);
  CHECK(echo("\x82\xe2\x09\x02\x01\x02"s) ==
        "\x80\xe2\x09\x01\x80\xe2\x09\x02"s);  // packed, and declared as not
}

TEST_CASE("proto2 keeps absent defaults, extensions and arbitrary strings, and enforces required fields") {
  using lab::private_::v1::Record;
  const imported_services services("legacy.proto");
  const auto& method = services.method("Echo");
  const auto message = "\x08\x00\x12\x01\xff\xa2\x06\x01x"s;
  const auto record = receive_value<Record>(method, message);
  CHECK_FALSE(record.level.has_value());
  CHECK(respond_with(method, record) == message);
  CHECK(respond_with(method, Record{}) ==
        "DATA_LOSS: cannot encode lab.private.v1.Record: id is a required field, but is not set");
  capnp::MallocMessageBuilder results;
  CHECK(contains(
      method.decode_results("\x08\x01\x3a\x00"s, results.getRoot<capnp::AnyPointer>()).error().message,
      "parent.id is a required field"));
}

TEST_CASE("well-known types have their canonical JSON") {
  const imported_services services("everything.proto");
  const auto& method = services.method("Known");
  for (const auto& json :
       {R"({"any":{"@type":"type.googleapis.com/lab.shared.Stamp","time":"2001-02-03T04:05:06Z"}})"s,
        R"({"any":{"@type":"type.googleapis.com/google.protobuf.Duration","value":"1.500s"}})"s,
        R"({"fields":{"a":[null,1.5,"x",{"b":true}]},"time":"1970-01-01T00:00:00Z","count":"0"})"s})
    CHECK(respond_with(method, receive_value<lab::WellKnown>(method, json, encoding::json), encoding::json) ==
          json);
  const auto& text = services.method("Text");
  CHECK(receive_value<troupe::well_known::StringValue>(text, R"("a-0b")", encoding::json).value == "a-0b");

  lab::WellKnown nested;
  for (int level = 0; level < 20; ++level)
    nested = {.any = {{"type.googleapis.com/lab.WellKnown", troupe::to_bytes(respond_with(method, nested))}}};
  CHECK(contains(respond_with(method, nested, encoding::json), "nested too deeply"));
}

TEST_CASE("unknown fields that a handler has corrupted are not sent") {
  const imported_services services("everything.proto");
  capnp::MallocMessageBuilder results;
  for (const auto& bytes : {"\x08"s, "\x0c"s, "\x00"s}) {
    results.initRoot<lab::zero_copy::Everything>().setUnknownFields(
        kj::arrayPtr(bytes.data(), bytes.size()).asBytes());
    CHECK_FALSE(
        services.method("Echo").encode_results(results.getRoot<capnp::AnyPointer>(), encoding::binary, 100));
  }
}

TEST_CASE("a list of 200,000 small messages is within the limits") {
  const imported_services services("everything.proto");
  std::string message;
  for (int i = 0; i < 200'000; ++i) message += "\x12\x02\x30\x01";
  capnp::MallocMessageBuilder results;
  CHECK(services.method("Echo").decode_results(message, results.getRoot<capnp::AnyPointer>()));
}

TEST_CASE("the JSON API names enum values, and does not show unknown fields") {
  const imported_services services("legacy.proto");
  const auto& method = services.method("Echo").method();
  capnp::MallocMessageBuilder message;
  auto params = message.initRoot<capnp::DynamicStruct>(method.params);
  REQUIRE(troupe::reflection::fill_params(method, R"({"level": "high", "packed": ["low", -7]})", params));
  params.set("unknownFields", capnp::Data::Reader(kj::StringPtr("\x78\x01").asBytes()));
  CHECK(troupe::reflection::to_json_text(params.asReader()).value() ==
        R"({"level": "high", "packed": ["low", -7]})");
  CHECK_FALSE(troupe::reflection::fill_params(method, R"({"unknownFields": ""})", params));
  CHECK(
      contains(troupe::reflection::fill_params(method, R"({"level": "enumNumber"})", params).error().message,
               "one of low, high"));
  CHECK(troupe::reflection::types_text({method.params}).front() == "Level low | high");
  CHECK_FALSE(
      contains(method.signature() + troupe::reflection::example_json(method.params), "unknownFields"));
}

}  // namespace
}  // namespace protobuf_test
