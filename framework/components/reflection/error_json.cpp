#include "reflection/error_json.hpp"

#include "base/json_writer.hpp"
#include "base/strings.hpp"

namespace troupe::reflection {

error_detail attempts_detail(const call_error& failure) {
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
  return {"troupe.Attempts", "", debug.text()};
}

std::string error_json(const error& failure, const std::vector<error_detail>& details) {
  const auto known_code = code_from_wire(static_cast<std::uint16_t>(failure.code));
  json_object body;
  body.add("code", known_code == code::cancelled ? "canceled" : strings::to_lower(to_string(known_code)));
  body.add("message", failure.message);
  std::vector<std::string> entries;
  for (const auto& detail : details) {
    json_object entry;
    entry.add("type", detail.type).add("value", detail.value);
    if (!detail.debug.empty()) entry.add_json("debug", detail.debug);
    entries.push_back(entry.text());
  }
  if (!entries.empty()) body.add_json("details", json_array(entries));
  return body.text();
}

std::string call_error_json(const call_error& failure, const std::optional<json_details>& typed_error) {
  std::vector details{attempts_detail(failure)};
  if (typed_error) details.push_back({typed_error->type, "", typed_error->fields});
  return error_json(failure, details);
}

}  // namespace troupe::reflection
