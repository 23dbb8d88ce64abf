#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>

#include "gateway/http/reply.hpp"
#include <troupe/reflection/json.hpp>

namespace troupe::gateway {

namespace {

using json = nlohmann::ordered_json;

json described(const error& why) { return {{"code", connect_name(why.code)}, {"message", why.text}}; }

std::string text_of(const json& what) {
  // An application's texts may be no UTF-8.
  return what.dump(-1, ' ', false, json::error_handler_t::replace);
}

json detail_of(const call_error& why) {
  json attempts = json::array();
  for (const auto& one : why.attempts)
    attempts.push_back({{"node", one.node}, {"tookMicros", to_micros(one.took)}, {"outcome", one.outcome}});
  json told = {{"call", why.call}, {"target", why.target}, {"attempts", std::move(attempts)}};
  told["mayHaveExecuted"] = why.may_have_executed;
  if (!why.hint.empty()) told["hint"] = why.hint;
  // What Connect's clients decode is `value`, a message of Protocol Buffers; people read `debug`.
  return {{"type", "troupe.Attempts"}, {"value", ""}, {"debug", std::move(told)}};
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

reply refusal(unsigned status, const error& why) { return {status, text_of(described(why))}; }

reply refusal(const call_error& why) {
  auto told = described(why);
  told["details"] = json::array({detail_of(why)});
  return {status_of(why.code), text_of(told)};
}

reply reply_of(const response<capnp::AnyPointer>& said, capnp::StructSchema results) {
  if (!said) return refusal(said.error());
  auto text = reflection::to_json_text(said->getAs<capnp::DynamicStruct>(results), json_bytes_max);
  return text ? reply{200, *std::move(text)} : refusal(text.error());
}

}  // namespace troupe::gateway
