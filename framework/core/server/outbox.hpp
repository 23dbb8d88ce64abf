// Carries finished requests and stream events from a service's actors back to the server actor, which sends
// them to the clients.
//
// On the server actor's thread (the event loop), the outbox calls the server actor directly, so a service
// that runs there needs no lock and no queue. Other threads append to a queue and wake the server actor. All
// events of a stream are delivered before its finished request, because that request ends the stream.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "net/event_loop.hpp"
#include "runtime/inbox.hpp"
#include "server/incoming_request.hpp"
#include "server/result_stream.hpp"

namespace troupe::server {

class outbox {
 public:
  using owned_request = std::unique_ptr<incoming_request>;

  /// Registers the server actor's callbacks. Call it on that actor's thread, before the first request.
  /// Services that run on the same thread call `on_response` and `on_stream_part` directly. Services on other
  /// threads call `wake`, which must schedule a call to `take`.
  void open(std::function<void()> wake, std::function<void(owned_request)> on_response,
            std::function<void(stream_part)> on_stream_part = {}) {
    server_loop_ = net::event_loop::current();
    on_response_ = std::move(on_response);
    on_stream_part_ = std::move(on_stream_part);
    responses_.open(wake);
    parts_.open(std::move(wake));
  }
  /// Hands a finished request back to the server actor. After `close`, the request is dropped without a
  /// response, and the client sees its connection close instead. Thread-safe.
  void put(owned_request request) {
    if (net::event_loop::current() != server_loop_) return responses_.post(std::move(request));
    if (on_response_) on_response_(std::move(request));
  }
  /// Passes a stream event from a service's actor to the server actor. Thread-safe.
  void put_stream_part(stream_part part) {
    if (net::event_loop::current() != server_loop_) return parts_.post(std::move(part));
    if (on_stream_part_) on_stream_part_(std::move(part));
  }
  /// Moves all stream events and finished requests that other threads have posted into `parts` and
  /// `requests`. If a finished streaming request is in `requests`, all events of its stream are in `parts` or
  /// were taken earlier.
  void take(std::vector<stream_part>& parts, std::vector<owned_request>& requests) {
    // The order matters, because a stream's events are posted before its request finishes.
    responses_.take(requests);
    parts_.take(parts);
  }
  /// Makes the outbox drop everything that is posted from now on. Call it on the server actor's thread.
  void close() {
    on_response_ = nullptr;
    on_stream_part_ = nullptr;
    (void)responses_.close();
    (void)parts_.close();
  }

 private:
  const net::event_loop* server_loop_ = nullptr;
  std::function<void(owned_request)> on_response_;
  std::function<void(stream_part)> on_stream_part_;
  runtime::inbox<owned_request> responses_;
  runtime::inbox<stream_part> parts_;
};

}  // namespace troupe::server
