// A stream of results on its way to somebody who reads HTTP: an item is written once the one before it has
// left, so a slow reader slows the service and nothing else.
//
//   lines     an item a line; {"error": {...}} and a broken connection where the stream broke
//   events    server-sent ones: "data: ITEM", with "id: POSITION" where the stream can be resumed, so that a
//             browser that lost its connection goes on behind the last one; then "event: end" or "event:
//             error"
//
// In both formats, a stream that ends early for any reason gets an error and no final chunk.
//
// Where the method's results have more than the stream, they come first: as a line, or as "event: head".
#pragma once

#include <memory>
#include <string>

#include <capnp/any.h>
#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/function.h>
#include <kj/timer.h>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/stream_response.hpp>

#include "gateway/http/request.hpp"
#include "gateway/http/responder.hpp"
#include "gateway/shutdown_signal.hpp"
#include "gateway/stream_memory.hpp"
#include "gateway/turn_limit.hpp"

namespace troupe::gateway {

class response_stream_writer {
 public:
  using stream = stream_response<capnp::AnyPointer, capnp::AnyPointer>;

  /// All that is said to who asked for a stream: its items, or why it did not begin. `what` lives until then.
  /// `from` must have been started with `memory->admission()`.
  static kj::Promise<void> answer(const responder& to, std::shared_ptr<stream> from,
                                  std::shared_ptr<stream_memory> memory, const reflection::method_view& what,
                                  request::stream_form form, kj::Timer& timer, shutdown_signal& closing);

  /// `what` lives as long as this. REQUIRES: `from` has begun.
  response_stream_writer(kj::Own<kj::AsyncOutputStream> to, std::shared_ptr<stream> from,
                         const reflection::method_view& what, request::stream_form form, kj::Timer& timer,
                         shutdown_signal& closing, std::shared_ptr<stream_memory> memory)
      : to_(kj::mv(to)),
        from_(std::move(from)),
        what_(what),
        form_(form),
        timer_(timer),
        closing_(closing),
        memory_(std::move(memory)) {}

  /// Until the stream's end, its reader's, or the gateway's.
  kj::Promise<void> run();

 private:
  /// What `next` gives stays where it was made.
  struct next_item {
    explicit next_item(stream& from) : coming(from.next()) {}
    decltype(std::declval<stream&>().next()) coming;
  };

  kj::Promise<void> go_on();
  kj::Promise<void> wait();
  kj::Promise<void> write_next();
  /// Writes the error, then fails with DISCONNECTED, which closes the connection without the final chunk.
  kj::Promise<void> fail(const reply& failure);
  kj::Promise<void> leave();
  kj::Promise<void> write(std::string text);
  result<std::string> item_text(capnp::AnyPointer::Reader item) const;
  /// Charges and writes the text that `encode` makes of a message of `bytes`, then continues with the next
  /// item.
  kj::Promise<void> write_encoded(std::size_t bytes, kj::FunctionParam<result<std::string>()> encode);

  kj::Own<kj::AsyncOutputStream> to_;
  std::shared_ptr<stream> from_;
  const reflection::method_view& what_;
  request::stream_form form_;
  kj::Timer& timer_;
  turn_limit turns_{timer_};
  shutdown_signal& closing_;
  std::shared_ptr<stream_memory> memory_;                  // null after a failure
  const std::size_t head_bytes_ = from_->message_bytes();  // held until the stream ends
  std::unique_ptr<next_item> next_;
  kj::Maybe<kj::ForkedPromise<void>> ready_;  // `next_` is there
};

}  // namespace troupe::gateway
