// A durable message: an unsent call that an actor has committed to the entries of its receiver.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/client.hpp>

#include "router/outgoing_call.hpp"
#include "virtual_actors/records/entries.hpp"
#include "virtual_actors/records/flat_struct.hpp"
#include "virtual_actors/records/retry_state.hpp"

namespace troupe::virtual_actors {

/// The origin of a message, which its receiver sees as the caller.
struct message_sender {
  std::string actor;  // such as "bank.Account 'ann'"
  std::string_view node, principal;
};

/// See `Message` in idl/troupe/stored.capnp.
struct durable_message {
  /// Fails with `invalid_argument` if `unsent` cannot be a message, and with `resource_exhausted` if it is
  /// too large.
  static result<durable_message> from_call(router::outgoing_call& unsent, const message_sender& origin,
                                           std::uint64_t number);
  /// Fails with `data_loss` if `bytes` is corrupt.
  static result<durable_message> parse(std::string_view bytes);
  std::string serialize() const;

  /// Returns the call with which the receiver's owner runs the message. See `wire::deduplication::delivery`.
  /// Throws `kj::Exception` if the message is malformed.
  router::call_ptr to_call(std::uint64_t delivery) const;
  stored::MessageCall::Reader target() const { return call.get().getAs<stored::MessageCall>(); }
  /// Returns the id by which operators refer to the message. It is never 0.
  std::uint64_t id() const;
  /// Returns the name of the message's entry. `kind` is `message`, `dead_letter` or `waiting_message`.
  std::string name_as(entry_kind kind) const;
  /// Returns a name for log lines, such as "message 17 from bank.Account 'ann' to credit". Its wording must
  /// stay, because stored suspects and idempotency keys contain it.
  std::string describe() const;

  flat_struct call;  // a MessageCall
  std::uint64_t sender = 0;
  std::uint64_t number = 0;
  bool holds_sender = false;
  retry_state retry;
};

}  // namespace troupe::virtual_actors
