#include "gateway/http/message_codec.hpp"

#include <utility>

#include <troupe/reflection/json.hpp>

#include "gateway/protobuf/grpc_messages.hpp"
#include "reflection/json_mapping.hpp"
#include "reflection/stream_position.hpp"

namespace troupe::gateway {

namespace {

class json_codec final : public message_codec {
 public:
  json_codec(std::shared_ptr<const void> owner, const reflection::method_view& method, stream_format format)
      : owner_(std::move(owner)), method_(method), format_(format) {}

  const reflection::method_view& method() const override { return method_; }

  result<void> decode_params(std::string_view message, capnp::DynamicStruct::Builder params) const override {
    // An empty message omits all parameters, which may include the key that a virtual actor requires.
    if (message.empty() && method_.info.policy != rpc::owner_policy) return {};
    return reflection::fill_params(method_, message.empty() ? "{}" : message, params);
  }

  result<bool> decode_item(std::string_view message, bool, capnp::AnyPointer::Builder item) const override {
    if (method_.param_item_type->isData()) {
      item.setAs<capnp::Data>(kj::arrayPtr(message.data(), message.size()).asBytes());
      return true;
    }
    if (message.find_first_not_of(" \t\r") == std::string_view::npos) return false;
    if (const auto filled = reflection::fill_item(message, *method_.entries.param_item, item); !filled)
      return filled.error();
    return true;
  }

  result<std::string> encode_results(capnp::AnyPointer::Reader results,
                                     std::size_t max_bytes) const override {
    auto json = reflection::to_json_line(results, *method_.entries.results, max_bytes);
    return method_.result_item_type ? to_stream_entry(format_, "event: head\n", std::move(json))
                                    : std::move(json);
  }

  result<std::string> encode_item(capnp::AnyPointer::Reader item, std::size_t max_bytes) const override {
    std::string id_field;
    if (format_ == stream_format::sse && method_.resume_fields) {
      const auto position = reflection::format_position(method_, item);
      if (!position) return position.error();
      id_field = "id: " + *position + "\n";
    }
    return to_stream_entry(format_, id_field,
                           reflection::to_json_line(item, *method_.entries.result_item, max_bytes));
  }

  std::vector<protobuf::error_message> encode_details(const call_error& failure) const override {
    const auto typed_error = reflection::details_to_json(failure.details, method_.results);
    if (!typed_error) return {};
    return {{typed_error->type, "", typed_error->fields}};
  }

 private:
  const std::shared_ptr<const void> owner_;
  const reflection::method_view& method_;
  const stream_format format_;
};

class protobuf_codec final : public message_codec {
 public:
  protobuf_codec(service_ptr owner, const protobuf::method_mapping& mapping, protobuf::encoding format)
      : owner_(std::move(owner)), mapping_(mapping), format_(format) {}

  const reflection::method_view& method() const override { return mapping_.method(); }
  result<void> decode_params(std::string_view message, capnp::DynamicStruct::Builder params) const override {
    return mapping_.decode_params(message, format_of(message), params);
  }
  result<bool> decode_item(std::string_view message, bool is_first,
                           capnp::AnyPointer::Builder item) const override {
    return mapping_.decode_request_item(message, format_of(message), is_first, item);
  }
  result<std::string> encode_results(capnp::AnyPointer::Reader results,
                                     std::size_t max_bytes) const override {
    return mapping_.encode_results(results, format_, max_bytes);
  }
  result<std::string> encode_item(capnp::AnyPointer::Reader item, std::size_t max_bytes) const override {
    return mapping_.encode_response_item(item, format_, max_bytes);
  }
  std::vector<protobuf::error_message> encode_details(const call_error& failure) const override {
    std::vector<protobuf::error_message> details;
    if (failure.retry_after > duration::zero())
      details.push_back(protobuf::make_retry_info(failure.retry_after));
    if (auto typed_error = mapping_.encode_error(failure.details)) details.push_back(*std::move(typed_error));
    return details;
  }

 private:
  /// A message without any bytes is a default message, even if the client uses JSON.
  protobuf::encoding format_of(std::string_view message) const {
    return message.empty() ? protobuf::encoding::binary : format_;
  }

  const service_ptr owner_;
  const protobuf::method_mapping& mapping_;
  const protobuf::encoding format_;
};

}  // namespace

result<std::string> to_stream_entry(stream_format format, const std::string& event_fields,
                                    result<std::string> json) {
  if (json && format == stream_format::sse) json->insert(0, event_fields + "data: ").push_back('\n');
  if (json) json->push_back('\n');
  return json;
}

codec_ptr make_json_codec(std::shared_ptr<const void> owner, const reflection::method_view& method,
                          stream_format format) {
  return std::make_shared<json_codec>(std::move(owner), method, format);
}

result<codec_ptr> make_protobuf_codec(const service_ptr& service, const reflection::method_view& method,
                                      protobuf::encoding format) {
  const auto& mapping = service->protobuf_mapping();
  if (!mapping) return error{code::unimplemented, mapping.error().message};
  const auto* const found = (*mapping)->find(protobuf::grpc_method_name(method));
  if (found == nullptr)
    return error{code::unimplemented,
                 service->service() + "." + method.info.name +
                     " has no Protocol Buffers mapping; 'troupe idl proto' reports the reason"};
  return codec_ptr(std::make_shared<protobuf_codec>(service, *found, format));
}

}  // namespace troupe::gateway
