#include "gateway/protobuf/service_mapping.hpp"

#include <type_traits>
#include <utility>

#include "gateway/protobuf/conversion.hpp"
#include "gateway/protobuf/descriptor.hpp"
#include "gateway/protobuf/names.hpp"
#include "gateway/protobuf/proto_file.hpp"

namespace troupe::protobuf {

namespace {

/// Converts the requests or the responses of a method.
struct message_converter {
  const descriptor_set& descriptors;
  const proto_type& type;
  const proto_field* item_field;         // null if there is no stream, or if an item is the whole message
  std::optional<capnp::Type> item_type;  // set if there is a stream
  code failure;

  bool is_whole_item() const { return item_type && item_field == nullptr; }

  result<void> decode_fields(std::string_view message, encoding format,
                             capnp::DynamicStruct::Builder output) const {
    if (is_whole_item()) return {};
    return decode(message, format,
                  [&](std::string_view binary) { return decode_struct(type, binary, output); });
  }

  /// Returns false if the message does not set the item, and `may_lack_item` is true.
  result<bool> decode_item(std::string_view message, encoding format, bool may_lack_item,
                           capnp::AnyPointer::Builder item) const {
    if (!item_type) return false;
    return decode(message, format, [&](std::string_view binary) -> result<bool> {
      if (is_whole_item()) {
        const auto decoded =
            decode_struct(type, binary, item.initAs<capnp::DynamicStruct>(item_type->asStruct()));
        return decoded ? result<bool>(true) : decoded.error();
      }
      auto has_item = decode_stream_item(type, *item_field, binary, item);
      if (!has_item || *has_item || may_lack_item) return has_item;
      init_default_item(*item_field->item_entry, item);
      return true;
    });
  }

  result<std::string> encode_fields(capnp::AnyPointer::Reader value, encoding format,
                                    std::size_t max_bytes) const {
    return finish(is_whole_item() ? std::string() : encode_struct(type, value, max_bytes), format, max_bytes);
  }

  result<std::string> encode_item(capnp::AnyPointer::Reader item, encoding format,
                                  std::size_t max_bytes) const {
    if (!item_type) return error{failure, type.name + " is not the message of a stream"};
    return finish(is_whole_item() ? encode_struct(type, item, max_bytes)
                                  : encode_stream_item(*item_field, item, max_bytes),
                  format, max_bytes);
  }

  /// Calls `decode_binary` with `message` in the wire format.
  template <class Decode>
  std::invoke_result_t<Decode, std::string_view> decode(std::string_view message, encoding format,
                                                        const Decode& decode_binary) const {
    const auto invalid = [&](const error& cause) {
      return error{failure, "invalid " + type.name + ": " + cause.message};
    };
    const auto converted =
        format == encoding::json ? descriptors.json_to_binary(type, message) : std::string();
    if (!converted) return invalid(converted.error());
    auto decoded = decode_binary(format == encoding::json ? *converted : message);
    if (!decoded) return invalid(decoded.error());
    return decoded;
  }

  /// Converts `binary` to `format`.
  result<std::string> finish(result<std::string> binary, encoding format, std::size_t max_bytes) const {
    auto encoded = binary && format == encoding::json ? descriptors.binary_to_json(type, *binary, max_bytes)
                                                      : std::move(binary);
    if (encoded) return encoded;
    return error{failure, "cannot encode " + type.name + ": " + encoded.error().message};
  }
};

message_converter requests_of(const proto_method& method, const descriptor_set& descriptors) {
  return {descriptors, *method.request, method.request_item, method.source->param_item_type,
          code::invalid_argument};
}

message_converter responses_of(const proto_method& method, const descriptor_set& descriptors, code failure) {
  return {descriptors, *method.response, method.response_item, method.source->result_item_type, failure};
}

}  // namespace

const reflection::method_view& method_mapping::method() const { return *method_->source; }

bool method_mapping::has_params_message() const {
  return !method().param_item_type || method().params.getFields().size() > 1;
}

result<void> method_mapping::decode_params(std::string_view message, encoding format,
                                           capnp::DynamicStruct::Builder params) const {
  return requests_of(*method_, *descriptors_).decode_fields(message, format, params);
}

result<bool> method_mapping::decode_request_item(std::string_view message, encoding format, bool is_first,
                                                 capnp::AnyPointer::Builder item) const {
  return requests_of(*method_, *descriptors_)
      .decode_item(message, format, is_first && has_params_message(), item);
}

result<std::string> method_mapping::encode_results(capnp::AnyPointer::Reader results, encoding format,
                                                   std::size_t max_bytes) const {
  return responses_of(*method_, *descriptors_, code::data_loss).encode_fields(results, format, max_bytes);
}

result<std::string> method_mapping::encode_response_item(capnp::AnyPointer::Reader item, encoding format,
                                                         std::size_t max_bytes) const {
  return responses_of(*method_, *descriptors_, code::data_loss).encode_item(item, format, max_bytes);
}

result<std::string> method_mapping::encode_params(capnp::AnyPointer::Reader params,
                                                  std::size_t max_bytes) const {
  return requests_of(*method_, *descriptors_).encode_fields(params, encoding::binary, max_bytes);
}

result<std::string> method_mapping::encode_request_item(capnp::AnyPointer::Reader item,
                                                        std::size_t max_bytes) const {
  return requests_of(*method_, *descriptors_).encode_item(item, encoding::binary, max_bytes);
}

result<void> method_mapping::decode_results(std::string_view message,
                                            capnp::AnyPointer::Builder results) const {
  return responses_of(*method_, *descriptors_, code::internal)
      .decode_fields(message, encoding::binary, results.initAs<capnp::DynamicStruct>(method().results));
}

result<void> method_mapping::decode_response_item(std::string_view message,
                                                  capnp::AnyPointer::Builder item) const {
  const auto decoded = responses_of(*method_, *descriptors_, code::internal)
                           .decode_item(message, encoding::binary, false, item);
  return decoded ? result<void>() : decoded.error();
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
  auto descriptors = file->imported_descriptors ? file->imported_descriptors : descriptor_set::create(*file);
  if (!descriptors) return descriptors.error();
  return std::shared_ptr<const service_mapping>(new service_mapping(
      service, std::make_unique<const proto_file>(*std::move(file)), *std::move(descriptors)));
}

service_mapping::service_mapping(std::string service, std::unique_ptr<const proto_file> file,
                                 std::shared_ptr<const descriptor_set> descriptors)
    : service_(std::move(service)), file_(std::move(file)), descriptors_(std::move(descriptors)) {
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
bool service_mapping::is_imported() const { return file_->imported_descriptors != nullptr; }
const std::vector<std::string>& service_mapping::file_descriptors() const { return descriptors_->files(); }

std::string grpc_method_name(const reflection::method_view& method) {
  return method.proto_name.empty() ? capitalize(method.info.name) : std::string(method.proto_name);
}

bool has_grpc_name(const reflection::method_view& method, std::string_view name) {
  if (!method.proto_name.empty()) return method.proto_name == name;
  return method.info.name.size() == name.size() && grpc_method_name(method) == name;
}

}  // namespace troupe::protobuf
