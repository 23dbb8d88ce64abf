// The transactional outbox of one virtual actor: the messages that it has committed and that their receivers
// have not acknowledged yet. This class decides which attempts start; message_delivery.hpp makes the calls.
//
// Only one message for each receiver is in flight at a time. That keeps the messages in order, and lets the
// receiver remember a single sequence number for each sender. Times are in Unix microseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/stored.capnp.h>

#include "virtual_actors/flat_struct.hpp"
#include "virtual_actors/retry_state.hpp"

namespace troupe::virtual_actors {

struct durable_message {
  std::uint64_t id = 0;
  flat_struct call;              // a MessageCall of stored.capnp
  std::uint64_t due = 0;         // 0 if the message has no delay
  std::uint64_t sequence = 0;    // assigned by the first attempt
  std::uint64_t expires_at = 0;  // set by the first attempt
  retry_state retry;
  bool is_in_flight = false;  // an attempt is running on this node; not stored

  stored::MessageCall::Reader target() const { return call.get().getAs<stored::MessageCall>(); }
  /// Returns a name for log lines, such as "message 17 to bank.Account.credit".
  std::string name() const;
};

/// The outcome of one attempt to deliver a message.
struct delivery_outcome {
  std::uint64_t id = 0;
  std::optional<error> failure;
};

struct message_outbox {
  static constexpr std::size_t max_messages = 1000;  // including dead letters

  /// The consequences of `advance`, which the caller acts on once it has committed the outbox.
  struct effects {
    std::vector<durable_message> started, dead;
    std::size_t delivered = 0;
  };

  /// Fails with `resource_exhausted` if the outbox is full.
  result<void> add(flat_struct call, std::uint64_t due, std::uint64_t now);
  /// Applies the `outcomes` of earlier attempts, and starts the attempts that are due.
  effects advance(const std::vector<delivery_outcome>& outcomes, std::uint64_t now,
                  const sharding::options& options);
  enum class attempts_in_flight : bool { ignore, assume_lost };
  /// Returns when `advance` can next start an attempt, or nothing if it never can. A node that takes over the
  /// actor knows nothing of the attempts in flight, which `assume_lost` accounts for.
  std::optional<std::uint64_t> next_due(attempts_in_flight treatment) const;

  std::vector<durable_message> messages;  // in the order in which they were sent
  std::uint64_t last_number = 0;

 private:
  std::uint64_t next_number(std::uint64_t now);
  void apply(const delivery_outcome& outcome, std::uint64_t now, const sharding::options& options,
             effects& changes);
};

}  // namespace troupe::virtual_actors
