#include <cstdlib>
#include <string>
#include <utility>

#include <troupe/topic.hpp>

#include "router/outgoing_call.hpp"
#include "wire/kj_errors.hpp"

namespace troupe::detail {

namespace {

[[noreturn]] void fail_subscription(code status, std::string message) {
  call_error failure;
  failure.code = status;
  failure.message = std::move(message);
  throw call_failed(std::move(failure));
}

}  // namespace

void read_topic_message(const topics::Message& message, std::uint64_t type_id, read_function read) {
  result<void> decoded;
  if (message.type_id != type_id)
    decoded = error{code::data_loss, "it has the type id " + to_hex(message.type_id) + ", and not " +
                                         to_hex(type_id) + "; subscribe with the type that is published"};
  else if (type_id != 0)
    decoded = wire::catch_kj_errors("it is malformed", [&] { decode_message(as_text(message.data), read); });
  if (!decoded)
    fail_subscription(code::data_loss, "cannot read the message at position " +
                                           std::to_string(message.position) + ": " + decoded.error().message);
}

// A stream that breaks before its first item is opened again without a position.
void check_start_marker(const topics::Message& marker, std::uint64_t position) {
  if (marker.position != position)
    fail_subscription(code::unavailable,
                      "the subscription broke while it started; subscribe again after its position()");
}

std::uint64_t subscribed_after(call_record& call) {
  for (const auto& [key, value] : call.response_metadata().headers())
    if (key == start_position_header) return std::strtoull(value.c_str(), nullptr, 10);
  return call.params().asReader().getAs<topics::zero_copy::Topic::SubscribeParams>().getAfter();
}

}  // namespace troupe::detail
