// The union of the schemas of replicas that run different versions.
#include <deque>

#include <google/protobuf/util/json_util.h>

#include <troupe/random.hpp>
#include <troupe/reflection/json.hpp>

#include "components/gateway/protobuf/imported_service.hpp"
#include "components/gateway/protobuf/mapped_service.hpp"
#include "components/gateway/protobuf/random_message.hpp"
#include "wire/layout_converter.hpp"

namespace protobuf_test::unions {

/// Returns a version of a .proto file that has a random subset of its methods, fields and enum values.
troupe::idl::proto_set random_version(troupe::random_source& random) {
  const auto some_of = [&](std::initializer_list<const char*> parts) {
    std::string text;
    for (const auto* const part : parts) text += random.below(2) == 0 ? part : "";
    return text;
  };
  const auto choices = some_of({"string card = 20;", "sint32 coins = 21;", "N gift = 22;"});
  auto fields = some_of({"int64 a = 1;", "bool b = 2;", "string c = 3;", "optional fixed32 d = 4;",
                         "N e = 5;", "repeated N f = 6;", "map<string, N> g = 7;", "E h = 8;",
                         "repeated sint64 i = 9;", "Extra j = 10;"});
  fields += some_of({"optional "}) + "int32 k = 11;";
  fields += random.below(2) == 0 ? "sint32 l = 12;" : "sint64 l = 12;";
  const auto path = some_of({"v2/"}) + "t.proto";
  if (!choices.empty()) fields += "oneof payment {" + choices + "}";
  std::string text = contains(fields, "Extra") ? "import 'extra.proto';" : "";
  text += "service S {" + some_of({"rpc Up(stream M) returns (N);", "rpc Down(N) returns (stream M);"});
  text += "rpc Echo(M) returns (M); } message M {" + fields + "}";
  text += "message N {" + some_of({"bytes x = 1;", "uint32 y = 2;", "oneof o { bool z = 3; }"}) + "}";
  text += "enum E { ZERO = 0;" + some_of({"ONE = 1;", "TWO = 2;"}) + "}";
  return troupe::idl::parse_protos(
             {path}, source_of({{path, "syntax = 'proto3';" + text},
                                {"extra.proto", "syntax = 'proto3'; message Extra { string s = 1; }"}}))
      .value();
}

/// Sends a random message through `gateway` to `replica` and back, for a client with the replica's version.
void check_round_trip(const troupe::protobuf::method_mapping& gateway, const imported_services& replica,
                      std::uint64_t seed) {
  pb::DynamicMessageFactory factory;
  const auto* const type = replica.protos.files[0]->FindMessageTypeByName("M");
  const auto sent = new_message(factory, type), seen = new_message(factory, type);
  message_filler(seed).fill(*sent);
  std::string json;
  REQUIRE(pb::util::MessageToJsonString(*sent, &json).ok());
  REQUIRE(pb::util::JsonStringToMessage(json, sent.get()).ok());  // JSON has no unknown fields.
  capnp::MallocMessageBuilder params, copy, results;
  auto root = params.initRoot<capnp::DynamicStruct>(gateway.method().params);
  REQUIRE(gateway.decode_params(json, encoding::json, root));
  // The message also passes through the form that it has in Troupe's own JSON API.
  REQUIRE(troupe::reflection::fill_params(gateway.method(),
                                          troupe::reflection::to_json_text(root.asReader()).value(),
                                          copy.initRoot<capnp::DynamicStruct>(gateway.method().params)));
  const auto converter = troupe::wire::layout_converter::create(replica.method("Echo").method().info.layout,
                                                                gateway.method().info.layout);
  REQUIRE(converter);
  const auto received = converter->convert_request(copy.getRoot<capnp::AnyPointer>());
  REQUIRE(seen->ParseFromString(
      replica.method("Echo").encode_params(received->payload(), max_message_bytes).value()));
  CHECK(find_difference(*sent, *seen) == "");
  converter->convert_response(received->payload(), [&] { return results.getRoot<capnp::AnyPointer>(); });
  REQUIRE(seen->ParseFromString(
      gateway.encode_results(results.getRoot<capnp::AnyPointer>(), encoding::binary, max_message_bytes)
          .value()));
  CHECK(find_difference(*sent, *seen) == "");
  CHECK(gateway.encode_results(results.getRoot<capnp::AnyPointer>(), encoding::json, max_message_bytes)
            .value() ==
        gateway.encode_results(copy.getRoot<capnp::AnyPointer>(), encoding::json, max_message_bytes).value());
}

TEST_CASE("the union of random imported versions carries every field and method of each") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    INFO("seed ", seed);
    troupe::random_source random(seed);
    std::deque<imported_services> replicas;
    std::vector<const interface_view*> versions;
    for (auto count = 2 + random.below(2); count > 0; --count)
      versions.push_back(&replicas.emplace_back(random_version(random)).views.front());
    const auto merged = interface_view::merge(versions).value();
    REQUIRE(merged.conflicts() == "");
    std::ranges::reverse(versions);
    CHECK(interface_view::merge(versions).value().find("echo")->info.layout ==
          merged.find("echo")->info.layout);
    const auto mapping = service_mapping::create("S", merged.methods()).value();
    for (const auto& replica : replicas) {
      for (const auto& method : replica.views.front().methods())
        CHECK(mapping->find(method.proto_name) != nullptr);
      for (int i = 0; i < 5; ++i) check_round_trip(*mapping->find("Echo"), replica, random());
    }
  }
}

