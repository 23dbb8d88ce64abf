#include "gateway/http/reply.hpp"

#include <algorithm>
#include <cctype>
#include <string>
#include <vector>

#include <troupe/reflection/json.hpp>

#include "base/json_writer.hpp"

namespace troupe::gateway {

namespace {

json_object error_json(const error& failure) {
  return json_object().add("code", connect_code_name(failure.code)).add("message", failure.message);
}

std::string detail_json(const std::string& type, const std::string& fields) {
  // Connect clients decode `value` as a Protocol Buffers message, so it stays empty. `debug` holds the
  // human-readable form.
  return json_object().add("type", type).add("value", "").add_json("debug", fields).text();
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
  return detail_json("troupe.Attempts", debug.text());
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

reply error_reply(const error& failure) { return error_reply(http_status_of(failure.code), failure); }

reply error_reply(unsigned status, const error& failure) { return {status, error_json(failure).text()}; }

reply error_reply(const call_error& failure, const std::optional<reflection::json_details>& typed_error) {
  std::vector<std::string> details{attempts_detail_json(failure)};
  if (typed_error) details.push_back(detail_json(typed_error->type, typed_error->fields));
  return {.status = http_status_of(failure.code),
          .body = error_json(failure).add_json("details", json_array(details)).text(),
          .retry_after = failure.retry_after};
}

reply error_reply(const call_error& failure, capnp::StructSchema results_schema) {
  return error_reply(failure, reflection::details_to_json(failure.details, results_schema));
}

reply encode_reply(const response<capnp::AnyPointer>& call_response, capnp::StructSchema results_schema,
                   const error_filter& errors) {
  if (!call_response) return error_reply(errors.apply(call_response.error()), results_schema);
  auto json =
      reflection::to_json_text(call_response->getAs<capnp::DynamicStruct>(results_schema), max_json_bytes);
  return json ? reply{200, *std::move(json)} : error_reply(errors.apply(json.error()));
}

}  // namespace troupe::gateway
