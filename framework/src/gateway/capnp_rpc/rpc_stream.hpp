// The messages of one Cap'n Proto RPC connection, charged to the client's memory budget.
//
// Cap'n Proto itself bounds neither its output queue nor its table of unfinished questions. This stream stops
// reading while too much output is queued or the budget is exhausted. It fails, which closes the connection,
// if the budget stays exhausted or a large message does not arrive within `gateway.body_timeout`.
//
// Each message is validated on arrival (troupe/detail/wire/validation.hpp), and an invalid one closes the
// connection. The gateway copies parameters into a request, so aliased pointers would multiply their size.
// The connection is also closed for any protocol feature that clients do not need, because its memory would
// not be counted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>
#include <utility>

#include <capnp/rpc-twoparty.h>
#include <capnp/serialize-async.h>
#include <kj/async-io.h>

#include <troupe/gateway/interface/options.hpp>

#include "gateway/client_connection.hpp"

namespace troupe::gateway {

/// For the gateway's thread only.
class rpc_stream final : public capnp::MessageStream, private kj::AsyncInputStream {
 public:
  /// `config` must outlive the stream. Messages are charged to the client's budget, and the state of
  /// unfinished calls to `state_budget`. The two are separate, because a call holds its state while it waits
  /// for memory.
  rpc_stream(kj::Own<kj::AsyncIoStream> socket, const client_connection& client, const options& config,
             std::shared_ptr<memory_budget> state_budget)
      : socket_(kj::mv(socket)),
        client_(client),
        config_(config),
        output_(client.budget, client.address),
        state_(std::move(state_budget), client.address) {}

  /// Call this once, before the first read. `network` owns the output queue.
  void set_network(capnp::TwoPartyVatNetwork& network) { network_ = &network; }
  /// Charges results that are about to be queued. Returns false if they do not fit. Large results always fit,
  /// because their call has already reserved the memory.
  bool charge_results(std::size_t bytes);
  /// Charges an object of about `bytes` to the connection's state until the result is destroyed.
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
  /// Cap'n Proto reads the whole content of a message with one call of this.
  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) override;
  kj::Promise<void> wait_until_readable();
  kj::Own<capnp::MessageReader> track(kj::Own<capnp::MessageReader> message);
  kj::Promise<void> track_write(kj::Promise<void> written, std::size_t bytes);
  void begin_question(std::uint32_t id);
  void finish_question(std::uint32_t id);
  /// Cap'n Proto keeps copies of a returned exception until its question is finished.
  void track_exception(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments);
  std::size_t output_bytes() const;
  /// Updates both reservations. False if one of them does not fit.
  bool charge();

  kj::Own<kj::AsyncIoStream> socket_;
  const client_connection client_;
  const options& config_;
  capnp::TwoPartyVatNetwork* network_ = nullptr;
  reservation output_, state_;
  std::shared_ptr<reservation> large_message_;  // for the message being read, if it is large
  /// The bytes that Cap'n Proto keeps for each question until the client finishes it, and their sum.
  std::unordered_map<std::uint32_t, std::size_t> questions_;
  std::size_t question_bytes_ = 0;
  /// Of the small messages and capabilities that Cap'n Proto holds. They can outlive the stream.
  const std::shared_ptr<std::size_t> object_bytes_ = std::make_shared<std::size_t>(0);
  std::size_t writing_bytes_ = 0;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> paused_reader_;
  kj::Promise<void> after_write_ = nullptr;
};

}  // namespace troupe::gateway
