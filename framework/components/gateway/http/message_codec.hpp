// Converts the messages of one method between a client's format and Cap'n Proto.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/any.h>
#include <capnp/dynamic.h>

#include <troupe/call_error.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "gateway/exposed_service.hpp"
#include "gateway/protobuf/service_mapping.hpp"

namespace troupe::gateway {

/// The maximum size of one encoded response or stream item. It is enough for a 64 MiB message in base64.
inline constexpr std::size_t max_encoded_bytes = 96u << 20;

/// Immutable, and therefore thread-safe. It keeps the method's schema alive. For the errors of the functions,
/// see `protobuf::method_mapping`.
class message_codec {
 public:
  virtual ~message_codec() = default;

  virtual const reflection::method_view& method() const = 0;
  virtual result<void> decode_params(std::string_view message,
                                     capnp::DynamicStruct::Builder params) const = 0;
  /// Returns false if `message` holds no item. `is_first` is true for the first message of the stream.
  virtual result<bool> decode_item(std::string_view message, bool is_first,
                                   capnp::AnyPointer::Builder item) const = 0;
  virtual result<std::string> encode_results(capnp::AnyPointer::Reader results,
                                             std::size_t max_bytes) const = 0;
  virtual result<std::string> encode_item(capnp::AnyPointer::Reader item, std::size_t max_bytes) const = 0;
  /// Returns the structured details that the client gets with `failure`, such as its typed error.
  virtual std::vector<protobuf::error_message> encode_details(const call_error& failure) const = 0;
};
using codec_ptr = std::shared_ptr<const message_codec>;

/// The format of a response stream in the JSON API: newline-delimited JSON, or server-sent events.
enum class stream_format : std::uint8_t { ndjson, sse };

/// Turns `json` into a line, or into an event with the further `event_fields`.
result<std::string> to_stream_entry(stream_format format, const std::string& event_fields,
                                    result<std::string> json);

/// Returns the codec of the JSON API. It encodes the messages of a stream as complete lines or events.
/// `owner` keeps `method` alive.
codec_ptr make_json_codec(std::shared_ptr<const void> owner, const reflection::method_view& method,
                          stream_format format);

/// Returns the codec of gRPC, gRPC-Web and Connect, or `unimplemented` if `method` has no protobuf mapping.
result<codec_ptr> make_protobuf_codec(const service_ptr& service, const reflection::method_view& method,
                                      protobuf::encoding format);

}  // namespace troupe::gateway
