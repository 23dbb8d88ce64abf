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
  return json_object().add("code", connect_name(failure.code)).add("message", failure.message);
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
  // Connect clients decode `value` as a Protocol Buffers message. `debug` is for people.
  return json_object().add("type", "troupe.Attempts").add("value", "").add_json("debug", debug.text()).text();
}

}  // namespace

std::string connect_name(code of) {
  if (of == code::cancelled) return "canceled";
  auto name = to_string(code_from_wire(static_cast<std::uint16_t>(of)));
  std::transform(name.begin(), name.end(), name.begin(),
                 [](unsigned char one) { return static_cast<char>(std::tolower(one)); });
  return name;
}

unsigned status_of(code of) {
  switch (of) {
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

reply refusal(const error& why) { return refusal(status_of(why.code), why); }

reply refusal(unsigned status, const error& why) { return {status, error_json(why).text()}; }

reply refusal(const call_error& why) {
  const auto details = json_array({attempts_detail_json(why)});
  return {status_of(why.code), error_json(why).add_json("details", details).text()};
}

reply reply_of(const response<capnp::AnyPointer>& said, capnp::StructSchema results) {
  if (!said) return refusal(said.error());
  auto text = reflection::to_json_text(said->getAs<capnp::DynamicStruct>(results), json_bytes_max);
  return text ? reply{200, *std::move(text)} : refusal(text.error());
}

}  // namespace troupe::gateway
