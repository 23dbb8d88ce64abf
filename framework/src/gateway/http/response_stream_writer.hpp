// Writes the results of a server-streaming call as an HTTP response. The next item is taken only after the
// previous one has been written, so a slow client applies backpressure to this stream alone.
//
// There are two formats:
//
// - NDJSON has one item per line. An error is a final line of the form {"error": {...}}.
// - Server-sent events have one "data: ITEM" per item, followed by "event: end" or "event: error". If the
//   stream is resumable, each item also has "id: POSITION", so that a browser that reconnects resumes after
//   the last item that it received.
//
// In both formats, a stream that ends early for any reason gets an error, and the connection is closed
// without the final HTTP chunk.
//
// If the method's results have other fields in addition to the stream, those fields (the head) are sent
// first, as a line or as "event: head".
#pragma once

#include <memory>
#include <optional>
#include <string>

#include <capnp/any.h>
#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/function.h>
#include <kj/timer.h>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/stream_response.hpp>

#include "gateway/error_filter.hpp"
#include "gateway/http/request.hpp"
#include "gateway/http/responder.hpp"
#include "gateway/loop_yielder.hpp"
#include "gateway/shutdown_signal.hpp"
#include "gateway/stream_memory.hpp"

namespace troupe::gateway {

class response_stream_writer {
 public:
  using stream = stream_response<capnp::AnyPointer, capnp::AnyPointer>;

  /// Writes the whole HTTP response for a server-streaming call: the items of `source`, or an error if the
  /// call failed. The stream fails at `expires_at`, when the caller's credentials expire. `method` must
  /// outlive the promise. REQUIRES: the call was started with `memory->admission()`, so that `memory`
  /// accounts for its items.
  static kj::Promise<void> respond(const responder& output, std::shared_ptr<stream> source,
                                   std::shared_ptr<stream_memory> memory,
                                   const reflection::method_view& method, request::stream_format format,
                                   error_filter errors, kj::Timer& timer, shutdown_signal& shutdown,
                                   std::optional<kj::TimePoint> expires_at = {});

  /// `method` must outlive this object. REQUIRES: `source` was opened successfully.
  response_stream_writer(kj::Own<kj::AsyncOutputStream> output, std::shared_ptr<stream> source,
                         const reflection::method_view& method, request::stream_format format,
                         error_filter errors, kj::Timer& timer, shutdown_signal& shutdown,
                         std::shared_ptr<stream_memory> memory)
      : output_(kj::mv(output)),
        source_(std::move(source)),
        method_(method),
        format_(format),
        errors_(errors),
        timer_(timer),
        shutdown_(shutdown),
        memory_(std::move(memory)) {}

  /// Writes items until the stream ends, the client disconnects or the gateway shuts down.
  kj::Promise<void> run();

 private:
  /// Holds the awaiter returned by `stream::next`, which is constructed in place and never moved.
  struct pending_read {
    explicit pending_read(stream& items) : awaiter(items.next()) {}
    decltype(std::declval<stream&>().next()) awaiter;
  };

  kj::Promise<void> read_next();
  /// Waits for the next item, and writes keepalives while the stream is idle.
  kj::Promise<void> wait_for_item();
  kj::Promise<void> write_next();
  /// Writes `failure` as the stream's last entry, then fails with DISCONNECTED. This closes the connection
  /// without the final HTTP chunk, so that the client sees that the response is incomplete.
  kj::Promise<void> fail(const reply& failure);
  kj::Promise<void> fail_for_shutdown();
  kj::Promise<void> fail_for_expiry();
  kj::Promise<void> write(std::string text);
  result<std::string> encode_item(capnp::AnyPointer::Reader item) const;
  /// Calls `encode` to convert a message of `bytes` bytes to text, writes the text, and continues with the
  /// next item. Fails the stream if the text does not fit in the client's memory budget.
  kj::Promise<void> write_encoded(std::size_t bytes, kj::FunctionParam<result<std::string>()> encode);

  kj::Own<kj::AsyncOutputStream> output_;
  std::shared_ptr<stream> source_;
  const reflection::method_view& method_;
  request::stream_format format_;
  error_filter errors_;
  kj::Timer& timer_;
  loop_yielder yielder_{timer_};
  shutdown_signal& shutdown_;
  std::optional<kj::TimePoint> expires_at_;
  std::shared_ptr<stream_memory> memory_;  // null after a failure
  /// The size of the method's non-stream results, which stay in memory until the stream ends.
  const std::size_t head_bytes_ = source_->message_bytes();
  std::unique_ptr<pending_read> pending_read_;
  kj::Maybe<kj::ForkedPromise<void>> item_ready_;  // resolves when `pending_read_` has completed
};

}  // namespace troupe::gateway
