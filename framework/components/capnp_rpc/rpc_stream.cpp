#include "capnp_rpc/rpc_stream.hpp"

#include <utility>

#include <capnp/message.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <kj/debug.h>

#include "capnp_rpc/promise_adapter.hpp"
#include "wire/validation.hpp"

namespace troupe::gateway {

namespace {

// Reading pauses while more than this many bytes of output are queued.
constexpr std::size_t output_high_watermark = 1u << 20;
/// The estimated overhead that Cap'n Proto allocates for each unfinished call or queued message.
constexpr std::size_t bookkeeping_bytes = 1u << 10;
/// An estimate of what is allocated for a call in progress, apart from its message.
constexpr std::size_t pending_call_bytes = 12u << 10;
/// The maximum length of the path of field accesses that identifies a pipelined call's target within an
/// earlier call's results. Cap'n Proto copies this path, so it must be bounded. Gateway clients need only one
/// step.
constexpr std::size_t max_pipeline_steps = 8;
constexpr auto memory_poll_interval = 10 * kj::MILLISECONDS;

void require_supported_call(capnp::rpc::Call::Reader call) {
  KJ_REQUIRE(call.getSendResultsTo().isCaller(),
             "unsupported 'sendResultsTo' value: results can only be sent to the caller");
  const auto capabilities = call.getParams().getCapTable().size();
  KJ_REQUIRE(capabilities == 0, "capabilities cannot be passed as parameters", capabilities);
  if (!call.getTarget().isPromisedAnswer()) return;
  const auto steps = call.getTarget().getPromisedAnswer().getTransform().size();
  KJ_REQUIRE(steps <= max_pipeline_steps, "the path to a pipelined capability is too long", steps);
}

void require_valid(capnp::MessageReader& message) {
  const auto defect = wire::validate(message, message.getOptions().nestingLimit);
  if (defect == wire::message_defect::none) return;
  const auto reason = wire::describe(defect);
  kj::throwFatalException(
      {kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(reason.data(), reason.size())});
}

}  // namespace

std::size_t rpc_stream::output_bytes() const {
  return network_->getCurrentQueueSize() + network_->getCurrentQueueCount() * bookkeeping_bytes +
         writing_bytes_;
}

void rpc_stream::charge_to(account_ptr account) {
  account_ = std::move(account);
  output_ = permit(account_->memory, output_.size());
  state_ = permit(account_->retained_memory, state_.size());
}

bool rpc_stream::update_reservations() {
  const bool output_fits = output_.try_resize(counted_bytes(output_bytes()));
  return state_.try_resize(counted_bytes(*object_bytes_ + question_bytes_)) && output_fits;
}

bool rpc_stream::charge_results(std::size_t bytes) {
  if (bytes <= max_uncounted_bytes) return output_.try_resize(counted_bytes(output_bytes() + bytes));
  output_.resize(output_bytes() + bytes);
  return true;
}

kj::Promise<void> rpc_stream::wait_for_memory(std::size_t bytes, kj::TimePoint deadline) {
  large_message_ = permit(account_->memory);
  if (large_message_.try_resize(bytes)) return kj::READY_NOW;
  KJ_REQUIRE(client_.timer.now() < deadline,
             "timed out waiting for buffer space for a message; raise gateway.max_buffer_bytes", bytes);
  return client_.timer.afterDelay(memory_poll_interval).then([this, bytes, deadline] {
    return wait_for_memory(bytes, deadline);
  });
}

kj::Promise<void> rpc_stream::wait_until_readable() {
  const bool fits = update_reservations();
  if (fits && output_bytes() <= output_high_watermark) return kj::READY_NOW;
  auto resume = kj::newPromiseAndFulfiller<void>();
  paused_reader_ = kj::mv(resume.fulfiller);
  // Reading is now paused. If output is pending, the write timeout closes a stalled connection. Otherwise
  // nothing would end the pause, so start a timer.
  if (output_bytes() == 0)
    resume.promise =
        resume.promise.exclusiveJoin(client_.timer.afterDelay(to_kj(config_.body_timeout)).then([this] {
          KJ_REQUIRE(update_reservations(),
                     "this connection's unfinished calls use too much memory; finish them, or raise "
                     "gateway.max_buffer_bytes");
        }));
  return resume.promise.then([this] { return wait_until_readable(); });
}

kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> rpc_stream::tryReadMessage(
    kj::ArrayPtr<kj::AutoCloseFd>, capnp::ReaderOptions limits, kj::ArrayPtr<capnp::word> scratch) {
  limits.traversalLimitInWords = config_.max_body_bytes / sizeof(capnp::word);
  return yielder_.after(kj::READY_NOW)
      .then([this] { return wait_until_readable(); })
      .then([this, limits, scratch] { return capnp::tryReadMessage(*this, limits, scratch); })
      .then([this](kj::Maybe<kj::Own<capnp::MessageReader>> maybe_message)
                -> kj::Maybe<capnp::MessageReaderAndFds> {
        KJ_IF_MAYBE (message, maybe_message)
          return capnp::MessageReaderAndFds{admit_message(kj::mv(*message)), nullptr};
        return nullptr;
      });
}

kj::Promise<std::size_t> rpc_stream::tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) {
  if (min_bytes <= max_uncounted_bytes) return socket_->tryRead(buffer, min_bytes, max_bytes);
  // Wait until the memory budget has room for the message. Cap'n Proto has already allocated the buffer, but
  // waiting still limits memory use, because the pages take no physical memory until they are written.
  return wait_for_memory(min_bytes, client_.timer.now() + to_kj(config_.body_timeout))
      .then([this, buffer, min_bytes, max_bytes] {
        return client_.timer.timeoutAfter(to_kj(config_.body_timeout),
                                          socket_->tryRead(buffer, min_bytes, max_bytes));
      });
}

