// What the gateway answers: JSON, and where there is an error, the names and statuses that the Connect
// protocol has for it.
//
// Source: "Error codes" in https://connectrpc.com/docs/protocol.
#pragma once

#include <cstddef>
#include <string>

#include <capnp/any.h>
#include <capnp/schema.h>

#include <troupe/base/result.hpp>
#include <troupe/client.hpp>
#include <troupe/router/call_error.hpp>

namespace troupe::gateway {

/// The limit for the JSON of one response or stream item: enough for a 64 MiB message in base64. Conversions
/// run one at a time, so this also bounds the JSON that is not yet charged to a client.
inline constexpr std::size_t json_bytes_max = 96u << 20;

struct reply {
  unsigned status = 200;
  std::string body;
  const char* type = "application/json";  // of static storage
};

/// "deadline_exceeded".
std::string connect_name(code of);
/// The status of HTTP: 400 to 599.
unsigned status_of(code of);

/// {"code": "not_found", "message": "..."}.
reply refusal(const error& why);
/// The same under a status that says more than the code's own.
reply refusal(unsigned status, const error& why);
/// Of a call that was made by reflection: its results as JSON, or why there are none.
reply reply_of(const response<capnp::AnyPointer>& said, capnp::StructSchema results);
/// Of a call, with its attempts and its name as a detail.
reply refusal(const call_error& why);

}  // namespace troupe::gateway
