// Fuzzes the conversion between protobuf and Cap'n Proto. The first two bytes of the input select a method of
// a random service, or of an imported one. The rest is used as a request and a response in the wire format,
// as a request in JSON, and as a Cap'n Proto message with parameters and results.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/message.h>
#include <google/protobuf/stubs/logging.h>

#include "components/gateway/protobuf/echo_methods.hpp"
#include "components/gateway/protobuf/imported_service.hpp"
#include "components/reflection/random_schema.hpp"
#include "expect.hpp"
#include "gateway/protobuf/service_mapping.hpp"
#include "proto_layout/layout_converter.hpp"
#include "wire/kj_errors.hpp"

namespace {

using namespace troupe;
using protobuf::encoding;
using protobuf::method_mapping;

constexpr std::size_t max_output_bytes = 1u << 18;

struct fuzzed_service {
  explicit fuzzed_service(std::uint64_t seed)
      : schema(random_schema::generate_service(seed, {.has_opaque_fields = seed % 2 == 0})),
        methods(protobuf_test::echo_methods(schema.view)),
        mapping(protobuf::service_mapping::create(schema.view.service(), methods).value()) {}

  random_schema::service schema;
  std::vector<reflection::method_view> methods;
  std::shared_ptr<const protobuf::service_mapping> mapping;
};

std::deque<fuzzed_service> make_services() {
  google::protobuf::SetLogHandler(
      [](google::protobuf::LogLevel, const char*, int, const std::string& message) {
        fuzz::expect(false, ("libprotobuf logs nothing, but logged: " + message).c_str());
      });
  std::deque<fuzzed_service> services;
  for (std::uint64_t seed = 0; seed < 16; ++seed) services.emplace_back(seed);
  return services;
}

void encode(const method_mapping& method, capnp::AnyPointer::Reader value) {
  for (const auto format : {encoding::binary, encoding::json})
    for (const auto& encoded :
         {method.encode_results(value, format, max_output_bytes),
          method.encode_response_item(value, format, max_output_bytes),
          method.encode_params(value, max_output_bytes), method.encode_request_item(value, max_output_bytes)})
      fuzz::expect(!encoded || encoded->size() <= max_output_bytes, "the output is within its limit");
}

void decode(const method_mapping& method, std::string_view input, encoding format) {
  capnp::MallocMessageBuilder item, params, copy;
  (void)method.decode_request_item(input, format, input.size() % 2 == 0, item.getRoot<capnp::AnyPointer>());
  (void)method.decode_response_item(input, item.getRoot<capnp::AnyPointer>());
  (void)method.decode_results(input, item.getRoot<capnp::AnyPointer>());
  const auto type = method.method().params;
  if (!method.decode_params(input, format, params.initRoot<capnp::DynamicStruct>(type))) return;
  encode(method, params.getRoot<capnp::AnyPointer>());
  const auto encoded = method.encode_params(params.getRoot<capnp::AnyPointer>(), max_output_bytes);
  if (!encoded) return;  // Defaults can make the message too large or too deep.
  fuzz::expect(
      bool(method.decode_params(*encoded, encoding::binary, copy.initRoot<capnp::DynamicStruct>(type))),
      "the decoder accepts the output of the encoder");
  if (method.method().proto_name.empty()) return;
  (void)wire::catch_kj_errors("the conversion", [&] {
    const auto& layout = method.method().info.layout;
    proto_layout::layout_converter::create(layout, layout)
        ->convert_request(params.getRoot<capnp::AnyPointer>());
    if (const auto hostile = proto_layout::layout_converter::create(layout, input)) {
      hostile->convert_response(params.getRoot<capnp::AnyPointer>(),
                                [&] { return item.getRoot<capnp::AnyPointer>(); });
      hostile->convert_request(params.getRoot<capnp::AnyPointer>());
    }
  });
  const auto again = method.encode_params(copy.getRoot<capnp::AnyPointer>(), max_output_bytes);
  fuzz::expect(again && *again == *encoded, "a second conversion of an imported message changes nothing");
}

/// Passes on an empty message whose unknown fields are `input`. No known field may appear on the way.
void forward_unknown_fields(const method_mapping& method, std::string_view input) {
  const auto type = method.method().params;
  if (type.findFieldByName("unknownFields") == nullptr) return;
  const capnp::Data::Reader unknown(kj::arrayPtr(input.data(), input.size()).asBytes());
  const auto expect_unchanged = [&](capnp::AnyPointer::Reader received) {
    const auto kept = received.getAs<capnp::DynamicStruct>(type).get("unknownFields").as<capnp::Data>();
    fuzz::expect(kept == unknown, "unknown fields stay unknown");
  };
  capnp::MallocMessageBuilder sent, decoded;
  sent.initRoot<capnp::DynamicStruct>(type).set("unknownFields", unknown);
  const auto encoded = method.encode_params(sent.getRoot<capnp::AnyPointer>(), max_output_bytes);
  if (encoded &&
      method.decode_params(*encoded, encoding::binary, decoded.initRoot<capnp::DynamicStruct>(type)))
    expect_unchanged(decoded.getRoot<capnp::AnyPointer>());
  (void)wire::catch_kj_errors("the conversion", [&] {
    const auto converter =
        proto_layout::layout_converter::create(method.method().info.layout, method.method().info.layout);
    expect_unchanged(converter->convert_request(sent.getRoot<capnp::AnyPointer>())->payload());
  });
}

/// Returns null if the selected method cannot be mapped.
const method_mapping* select_method(std::uint8_t service_index, std::uint8_t method_index) {
  static const auto services = make_services();
  static const std::array imported = {protobuf_test::imported_services("everything.proto"),
                                      protobuf_test::imported_services("legacy.proto")};
  const auto find = [&](const protobuf::service_mapping& mapping, const auto& methods) {
    return mapping.find(protobuf::grpc_method_name(methods[method_index % methods.size()]));
  };
  if (service_index >= 128) {
    const auto& file = imported[service_index % imported.size()];
    return find(*file.mappings.front(), file.views.front().methods());
  }
  const auto& service = services[service_index % services.size()];
  return find(*service.mapping, service.methods);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const auto* method = size < 2 ? nullptr : select_method(bytes[0], bytes[1]);
  if (method == nullptr) return 0;
  const std::string_view input(reinterpret_cast<const char*>(bytes) + 2, size - 2);
  decode(*method, input, encoding::binary);
  decode(*method, input, encoding::json);
  forward_unknown_fields(*method, input);

  auto words = kj::heapArray<capnp::word>(input.size() / sizeof(capnp::word));
  std::copy_n(input.begin(), words.asBytes().size(), words.asChars().begin());
  (void)wire::catch_kj_errors("the results", [&] {
    const kj::ArrayPtr<const capnp::word> segment = words;
    capnp::SegmentArrayMessageReader message(kj::arrayPtr(&segment, 1));
    encode(*method, message.getRoot<capnp::AnyPointer>());
  });
  return 0;
}
