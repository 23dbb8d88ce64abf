// Calls between two versions of an imported schema. The result must be that of two gRPC programs.
#include "components/gateway/protobuf/imported_service.hpp"
#include "components/gateway/protobuf/mapped_service.hpp"
#include "components/gateway/protobuf/random_message.hpp"
#include "proto_layout/layout_converter.hpp"

namespace protobuf_test {
namespace {

using troupe::proto_layout::layout_converter;

/// A method that takes and returns one message type.
struct schema_version {
  explicit schema_version(troupe::idl::proto_set protos) : services(std::move(protos)) {}
  explicit schema_version(const std::string& fields)
      : schema_version(
            troupe::idl::parse_protos({"t.proto"},
                                      source_of({{"t.proto",
                                                  "syntax = 'proto3'; service S { rpc Echo(M) returns (M); }"
                                                  "message M {" +
                                                      fields + "}"}}))
                .value()) {}

  const std::string& layout() const { return method.method().info.layout; }
  std::unique_ptr<pb::Message> parse(const std::string& bytes) {
    auto message = new_message(factory, services.protos.files[0]->service(0)->method(0)->input_type());
    REQUIRE(message->ParsePartialFromString(bytes));
    return message;
  }

  imported_services services;
  const troupe::protobuf::method_mapping& method = services.method("Echo");
  pb::DynamicMessageFactory factory;
};

/// Sends `request` through a gateway with one version to a replica with another, which returns it.
/// `author` is the one of them that knows all fields of the request.
void check_call(schema_version& gateway, schema_version& replica, schema_version& author,
                const std::string& request) {
  // Unknown fields may be encoded differently, so they are compared by what they mean to their author.
  const auto difference = [&](schema_version& reader, const std::string& expected,
                              const std::string& actual) {
    return find_difference(*author.parse(reader.parse(expected)->SerializeAsString()),
                           *author.parse(reader.parse(actual)->SerializeAsString()));
  };
  const auto converter = layout_converter::create(replica.layout(), gateway.layout());
  REQUIRE(converter);
  capnp::MallocMessageBuilder params, results;
  REQUIRE(gateway.method.decode_params(
      request, encoding::binary, params.initRoot<capnp::DynamicStruct>(gateway.method.method().params)));
  const auto received = converter->convert_request(params.getRoot<capnp::AnyPointer>());
  const auto forwarded = gateway.parse(request)->SerializeAsString();
  const auto seen = replica.method.encode_params(received->payload(), max_message_bytes).value();
  CHECK(difference(replica, forwarded, seen) == "");
  converter->convert_response(received->payload(), [&] { return results.getRoot<capnp::AnyPointer>(); });
  const auto response = gateway.method.encode_results(results.getRoot<capnp::AnyPointer>(), encoding::binary,
                                                      max_message_bytes);
  CHECK(difference(gateway, seen, response.value()) == "");
}

/// Makes calls in both directions, with messages that `author` has written.
void check_random_calls(schema_version& author, schema_version& other) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    INFO("seed ", seed);
    const auto message = author.parse("");
    message_filler(seed).fill(*message);
    check_call(author, other, author, message->SerializeAsString());
    check_call(other, author, author, message->SerializeAsString());
  }
}

TEST_CASE("every kind of field moves between its place and the unknown fields") {
  schema_version empty("");
  for (const std::string name : {"everything.proto", "legacy.proto"}) {
    INFO(name);
    schema_version full(imported_services(name).protos);
    check_random_calls(full, empty);
    check_random_calls(full, full);
  }
}

TEST_CASE("versions that were imported separately understand each other") {
  const std::vector<std::pair<std::string, std::string>> changes = {
      {"string a = 1; bool b = 2; string c = 3;", "string c = 3; sfixed32 d = 4;"},
      {"M a = 1; int32 c = 9;", "M a = 1; int32 b = 5; int32 c = 9; map<sint64, fixed32> d = 7;"},
      {"int32 a = 1; string b = 2;", "optional int32 a = 1; oneof o { string b = 2; }"},
      {"string a = 1; M b = 2;", "repeated string a = 1; repeated M b = 2;"},
      {"int64 a = 1;", "double a = 1;"},
      {"A a = 1; message A { bytes x = 2; }", "B a = 1; message B { bool w = 1; bytes x = 2; }"}};
  for (const auto& change : changes) {
    INFO(change.first, " and ", change.second);
    schema_version before(change.first), after(change.second);
    check_random_calls(before, after);
    check_random_calls(after, before);
  }
}

