#include <string>
#include <utility>

#include <troupe/topic.hpp>

#include "router/outgoing_call.hpp"
#include "wire/kj_errors.hpp"

namespace troupe::detail {

void read_topic_message(const topics::Message& message, std::uint64_t type_id, read_function read) {
  result<void> decoded;
  if (message.type_id != type_id)
    decoded = error{code::data_loss, "it has the type id " + to_hex(message.type_id) + ", and not " +
                                         to_hex(type_id) + "; subscribe with the type that is published"};
  else if (type_id != 0)
    decoded = wire::catch_kj_errors("it is malformed", [&] { decode_message(as_text(message.data), read); });
  if (decoded) return;
  call_error failure;
  failure.code = code::data_loss;
  failure.message = "cannot read the message at position " + std::to_string(message.position) + ": " +
                    decoded.error().message;
  throw call_failed(std::move(failure));
}

std::uint64_t subscribed_after(call_record& call) {
  return call.params().asReader().getAs<topics::zero_copy::Topic::SubscribeParams>().getAfter();
}

}  // namespace troupe::detail
