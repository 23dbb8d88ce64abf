// The JSON form of an error in an HTTP response. reflection/error_json.hpp writes the same form with details.
//
// Source: "Error codes" in https://connectrpc.com/docs/protocol.
#pragma once

#include <string>

#include <troupe/result.hpp>

#include "base/json_writer.hpp"
#include "base/strings.hpp"

namespace troupe::http {

/// Returns the Connect name of an error code, such as "deadline_exceeded".
inline std::string connect_code_name(code error_code) {
  if (error_code == code::cancelled) return "canceled";
  return strings::to_lower(to_string(code_from_wire(static_cast<std::uint16_t>(error_code))));
}

/// Returns an object such as {"code": "not_found", "message": "..."}.
inline json_object error_body(const error& reason) {
  json_object body;
  body.add("code", connect_code_name(reason.code)).add("message", reason.message);
  return body;
}

}  // namespace troupe::http
