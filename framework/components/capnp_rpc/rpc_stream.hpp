// The message stream of one Cap'n Proto RPC connection, with memory limits and backpressure.
//
// Cap'n Proto bounds neither its output queue nor its table of questions (calls for which the client has not
// sent `Finish` yet). This stream charges both to a memory budget, and stops reading while too much output is
// queued or the budget is exhausted. It closes the connection if the budget stays exhausted, or if a large
// message does not arrive within `tuning::body_timeout`.
//
// Each incoming message is validated (wire/validation.hpp), because the gateway copies
// parameters into a request and aliased pointers would multiply their size. An invalid message closes the
// connection. So does any protocol feature that the gateway's clients do not need, because the memory that it
// uses would not be charged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>
#include <utility>

#include <capnp/rpc-twoparty.h>
#include <capnp/serialize-async.h>
#include <kj/async-io.h>

#include "capnp_rpc/client_connection.hpp"
#include "capnp_rpc/loop_yielder.hpp"
#include "gateway/message_memory.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// The message stream of one Cap'n Proto RPC connection, with memory limits and backpressure. Not
/// thread-safe: use it only on the KJ thread.
class rpc_stream final : public capnp::MessageStream, private kj::AsyncInputStream {
 public:
  /// `config` must outlive the stream.
  rpc_stream(kj::Own<kj::AsyncIoStream> socket, const client_connection& client, const options& config,
             account_ptr account)
      : socket_(kj::mv(socket)), client_(client), config_(config) {
    charge_to(std::move(account));
  }

  /// Moves the connection's output and bookkeeping to `account`, and charges later messages to it.
  void charge_to(account_ptr account);
  /// Must be called once, before the first read. The stream uses `network` to measure the output queue.
  void set_network(capnp::TwoPartyVatNetwork& network) { network_ = &network; }
  /// Resolves if a client without credentials has not read a response within
  /// `tuning::unauthenticated_timeout`. The caller must then close the connection, because Cap'n Proto
  /// ignores failed writes. Call it only once.
  kj::Promise<void> when_write_overdue() { return kj::mv(write_overdue_.promise); }
  /// Reserves memory for a response of `bytes` that is about to be queued for writing. Returns false if it
  /// does not fit in the client's budget. Always succeeds for a large response, because its call has already
  /// reserved the memory.
  bool charge_results(std::size_t bytes);
  /// Counts an object of about `bytes` against the memory budget for tracking unfinished calls and
  /// capabilities, until the returned handle is destroyed.
  std::shared_ptr<void> charge_state(std::size_t bytes);

  kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> tryReadMessage(
      kj::ArrayPtr<kj::AutoCloseFd> fds, capnp::ReaderOptions limits,
      kj::ArrayPtr<capnp::word> scratch) override;
  kj::Promise<void> writeMessage(kj::ArrayPtr<const int> fds,
                                 kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) override;
  kj::Promise<void> writeMessages(
      kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) override;
  kj::Maybe<int> getSendBufferSize() override { return nullptr; }
  kj::Promise<void> end() override;

 private:
  /// Reads from the socket, and first waits for memory if `min_bytes` is large. Cap'n Proto reads each
  /// message body with a single call, so `min_bytes` is the size of the body.
  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) override;
  /// Pauses reading until `bytes` fit in `large_message_`. Throws if they still do not fit at `deadline`.
  kj::Promise<void> wait_for_memory(std::size_t bytes, kj::TimePoint deadline);
  kj::Promise<void> wait_until_readable();
  kj::Own<capnp::MessageReader> admit_message(kj::Own<capnp::MessageReader> message);
  kj::Promise<void> track_write(kj::Promise<void> write, std::size_t bytes);
  void begin_question(std::uint32_t id);
  void finish_question(std::uint32_t id);
  /// If the outgoing message is an exception, adds it to the connection's memory usage. Cap'n Proto keeps
  /// copies of the exception until the client sends `Finish` for the call.
  void track_exception(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments);
  std::size_t output_bytes() const;
  /// Updates `output_` and `state_` to the memory that the connection uses now. Returns false if either would
  /// exceed its budget.
  bool update_reservations();

  kj::Own<kj::AsyncIoStream> socket_;
  const client_connection client_;
  const options& config_;
  loop_yielder yielder_{client_.timer};
  capnp::TwoPartyVatNetwork* network_ = nullptr;
  account_ptr account_;
  permit output_, state_;
  permit large_message_;  // Not 0 while a large message is being read.
  /// For each call that the client has not ended with `Finish` (a "question" in Cap'n Proto), the number of
  /// bytes that Cap'n Proto keeps, by question ID. `question_bytes_` is their sum.
  std::unordered_map<std::uint32_t, std::size_t> questions_;
  std::size_t question_bytes_ = 0;
  /// The total size of the small messages and capabilities that Cap'n Proto holds. The counter is shared
  /// because those objects can outlive the stream.
  const std::shared_ptr<std::size_t> object_bytes_ = std::make_shared<std::size_t>(0);
  std::size_t writing_bytes_ = 0;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> paused_reader_;
  kj::PromiseFulfillerPair<void> write_overdue_ = kj::newPromiseAndFulfiller<void>();
  kj::Promise<void> after_write_ = nullptr;
};

}  // namespace troupe::gateway