kj::Own<capnp::MessageReader> rpc_stream::admit_message(kj::Own<capnp::MessageReader> message) {
  const auto activity = client_.begin_request();
  require_valid(*message);
  const auto root = message->getRoot<capnp::rpc::Message>();
  if (root.isCall()) {
    require_supported_call(root.getCall());
    begin_question(root.getCall().getQuestionId());
  } else if (root.isBootstrap()) {
    begin_question(root.getBootstrap().getQuestionId());
  } else if (root.isFinish()) {
    finish_question(root.getFinish().getQuestionId());
  } else {
    const auto type = static_cast<unsigned>(root.which());
    KJ_REQUIRE(root.isRelease() || root.isAbort(),
               "the gateway accepts only Bootstrap, Call, Finish, Release and Abort messages", type);
  }
  if (large_message_.size() > 0) return message.attach(large_message_.split());
  const auto bytes = message->sizeInWords() * sizeof(capnp::word) + pending_call_bytes;
  return message.attach(charge_state(bytes));
}

std::shared_ptr<void> rpc_stream::charge_state(std::size_t bytes) {
  bytes += bookkeeping_bytes;
  *object_bytes_ += bytes;
  return {nullptr, [total = object_bytes_, bytes](void*) { *total -= bytes; }};
}

void rpc_stream::begin_question(std::uint32_t id) {
  if (questions_.emplace(id, bookkeeping_bytes).second) question_bytes_ += bookkeeping_bytes;
}

void rpc_stream::finish_question(std::uint32_t id) {
  if (const auto finished = questions_.extract(id)) question_bytes_ -= finished.mapped();
}

void rpc_stream::track_exception(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  capnp::SegmentArrayMessageReader message(segments);
  const auto root = message.getRoot<capnp::rpc::Message>();
  if (!root.isReturn() || !root.getReturn().isException()) return;
  const auto question = questions_.find(root.getReturn().getAnswerId());
  if (question == questions_.end()) return;
  const auto bytes = 4 * (bookkeeping_bytes + root.getReturn().getException().getReason().size());
  question->second += bytes;
  question_bytes_ += bytes;
}

kj::Promise<void> rpc_stream::writeMessage(kj::ArrayPtr<const int>,
                                           kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  track_exception(segments);
  // Report 0 extra bytes, because Cap'n Proto's output queue size still includes this message.
  return track_write(capnp::writeMessage(*socket_, segments), 0);
}

kj::Promise<void> rpc_stream::writeMessages(
    kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) {
  // Cap'n Proto 1.0 removes these messages from its output queue before writing them, so count their bytes
  // here until the write completes.
  std::size_t bytes = 0;
  for (const auto& segments : messages) {
    track_exception(segments);
    bytes += capnp::computeSerializedSizeInWords(segments) * sizeof(capnp::word) + bookkeeping_bytes;
  }
  return track_write(capnp::writeMessages(*socket_, messages), bytes);
}

kj::Promise<void> rpc_stream::track_write(kj::Promise<void> write, std::size_t bytes) {
  writing_bytes_ = bytes;
  if (account_->is_unauthenticated)
    write = write.exclusiveJoin(
        client_.timer.afterDelay(to_kj(config_.unauthenticated_timeout)).then([this]() -> kj::Promise<void> {
          write_overdue_.fulfiller->fulfill();
          return kj::NEVER_DONE;
        }));
  return write.attach(client_.begin_request()).then([this] {
    writing_bytes_ = 0;
    // Update the memory reservations later, because Cap'n Proto reduces its output queue size only after this
    // promise resolves.
    after_write_ = kj::evalLater([this] {
                     (void)update_reservations();  // Ignores failure: `wait_until_readable` rechecks.
                     KJ_IF_MAYBE (reader, paused_reader_) (*reader)->fulfill();
                   }).eagerlyEvaluate(nullptr);
  });
}

kj::Promise<void> rpc_stream::end() {
  socket_->shutdownWrite();
  return kj::READY_NOW;
}

}  // namespace troupe::gateway
