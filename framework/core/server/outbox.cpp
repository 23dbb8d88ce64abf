#include "server/outbox.hpp"

#include <utility>

namespace troupe::server {

void outbox::open(std::function<void()> wake, std::function<void(owned_request)> on_response,
                  std::function<void(stream_part)> on_stream_part) {
  server_loop_ = net::event_loop::current();
  on_response_ = std::move(on_response);
  on_stream_part_ = std::move(on_stream_part);
  responses_.open(wake);
  parts_.open(std::move(wake));
}

void outbox::put(owned_request request) {
  if (net::event_loop::current() != server_loop_) return responses_.post(std::move(request));
  if (on_response_) on_response_(std::move(request));
}

void outbox::put_stream_part(stream_part part) {
  if (net::event_loop::current() != server_loop_) return parts_.post(std::move(part));
  if (on_stream_part_) on_stream_part_(std::move(part));
}

void outbox::take(std::vector<stream_part>& parts, std::vector<owned_request>& requests) {
  // Take the finished requests before the stream events. A stream's events are posted before its request
  // finishes, so this order never returns a finished request without all of its events.
  responses_.take(requests);
  parts_.take(parts);
}

void outbox::close() {
  on_response_ = nullptr;
  on_stream_part_ = nullptr;
  (void)responses_.close();
  (void)parts_.close();
}

}  // namespace troupe::server
