// The gateway's non-streaming HTTP responses. Results and errors are encoded as JSON, and errors use the code
// names and HTTP statuses of the Connect protocol.
//
// Source: "Error codes" in https://connectrpc.com/docs/protocol.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include <capnp/any.h>
#include <capnp/schema.h>

#include <troupe/base/result.hpp>
#include <troupe/client.hpp>
#include <troupe/reflection/json.hpp>
#include <troupe/router/call_error.hpp>

#include "gateway/error_filter.hpp"

namespace troupe::gateway {

/// The maximum size of the JSON for one response or stream item. It is enough for a 64 MiB message in base64.
/// JSON counts against a client's memory budget only once it is fully encoded. The gateway encodes one
/// message at a time, so this also limits the memory used outside the budgets.
inline constexpr std::size_t max_json_bytes = 96u << 20;

struct reply {
  unsigned status = 200;
  std::string body;
  const char* content_type = "application/json";  // must have static storage duration
  duration retry_after{0};                        // if positive, it is sent in the Retry-After header
};

/// Returns the Connect name of an error code, such as "deadline_exceeded".
std::string connect_code_name(code error_code);
/// Returns the HTTP status for an error code, between 400 and 599.
unsigned http_status_of(code error_code);

/// Returns an error response with a body such as {"code": "not_found", "message": "..."}.
reply error_reply(const error& failure);
/// Returns an error response with the given HTTP `status`. Use this if HTTP has a more specific status, such
/// as 413 or 415, than the one that the error code maps to.
reply error_reply(unsigned status, const error& failure);
/// Encodes the results of a dynamically typed call as JSON. Returns an error response if the call or the
/// encoding failed, with the details that `errors` allows.
reply encode_reply(const response<capnp::AnyPointer>& call_response, capnp::StructSchema results_schema,
                   const error_filter& errors);
/// Returns the error response for a failed call. Its details include the call ID and each attempt,
/// followed by `typed_error` if it is set.
reply error_reply(const call_error& failure, const std::optional<reflection::json_details>& typed_error = {});
/// Like the function above, with the typed error of the method whose results are `results_schema`.
reply error_reply(const call_error& failure, capnp::StructSchema results_schema);

}  // namespace troupe::gateway
