// Converts an unsent call into the stored form of a durable message, and delivers such a message.
#pragma once

#include <string>

#include <troupe/client.hpp>

#include "virtual_actors/message_outbox.hpp"

namespace troupe::virtual_actors {

/// Returns `unsent` as a MessageCall of stored.capnp. Fails with `invalid_argument` if the call cannot be a
/// message.
result<flat_struct> to_message_call(router::outgoing_call& unsent);

/// Makes one attempt to deliver `message`. `sender` identifies the sending actor; see `wire::deduplication`.
task<delivery_outcome> deliver(durable_message message, std::string sender,
                               std::shared_ptr<router::channel> channel);

}  // namespace troupe::virtual_actors
