// The JSON form of an error, which HTTP responses and the `troupe` command share.
//
// Source: "Error codes" in https://connectrpc.com/docs/protocol.
#pragma once

#include <algorithm>
#include <cctype>
#include <string>

#include <troupe/result.hpp>

#include "base/json_writer.hpp"

namespace troupe {

/// Returns the Connect name of an error code, such as "deadline_exceeded".
inline std::string connect_code_name(code error_code) {
  if (error_code == code::cancelled) return "canceled";
  auto name = to_string(code_from_wire(static_cast<std::uint16_t>(error_code)));
  std::transform(name.begin(), name.end(), name.begin(),
                 [](unsigned char character) { return static_cast<char>(std::tolower(character)); });
  return name;
}

/// Returns an object such as {"code": "not_found", "message": "..."}.
inline json_object error_body(const error& reason) {
  json_object body;
  body.add("code", connect_code_name(reason.code)).add("message", reason.message);
  return body;
}

}  // namespace troupe