imported_services echo_version(const std::string& fields) {
  const auto text = "syntax = 'proto3'; service S { rpc Echo(M) returns (M); } message M {" + fields + "}";
  return imported_services(troupe::idl::parse_protos({"t.proto"}, source_of({{"t.proto", text}})).value());
}

TEST_CASE("a field whose versions conflict is reported, and passes through as protobuf") {
  const auto original = echo_version("int32 x = 1; int32 y = 2;");
  for (const auto* const fields :
       {"oneof o { int32 x = 1; int32 y = 2; }", "repeated int32 x = 1;", "sint32 x = 1;"}) {
    const auto changed = echo_version(fields);
    const auto merged = interface_view::merge({&original.views[0], &changed.views[0]}).value();
    CHECK(contains(merged.conflicts(), "M.x has another type or oneof"));
    const auto mapping = service_mapping::create("S", merged.methods()).value();
    const std::string message = "\x10\x03\x08\x01\x08\x02";
    capnp::MallocMessageBuilder params;
    REQUIRE(mapping->find("Echo")->decode_params(
        message, encoding::binary, params.initRoot<capnp::DynamicStruct>(merged.find("echo")->params)));
    CHECK(mapping->find("Echo")->encode_params(params.getRoot<capnp::AnyPointer>(), 100).value() == message);
  }
}

TEST_CASE("a field that is in another oneof, or has another message or map type, is left to the replicas") {
  const auto first = echo_version("oneof a { bool x = 1; } map<bool, int32> y = 2; M z = 3; bool kept = 4;");
  const auto second = echo_version("oneof b { bool x = 1; } map<bool, int64> y = 2; N z = 3; message N {}");
  const auto merged = interface_view::merge({&first.views[0], &second.views[0]}).value();
  CHECK(merged.find("echo")->signature() == "echo (kept :Bool) -> (kept :Bool)");
  CHECK(service_mapping::create("S", merged.methods()));
}

TEST_CASE("the union of hand-written versions has what each has added, and the safest annotations") {
  const auto left =
      compile("m @0 (a :T, b :Text) -> () $Troupe.idempotency(readOnly) $Troupe.allow(\"anonymous\");",
              "struct T { g :group { x @0 :Int64; } }");
  const auto right = compile("m @0 (a :T) -> (c :Text); n @1 () -> ();",
                             "struct T { g :group { x @0 :Int64; y @1 :Int64; } }");
  const auto merged = interface_view::merge({&left, &right}).value();
  CHECK(merged.conflicts() == "");
  const auto& method = *merged.find("m");
  CHECK(method.signature() == "m (a :T, b :Text) -> (c :Text)");
  capnp::MallocMessageBuilder params;
  CHECK(troupe::reflection::fill_params(method, R"({"a": {"g": {"y": 1}}})",
                                        params.initRoot<capnp::DynamicStruct>(method.params)));
  CHECK(merged.find("n") != nullptr);
  CHECK(method.info.traits.idempotency == troupe::rpc::idempotency::none);
  CHECK_FALSE(method.allows_anonymous);
}

TEST_CASE("incompatible versions are reported") {
  const auto original = compile("m @0 (a :Int64) -> ();");
  const auto conflicts_with = [&](const std::string& methods) {
    const auto changed = compile(methods);
    return interface_view::merge({&original, &changed}).value().conflicts();
  };
  CHECK(contains(conflicts_with("m @0 (a :Float64) -> ();"), "incompatible versions"));
  CHECK(contains(conflicts_with("m @0 (a :Int64 = 1) -> ();"), "incompatible versions"));
  CHECK(contains(conflicts_with("m @0 (b :Int64) -> ();"), "is named"));
  CHECK(
      contains(conflicts_with("renamed @0 (a :Int64) -> () $Troupe.expose(true);"), "the strictest applies"));
}

}  // namespace protobuf_test::unions
