// Forwards an HTTP request body to a client-streaming call. The next item is read only after the stream has
// accepted the previous one, so a slow service applies backpressure to this client alone.
//
//   application/octet-stream   for a stream of `Data`; each chunk read from the body is one item
//   application/x-ndjson       for any other item type; each line of JSON is one item
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <capnp/any.h>
#include <capnp/message.h>
#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/gateway/interface/options.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/upload.hpp>

#include "gateway/error_filter.hpp"
#include "gateway/http/reply.hpp"
#include "gateway/http/request.hpp"
#include "gateway/loop_yielder.hpp"
#include "gateway/memory_budget.hpp"

namespace troupe::gateway {

class request_stream_reader {
 public:
  using stream = upload<capnp::AnyPointer, capnp::AnyPointer>;

  /// The reference arguments must outlive this object. REQUIRES: `destination` was opened successfully.
  request_stream_reader(kj::AsyncInputStream& body, std::shared_ptr<stream> destination,
                        const reflection::method_view& method, request::body_format format,
                        error_filter errors, const options& config, kj::Timer& timer, reservation& memory)
      : body_(body),
        destination_(std::move(destination)),
        method_(method),
        format_(format),
        errors_(errors),
        config_(config),
        timer_(timer),
        memory_(memory) {}

  /// Forwards the rest of the body. Resolves to the service's response, or to an error response if the body
  /// is invalid, too large or too slow.
  kj::Promise<reply> run();

 private:
  using item_filler = std::function<void(capnp::AnyPointer::Builder)>;
  /// Holds the awaiter returned by `stream::send`, which is constructed in place and never moved.
  struct pending_send {
    pending_send(stream& target, item_filler fill_item) : awaiter(target.send(std::move(fill_item))) {}
    decltype(std::declval<stream&>().send(std::declval<item_filler>())) awaiter;
  };

  /// Reserves memory for the upload's buffers in the client's budget. Returns an error response if they do
  /// not fit.
  std::optional<reply> charge_buffers();
  /// Handles `bytes_read` new bytes in `chunk_`. Zero means that the body has ended.
  kj::Promise<reply> on_chunk(std::size_t bytes_read);
  kj::Promise<reply> send_lines();
  kj::Promise<reply> send_item(item_filler fill_item, std::function<kj::Promise<reply>()> continuation);
  kj::Promise<reply> finish();

  kj::AsyncInputStream& body_;
  std::shared_ptr<stream> destination_;
  const reflection::method_view& method_;
  request::body_format format_;
  error_filter errors_;
  const options& config_;
  kj::Timer& timer_;
  loop_yielder yielder_{timer_};
  reservation& memory_;
  std::size_t received_bytes_ = 0;
  std::size_t item_bytes_ = 0;        // the size of the most recent item
  std::array<char, 64 << 10> chunk_;  // the bytes of the most recent read
  std::string lines_;                 // buffered NDJSON input
  std::size_t sent_bytes_ = 0;        // the length of the prefix of `lines_` that has been sent
  std::unique_ptr<pending_send> pending_send_;
};

}  // namespace troupe::gateway
