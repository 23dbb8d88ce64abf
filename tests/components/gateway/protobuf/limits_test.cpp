// Hostile schemas, requests and responses.
#include <array>
#include <cstdint>

#include "components/gateway/protobuf/mapped_service.hpp"

namespace protobuf_test {
namespace {

std::string repeat(const std::string& part, std::size_t count) {
  std::string text;
  while (count-- > 0) text += part;
  return text;
}

/// Returns `count` fields of `type`.
std::string many_fields(int count, const std::string& type) {
  std::string fields;
  for (int i = 0; i < count; ++i)
    fields += "f" + std::to_string(i) + " @" + std::to_string(i) + " :" + type + ";";
  return fields;
}

/// Encodes the results in a Cap'n Proto message that consists of `words`.
std::string encode_words(mapped_service& service, std::span<const std::uint64_t> words,
                         std::size_t max_bytes) {
  const kj::ArrayPtr<const capnp::word> segment(reinterpret_cast<const capnp::word*>(words.data()),
                                                words.size());
  capnp::SegmentArrayMessageReader message(kj::arrayPtr(&segment, 1),
                                           {.traversalLimitInWords = 1ull << 62, .nestingLimit = 1000});
  return service.show(
      service.method().encode_results(message.getRoot<capnp::AnyPointer>(), encoding::binary, max_bytes));
}

/// Returns a pointer to a struct without data that starts `offset` words after the end of the pointer.
constexpr std::uint64_t struct_pointer(std::int32_t offset, std::uint64_t pointer_count) {
  return pointer_count << 48 | static_cast<std::uint32_t>(offset * 4);
}

TEST_CASE("requests may be nested 100 levels deep") {
  auto service = echo_service("inner @0 :Fields; list @1 :List(Bool);");
  const auto nested = [&](std::size_t levels) {
    return service.request(repeat("inner {", levels - 1) + repeat("}", levels - 1));
  };
  CHECK(service.decode(nested(100)).starts_with("(inner = "));
  CHECK(contains(service.decode(nested(101)), "nested more than 100 levels"));
  CHECK(service.decode(repeat("\x7b", 10'000)).starts_with("INVALID_ARGUMENT"));
  CHECK(service.decode(R"({"list":)" + repeat("[", 1000) + repeat("]", 1000) + "}", encoding::json)
            .starts_with("INVALID_ARGUMENT"));
}

TEST_CASE("a small request cannot allocate many large structs") {
  auto service = echo_service("list @0 :List(Wide); union { a @1 :Wide; b @2 :Wide; }",
                              "struct Wide {" + many_fields(200, "Text") + "}");
  CHECK(contains(service.decode(repeat({"\x0a\x00", 2}, 6000)), "list would make the message larger than"));
  // A replaced value is never allocated.
  CHECK(service.decode(repeat({"\x12\x00\x1a\x00", 4}, 6000)) == "(b = ())");
}

TEST_CASE("a response that expands stops at the limit") {
  auto tree = echo_service("left @0 :Fields; right @1 :Fields;");
  // Both pointers of each struct refer to the next struct, which makes 2^40 structs.
  std::vector<std::uint64_t> aliased = {struct_pointer(0, 2)};
  for (int level = 0; level < 40; ++level)
    aliased.insert(aliased.end(), {struct_pointer(1, 2), struct_pointer(0, 2)});
  aliased.insert(aliased.end(), {0, 0});
  CHECK(contains(encode_words(tree, aliased, 1000), "would take more than 1000 bytes"));
  const std::array cycle = {struct_pointer(0, 1), struct_pointer(-1, 1)};
  CHECK(contains(encode_words(tree, cycle, 1000), "nested more than 100 levels"));
  const std::array out_of_bounds = {struct_pointer(5, 1)};
  CHECK(encode_words(tree, out_of_bounds, 1000).starts_with("DATA_LOSS"));

  auto voids = echo_service("list @0 :List(Void);");
  const std::array<std::uint64_t, 2> huge_list = {struct_pointer(0, 1), 500'000'000ull << 35 | 1};
  CHECK(contains(encode_words(voids, huge_list, max_message_bytes), "would take more than"));
}

TEST_CASE("the limit applies to the exact size of the output") {
  auto service = echo_service("someLongName @0 :Bool = true;");
  for (const auto format : {encoding::binary, encoding::json}) {
    const auto size = service.method().encode_results({}, format, 100).value().size();
    CHECK(service.method().encode_results({}, format, size));
    CHECK(contains(service.method().encode_results({}, format, size - 1).error().message,
                   "would take more than"));
  }
}

TEST_CASE("a schema that expands is rejected") {
  CHECK_THROWS(compile("m @0 (a :Nest(Text));", "struct Nest(T) { next @0 :Nest(Nest(T)); }"));
  const auto view = compile("m @0 Wide -> Wide;", "struct Wide {" + many_fields(100, "Bool") + "}");
  std::vector<troupe::reflection::method_view> methods(200, view.methods()[0]);
  for (std::size_t i = 0; i < methods.size(); ++i)
    methods[i].info.name = repeat("m", 250) + std::to_string(i);
  CHECK(contains(service_mapping::create(repeat("S", 128), methods).error().message, "split the service"));
}

}  // namespace
}  // namespace protobuf_test
