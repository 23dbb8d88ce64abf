#include "gateway/capnp_rpc/rpc_stream.hpp"

#include <utility>

#include <capnp/message.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <kj/debug.h>

#include <troupe/detail/wire/validation.hpp>

namespace troupe::gateway {

namespace {

constexpr std::size_t output_high_water = 1u << 20;
/// An estimate of what Cap'n Proto allocates for a question or a queued message, apart from its content.
constexpr std::size_t bookkeeping_bytes = 1u << 10;
/// The same for a call that is being processed.
constexpr std::size_t pending_call_bytes = 12u << 10;
/// Cap'n Proto copies the path to a pipelined capability. The gateway's own results need a single step.
constexpr std::size_t pipeline_steps_max = 8;

void require_plain_call(capnp::rpc::Call::Reader call) {
  KJ_REQUIRE(call.getSendResultsTo().isCaller(), "results can only be sent to the caller");
  const auto capabilities = call.getParams().getCapTable().size();
  KJ_REQUIRE(capabilities == 0, "services take no capabilities as parameters", capabilities);
  if (!call.getTarget().isPromisedAnswer()) return;
  const auto steps = call.getTarget().getPromisedAnswer().getTransform().size();
  KJ_REQUIRE(steps <= pipeline_steps_max, "the path to a pipelined capability is too long", steps);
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

bool rpc_stream::charge() {
  const bool output_fits = output_.try_resize(output_bytes());
  const auto state_bytes = *object_bytes_ + question_bytes_;
  // The budget would let a single reservation grow without bound, as if it were one large message.
  return state_bytes <= config_.max_buffer_bytes_per_address / 4 && state_.try_resize(state_bytes) &&
         output_fits;
}

bool rpc_stream::charge_results(std::size_t bytes) {
  if (bytes <= memory_budget::small_bytes) return output_.try_resize(output_bytes() + bytes);
  output_.resize(output_bytes() + bytes);
  return true;
}

kj::Promise<void> rpc_stream::wait_until_readable() {
  const bool fits = charge();
  if (fits && output_bytes() <= output_high_water) return kj::READY_NOW;
  auto written = kj::newPromiseAndFulfiller<void>();
  paused_reader_ = kj::mv(written.fulfiller);
  // The write timeout ends a pause for output.
  if (output_bytes() == 0)
    written.promise =
        written.promise.exclusiveJoin(client_.timer.afterDelay(to_kj(config_.body_timeout)).then([this] {
          KJ_REQUIRE(charge(),
                     "the unfinished calls of this connection exceed a quarter of "
                     "gateway.max_buffer_bytes_per_address");
        }));
  return written.promise.then([this] { return wait_until_readable(); });
}

kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> rpc_stream::tryReadMessage(
    kj::ArrayPtr<kj::AutoCloseFd>, capnp::ReaderOptions limits, kj::ArrayPtr<capnp::word> scratch) {
  limits.traversalLimitInWords = config_.max_body_bytes / sizeof(capnp::word);
  return kj::evalLater([this] { return wait_until_readable(); })
      .then([this, limits, scratch] { return capnp::tryReadMessage(*this, limits, scratch); })
      .then([this](kj::Maybe<kj::Own<capnp::MessageReader>> read) -> kj::Maybe<capnp::MessageReaderAndFds> {
        KJ_IF_MAYBE (message, read) return capnp::MessageReaderAndFds{track(kj::mv(*message)), nullptr};
        return nullptr;
      });
}

kj::Promise<std::size_t> rpc_stream::tryRead(void* buffer, std::size_t least, std::size_t most) {
  if (least <= memory_budget::small_bytes) return socket_->tryRead(buffer, least, most);
  // The buffer is already allocated, but its pages are not resident until they are written.
  large_message_ = client_.new_reservation();
  return wait_for_memory(*large_message_, least, client_.timer, config_.body_timeout)
      .then([this, buffer, least, most](bool granted) {
        KJ_REQUIRE(
            granted,
            "a message did not fit into gateway.max_buffer_bytes_per_address or gateway.max_buffer_bytes",
            least);
        return client_.timer.timeoutAfter(to_kj(config_.body_timeout), socket_->tryRead(buffer, least, most));
      });
}

kj::Own<capnp::MessageReader> rpc_stream::track(kj::Own<capnp::MessageReader> message) {
  const auto activity = client_.begin_request();
  require_valid(*message);
  const auto root = message->getRoot<capnp::rpc::Message>();
  if (root.isCall()) {
    require_plain_call(root.getCall());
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
  if (large_message_) return message.attach(std::exchange(large_message_, nullptr));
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
  // This message stays in the network's queue until it is written.
  return track_write(capnp::writeMessage(*socket_, segments), 0);
}

kj::Promise<void> rpc_stream::writeMessages(
    kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) {
  // Cap'n Proto 1.0 writes batches, which it removes from the queue first.
  std::size_t bytes = 0;
  for (const auto& segments : messages) {
    track_exception(segments);
    bytes += capnp::computeSerializedSizeInWords(segments) * sizeof(capnp::word) + bookkeeping_bytes;
  }
  return track_write(capnp::writeMessages(*socket_, messages), bytes);
}

kj::Promise<void> rpc_stream::track_write(kj::Promise<void> written, std::size_t bytes) {
  writing_bytes_ = bytes;
  return written.attach(client_.begin_request()).then([this] {
    writing_bytes_ = 0;
    // The network updates its queue after this promise has resolved.
    after_write_ = kj::evalLater([this] {
                     (void)charge();  // the reader pauses if this does not fit
                     KJ_IF_MAYBE (reader, paused_reader_) (*reader)->fulfill();
                   }).eagerlyEvaluate(nullptr);
  });
}

kj::Promise<void> rpc_stream::end() {
  socket_->shutdownWrite();
  return kj::READY_NOW;
}

}  // namespace troupe::gateway
