#include "gateway/http/reply.hpp"

#include <algorithm>
#include <cctype>
#include <string>
#include <vector>

#include "base/json_writer.hpp"
#include "gateway/http/base64.hpp"

namespace troupe::gateway {

namespace {

/// Connect clients decode `value` as a Protocol Buffers message. `debug` holds the human-readable form.
std::string detail_json(const protobuf::error_message& detail) {
  json_object entry;
  entry.add("type", detail.type_name).add("value", encode_unpadded_base64(detail.binary));
  if (!detail.json.empty()) entry.add_json("debug", detail.json);
  return entry.text();
}

std::string attempts_detail_json(const call_error& failure) {
  std::vector<std::string> attempts;
  for (const auto& attempt : failure.attempts) {
    json_object entry;
    entry.add("node", attempt.node).add_json("elapsedMicros", std::to_string(to_micros(attempt.elapsed)));
    attempts.push_back(entry.add("outcome", attempt.outcome).text());
  }
  json_object debug;
  debug.add("call", failure.call_id).add("target", failure.target).add_json("attempts", json_array(attempts));
  debug.add_json("mayHaveExecuted", failure.may_have_executed ? "true" : "false");
  if (!failure.hint.empty()) debug.add("hint", failure.hint);
  return detail_json({"troupe.Attempts", "", debug.text()});
}

}  // namespace

std::string connect_code_name(code error_code) {
  if (error_code == code::cancelled) return "canceled";
  auto name = to_string(code_from_wire(static_cast<std::uint16_t>(error_code)));
  std::transform(name.begin(), name.end(), name.begin(),
                 [](unsigned char character) { return static_cast<char>(std::tolower(character)); });
  return name;
}

unsigned http_status_of(code error_code) {
  switch (error_code) {
    case code::cancelled:
      return 499;
    case code::invalid_argument:
    case code::failed_precondition:
    case code::out_of_range:
      return 400;
    case code::unauthenticated:
      return 401;
    case code::permission_denied:
      return 403;
    case code::not_found:
      return 404;
    case code::already_exists:
    case code::aborted:
      return 409;
    case code::resource_exhausted:
      return 429;
    case code::unimplemented:
      return 501;
    case code::unavailable:
      return 503;
    case code::deadline_exceeded:
      return 504;
    case code::ok:
    case code::unknown:
    case code::internal:
    case code::data_loss:
      break;
  }
  return 500;
}

reply error_reply(const request_failure& failure) {
  json_object body;
  body.add("code", connect_code_name(failure.cause.code)).add("message", failure.cause.message);
  std::vector<std::string> details;
  if (failure.lists_attempts) details.push_back(attempts_detail_json(failure.cause));
  for (const auto& detail : failure.details) details.push_back(detail_json(detail));
  if (!details.empty()) body.add_json("details", json_array(details));
  return {.status = failure.http_status, .body = body.text(), .retry_after = failure.cause.retry_after};
}

reply error_reply(const call_error& failure, const std::optional<reflection::json_details>& typed_error) {
  std::vector<protobuf::error_message> details;
  if (typed_error) details.push_back({typed_error->type, "", typed_error->fields});
  return error_reply(request_failure(failure, std::move(details)));
}

}  // namespace troupe::gateway
