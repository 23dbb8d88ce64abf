// Converts between a request to a method's own route and the method's messages.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "gateway/http/message_codec.hpp"
#include "gateway/route_table.hpp"
#include "http/codec/message.hpp"

namespace troupe::gateway {

/// Returns the codec for one request. Its `decode_params` takes the request's body, and adds the parameters
/// from the path, the query and the headers. An imported method uses the JSON of Protocol Buffers. Fails with
/// `invalid_argument` for a query parameter that the route does not have.
///
/// If the route's response is not JSON, each encoded message is a `raw_message`.
result<codec_ptr> make_route_codec(const route_match& match, const http::request_head& request,
                                   stream_format format);

/// A part of a response that is not JSON, as the codec passes it to the protocol.
struct raw_message {
  /// REQUIRES: `content_type` has no line break.
  static std::string encode(std::string_view content_type, std::string_view bytes) {
    std::string encoded;
    encoded.reserve(content_type.size() + 1 + bytes.size());
    return std::move(encoded.append(content_type).append(1, '\n').append(bytes));
  }
  explicit raw_message(std::string encoded)
      : content_type(encoded.substr(0, encoded.find('\n'))),
        bytes(std::move(encoded.erase(0, content_type.size() + 1))) {}

  std::string content_type;  // may be empty
  std::string bytes;
};

}  // namespace troupe::gateway
