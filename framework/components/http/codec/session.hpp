// The server side of one HTTP connection, as a sans-IO state machine. Not thread-safe.
//
// The owner passes input to `receive` and then calls `dispatch`, which runs the handlers. Whenever the socket
// can accept output, the owner calls `produce`. After each of these calls, and after `wake`, it queries the
// session for what to do next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/time.hpp>

#include "http/codec/exchange.hpp"

namespace troupe::http {

/// The limits that a session enforces.
struct limits {
  /// The maximum size of the request line and headers. Each header counts as its length plus 32 bytes.
  std::size_t max_header_bytes = 32u << 10;
  /// The number of requests that one HTTP/2 connection may have in flight.
  std::uint32_t max_concurrent_streams = 256;
  /// The time for the TLS handshake and the first request's headers, and for the headers of each later
  /// request from their first byte.
  duration header_timeout = std::chrono::seconds(15);
  /// A connection is closed after it has had no request in flight for this long.
  duration idle_timeout = std::chrono::seconds(75);
  /// A response is aborted if it has pending output, and the client accepts none of it for this long.
  duration write_timeout = std::chrono::seconds(30);
  /// A connection is drained when it reaches 90 to 100% of this age.
  duration max_connection_age = std::chrono::minutes(30);
};

struct session_context {
  /// `config` and `application` must outlive the session.
  const limits& config;
  session_handler& application;
  /// Called when a handler has used its exchange in a way that needs `dispatch`. Must not call the session.
  std::function<void()> wake;
  /// The time by which the headers of the first request must have arrived.
  time_point first_request_deadline = never;
  /// If true, the session starts to drain when it receives its first request.
  bool is_draining = false;
};

/// An estimate of the memory of a connection, in bytes, without the exchanges that have a handler.
struct connection_memory {
  std::size_t fixed = 0;     // for as long as the connection is open
  std::size_t buffered = 0;  // until the client sends or reads more
};

class session {
 public:
  /// Destroys the remaining exchange handlers.
  virtual ~session() = default;

  /// Parses or buffers all of `input`.
  virtual void receive(std::string_view input, time_point now) = 0;
  /// Reports that the client has closed its side of the connection, which cancels its requests.
  virtual void end_input() = 0;
  /// Creates, invokes and destroys handlers, and enforces the timeouts. It does a bounded amount of work.
  virtual void dispatch(time_point now) = 0;
  /// Appends bytes for the client to `output`, until it has about `max_bytes`. One frame or one response head
  /// may exceed that.
  virtual void produce(std::string& output, std::size_t max_bytes, time_point now) = 0;
  /// Asks the client to use another connection for further requests.
  virtual void drain() = 0;

  /// Returns false while the owner should stop reading, to apply backpressure.
  virtual bool wants_input() const = 0;
  /// `is_stalled` is true if the socket accepts no more output.
  virtual connection_memory memory(bool is_stalled) const = 0;
  virtual bool needs_dispatch() const = 0;
  /// Returns the time by which `dispatch` must be called even if `needs_dispatch` is false.
  virtual time_point deadline() const = 0;
  /// Returns true if `produce` has work to do.
  virtual bool has_output() const = 0;
  /// Like `has_output`, but includes the responses that wait for `dispatch` or for flow control.
  virtual bool has_unsent_output() const = 0;
  /// Returns true if the owner should close the connection once it has written the output.
  virtual bool is_finished() const = 0;
  /// Returns true if a normal close would make a truncated response look complete. If the owner closes the
  /// connection in this state, it must reset it.
  virtual bool needs_reset() const = 0;
};

/// Creates a session for HTTP/1.1 and HTTP/1.0.
std::unique_ptr<session> make_http1_session(session_context context);
std::unique_ptr<session> make_http2_session(session_context context);

/// Returns true if a cleartext connection that starts with `first_bytes` uses HTTP/2, and nullopt if that
/// depends on further bytes.
std::optional<bool> starts_with_http2_preface(std::string_view first_bytes);

}  // namespace troupe::http
