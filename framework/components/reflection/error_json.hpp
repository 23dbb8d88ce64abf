// The JSON form of an error with its details, which the gateway and the `troupe` command share.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <troupe/call_error.hpp>
#include <troupe/reflection/json.hpp>
#include <troupe/result.hpp>

namespace troupe::reflection {

struct error_detail {
  std::string type;
  std::string value;  // a Protocol Buffers message in base64, for Connect clients
  std::string debug;  // the human-readable form as JSON, or empty
};

/// Returns the detail that has the ID of a failed call and each of its attempts.
error_detail attempts_detail(const call_error& failure);

/// Returns an object such as {"code": "not_found", "message": "..."}.
std::string error_json(const error& failure, const std::vector<error_detail>& details = {});
/// Like `error_json`, with the call's attempts and its typed error as the details.
std::string call_error_json(const call_error& failure, const std::optional<json_details>& typed_error);

}  // namespace troupe::reflection
