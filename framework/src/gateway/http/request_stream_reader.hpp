// A stream of parameters that comes as the body of a request: an item is read once the service has room for
// the one before it, so a slow service slows its sender and nothing else.
//
//   application/octet-stream   of bytes (Data): an item for what comes at once
//   application/x-ndjson       of anything: an item a line, as JSON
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

#include "gateway/http/reply.hpp"
#include "gateway/http/request.hpp"
#include "gateway/memory_budget.hpp"
#include "gateway/turn_limit.hpp"

namespace troupe::gateway {

class request_stream_reader {
 public:
  using stream = upload<capnp::AnyPointer, capnp::AnyPointer>;

  /// What is referred to lives as long as this. REQUIRES: `to` has begun.
  request_stream_reader(kj::AsyncInputStream& from, std::shared_ptr<stream> to,
                        const reflection::method_view& what, request::body_form form, const options& how,
                        kj::Timer& timer, reservation& memory)
      : from_(from),
        to_(std::move(to)),
        what_(what),
        form_(form),
        how_(how),
        timer_(timer),
        memory_(memory) {}

  /// The service's answer, or what is wrong with the body.
  kj::Promise<reply> run();

 private:
  using filler = std::function<void(capnp::AnyPointer::Builder)>;
  /// What `send` gives stays where it was made.
  struct next_item {
    next_item(stream& to, filler how) : going(to.send(std::move(how))) {}
    decltype(std::declval<stream&>().send(std::declval<filler>())) going;
  };

  /// Charges the buffers to the client's budget. Returns the error response if they do not fit.
  std::optional<reply> charge();
  kj::Promise<reply> take(std::size_t got);
  kj::Promise<reply> send_lines();
  kj::Promise<reply> send(filler item, std::function<kj::Promise<reply>()> next);
  kj::Promise<reply> finish();

  kj::AsyncInputStream& from_;
  std::shared_ptr<stream> to_;
  const reflection::method_view& what_;
  request::body_form form_;
  const options& how_;
  kj::Timer& timer_;
  turn_limit turns_{timer_};
  reservation& memory_;
  std::size_t received_ = 0;          // bytes of the body so far
  std::size_t item_bytes_ = 0;        // of the last item
  std::array<char, 64 << 10> piece_;  // that was read last
  std::string lines_;                 // and not sent yet, but for the first `sent_` bytes
  std::size_t sent_ = 0;
  std::unique_ptr<next_item> next_;
};

}  // namespace troupe::gateway
