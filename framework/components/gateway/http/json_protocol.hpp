// The two protocols in which a unary call's message is the whole body, and an error is JSON with an HTTP
// status.
//
// Connect's unary calls have protobuf messages in binary or JSON. Troupe's JSON API follows their
// conventions:
//
//   POST /shop.Cart/get                           with Content-Type: application/json and {"user": "ann"}
//   GET /shop.Cart/get?message=%7B%22user%22...   for read-only methods
//
// A response stream is newline-delimited JSON (NDJSON) or server-sent events. If it ends early, it gets an
// error entry and is then aborted, so that HTTP clients report an incomplete response. A request stream is
// NDJSON or raw bytes, with the other parameters in the URL. Bidirectional streams are not supported, and a
// response stream has no trailers.
//
// Sources: https://connectrpc.com/docs/protocol; "Server-sent events" in the HTML standard.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "gateway/http/call_protocol.hpp"

namespace troupe::gateway {

/// Returns the one of the two protocols that `request` uses. For a request that is not a call, that is the
/// JSON API, so that its errors are JSON.
std::unique_ptr<call_protocol> make_json_protocol(http::client_request& request, std::string_view path,
                                                  std::string media_type, const options& config);

/// Returns the format for a streamed response: server-sent events if the client accepts them, or else NDJSON.
stream_format accepted_stream_format(const http::client_request& request);

}  // namespace troupe::gateway
