#include "gateway/http/reply.hpp"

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

http::reply error_reply(const request_failure& failure) {
  auto body = http::error_body(failure.cause);
  std::vector<std::string> details;
  if (failure.lists_attempts) details.push_back(attempts_detail_json(failure.cause));
  for (const auto& detail : failure.details) details.push_back(detail_json(detail));
  if (!details.empty()) body.add_json("details", json_array(details));
  return {.status = failure.http_status, .body = body.text(), .retry_after = failure.cause.retry_after};
}

http::reply error_reply(const call_error& failure,
                        const std::optional<reflection::json_details>& typed_error) {
  std::vector<protobuf::error_message> details;
  if (typed_error) details.push_back({typed_error->type, "", typed_error->fields});
  return error_reply(request_failure(failure, std::move(details)));
}

}  // namespace troupe::gateway
