#include "protobuf/service_mapping.hpp"

#include <utility>

#include "protobuf/decoder.hpp"
#include "protobuf/descriptor.hpp"
#include "protobuf/encoder.hpp"
#include "protobuf/proto_file.hpp"
#include "protobuf/proto_text.hpp"

namespace troupe::protobuf {

namespace {

/// Calls `decode` with `message` in the wire format.
template <class Decode>
auto decode_request(const proto_method& method, const descriptor_set& descriptors, std::string_view message,
                    encoding format, const Decode& decode) {
  using outcome = decltype(decode(message));
  const auto decode_json = [&]() -> outcome {
    const auto binary = descriptors.json_to_binary(*method.request, message);
    if (!binary) return binary.error();
    return decode(*binary);
  };
  auto decoded = format == encoding::json ? decode_json() : decode(message);
  if (decoded) return decoded;
  return outcome(code::invalid_argument, "invalid " + method.request->name + ": " + decoded.error().message);
}

/// Converts the response `binary` to `format`.
result<std::string> finish_response(const proto_method& method, const descriptor_set& descriptors,
                                    result<std::string> binary, encoding format, std::size_t max_bytes) {
  auto encoded = binary && format == encoding::json
                     ? descriptors.binary_to_json(*method.response, *binary, max_bytes)
                     : std::move(binary);
  if (encoded) return encoded;
  return error{code::data_loss, "cannot encode " + method.response->name + ": " + encoded.error().message};
}

}  // namespace

const reflection::method_view& method_mapping::method() const { return *method_->source; }

result<void> method_mapping::decode_params(std::string_view message, encoding format,
                                           capnp::DynamicStruct::Builder params) const {
  return decode_request(*method_, *descriptors_, message, format, [&](std::string_view binary) {
    return decode_struct(*method_->request, binary, params);
  });
}

result<bool> method_mapping::decode_item(std::string_view message, encoding format,
                                         capnp::AnyPointer::Builder item) const {
  if (method_->request_item == nullptr) return false;
  return decode_request(*method_, *descriptors_, message, format, [&](std::string_view binary) {
    return decode_stream_item(*method_->request, *method_->request_item, binary, item);
  });
}

result<std::string> method_mapping::encode_results(capnp::AnyPointer::Reader results, encoding format,
                                                   std::size_t max_bytes) const {
  return finish_response(*method_, *descriptors_, encode_struct(*method_->response, results, max_bytes),
                         format, max_bytes);
}

result<std::string> method_mapping::encode_item(capnp::AnyPointer::Reader item, encoding format,
                                                std::size_t max_bytes) const {
  if (method_->response_item == nullptr)
    return error{code::data_loss, method_->name + " does not return a stream"};
  return finish_response(*method_, *descriptors_,
                         encode_stream_item(*method_->response_item, item, max_bytes), format, max_bytes);
}

std::optional<error_message> method_mapping::encode_error(const error_details& details) const {
  constexpr std::size_t max_bytes = 1u << 20;
  const auto* type = method_->error_type;
  if (!details || type == nullptr || type->source.getProto().getId() != details.type_id())
    return std::nullopt;
  auto binary = encode_struct(*type, details.content(), max_bytes);
  if (!binary) return std::nullopt;
  auto json = descriptors_->binary_to_json(*type, *binary, max_bytes);
  if (!json) return std::nullopt;
  return error_message{file_->qualify(type->name), *std::move(binary), *std::move(json)};
}

result<std::shared_ptr<const service_mapping>> service_mapping::create(
    const std::string& service, std::span<const reflection::method_view> methods) {
  auto file = map_service(service, methods);
  if (!file) return file.error();
  auto descriptors = descriptor_set::create(*file);
  if (!descriptors) return descriptors.error();
  return std::shared_ptr<const service_mapping>(
      new service_mapping(std::make_unique<const proto_file>(*std::move(file)), *std::move(descriptors)));
}

service_mapping::service_mapping(std::unique_ptr<const proto_file> file,
                                 std::unique_ptr<const descriptor_set> descriptors)
    : file_(std::move(file)), descriptors_(std::move(descriptors)) {
  for (const auto& method : file_->methods)
    methods_.emplace(method.name, method_mapping(*file_, method, *descriptors_));
}

service_mapping::~service_mapping() = default;

const method_mapping* service_mapping::find(std::string_view grpc_name) const {
  const auto found = methods_.find(grpc_name);
  return found == methods_.end() ? nullptr : &found->second;
}

const std::vector<unmapped_element>& service_mapping::unmapped() const { return file_->unmapped; }
const std::string& service_mapping::file_name() const { return file_->name; }
const std::string& service_mapping::file_descriptor() const { return descriptors_->serialized(); }
bool service_mapping::defines(std::string_view symbol) const { return descriptors_->defines(symbol); }

std::string service_mapping::proto_text(const comment_source& comments) const {
  return print_file(*file_, comments);
}

}  // namespace troupe::protobuf