TEST_CASE("a number arrives intact in a version with fewer bits, or the conversion fails") {
  for (const std::string kind : {"int", "uint", "sint"}) {
    INFO(kind);
    const auto fields_with = [&](const std::string& bits) {
      return kind + bits + " a = 1; repeated " + kind + bits + " b = 2;";
    };
    schema_version narrow(fields_with("32")), wide(fields_with("64"));
    check_random_calls(narrow, wide);
    capnp::MallocMessageBuilder message;
    message.initRoot<capnp::DynamicStruct>(wide.method.method().params).set("a", 5'000'000'000);
    const auto converter = layout_converter::create(narrow.layout(), wide.layout());
    const bool has_failed = kj::runCatchingExceptions([&] {
                              converter->convert_request(message.getRoot<capnp::AnyPointer>());
                            }) != nullptr;
    CHECK(has_failed);
  }
}

TEST_CASE("neither codec passes on a known field among the unknown ones") {
  schema_version own("string account = 1; int64 cents = 2; repeated int32 tags = 3;");
  const auto converter = layout_converter::create(own.layout(), own.layout());
  const std::pair<std::string, bool> cases[] = {
      {"\x20\x07", true},                   // field 4
      {"\x08\x07", true},                   // field 1 with the wrong wire type
      {"\x23\x10\x07\x24", true},           // field 2 of an unknown group
      {"\x20\x07\x10\x07", false},          // field 2
      {"\x1a\x01\x07", false},              // field 3, packed
      {"\x90\x80\x80\x80\x10\x07", false},  // field 2, for a parser that cuts tags to 32 bits
      {"\x22\x02", false},                  // would swallow the next field
      {"\x24", false}};                     // would end the message early
  for (const auto& [unknown, is_valid] : cases) {
    capnp::MallocMessageBuilder message;
    auto order = message.initRoot<capnp::DynamicStruct>(own.method.method().params);
    order.set("cents", 5);
    order.set("unknownFields", capnp::Data::Reader(kj::arrayPtr(unknown.data(), unknown.size()).asBytes()));
    const auto root = message.getRoot<capnp::AnyPointer>().asReader();
    const bool is_converted = kj::runCatchingExceptions([&] { converter->convert_request(root); }) == nullptr;
    const bool is_encoded = static_cast<bool>(own.method.encode_params(root, max_message_bytes));
    CHECK(std::pair(is_converted, is_encoded) == std::pair(is_valid, is_valid));
  }
}

TEST_CASE("a caller's layout cannot make a small response huge") {
  schema_version own("string a = 1;");
  const auto converter =
      layout_converter::create(own.layout(), std::string{2, 0, 'M', 0, 0, '\xff', '\xff', 3, 0, 0});
  REQUIRE(converter);
  capnp::MallocMessageBuilder output;
  const bool is_refused =
      kj::runCatchingExceptions([&] {
        converter->convert_response({}, [&] { return output.getRoot<capnp::AnyPointer>(); });
      }) != nullptr;
  CHECK(is_refused);
}

TEST_CASE("a layout whose fields share their space is rejected") {
  const auto with_second_field_at = [](char offset) {
    // One struct with two pointers, which are the bytes fields 1 and 2.
    return std::string{2, 0, 'M', 0, 0, 0, 2, 2, 1, 9, 0, 2, 9, offset};
  };
  CHECK(troupe::proto_layout::layout::parse(with_second_field_at(1)).has_value());
  CHECK_FALSE(troupe::proto_layout::layout::parse(with_second_field_at(0)).has_value());
}

TEST_CASE("a truncated layout is rejected, and a corrupt one does no harm") {
  schema_version own("string a = 300; repeated M b = 2; oneof o { bool c = 3; } map<int32, M> d = 4;");
  for (std::size_t size = 0; size < own.layout().size(); ++size)
    CHECK_FALSE(layout_converter::create(own.layout(), own.layout().substr(0, size)));
  const auto message = own.parse("");
  message_filler(3).fill(*message);
  capnp::MallocMessageBuilder value;
  REQUIRE(own.method.decode_results(message->SerializeAsString(), value.getRoot<capnp::AnyPointer>()));
  for (std::size_t position = 0; position < own.layout().size(); ++position)
    for (int byte = 0; byte < 256; ++byte) {
      auto corrupt = own.layout();
      corrupt[position] = static_cast<char>(byte);
      const auto converter = layout_converter::create(own.layout(), corrupt);
      if (!converter) continue;
      capnp::MallocMessageBuilder output;
      (void)kj::runCatchingExceptions(
          [&] { converter->convert_request(value.getRoot<capnp::AnyPointer>()); });
      (void)kj::runCatchingExceptions([&] {
        converter->convert_response(value.getRoot<capnp::AnyPointer>(),
                                    [&] { return output.getRoot<capnp::AnyPointer>(); });
      });
    }
}

}  // namespace
}  // namespace protobuf_test
