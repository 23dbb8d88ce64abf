// The interface between an HTTP session and the application, for one request and its response. It is the same
// for HTTP/1.1 and HTTP/2. Not thread-safe.
//
// Only `exchange::evict` invokes or destroys a handler before it returns. Handlers may call the others
// at any time, including from their constructors.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include <troupe/time.hpp>

#include "http/codec/end_reason.hpp"
#include "http/codec/message.hpp"

namespace troupe::http {

class exchange {
 public:
  /// Once the response has ended and the handler has returned to the session, the session clears the request
  /// and discards its body.
  virtual const request_head& request() const = 0;

  // --- The request body --------------------------------------------------------------------------------

  /// Returns the bytes of the body that have arrived and have not been consumed. The view is valid until the
  /// next call of `consume`, or until the handler returns to the session. The session buffers at least
  /// 32 KiB, and then applies backpressure to the client. The first call sends "100 Continue" if the client
  /// waits for that.
  virtual std::string_view peek_body() = 0;
  /// REQUIRES: `size` is at most the size of `peek_body()`.
  virtual void consume(std::size_t size) = 0;
  /// Returns the memory that the bytes of `peek_body` occupy.
  virtual std::size_t unread_memory() const = 0;
  /// Returns true if `peek_body` includes the end of the body.
  virtual bool is_body_complete() const = 0;
  /// Lets an HTTP/2 client send up to `size` bytes of the body without waiting for flow control, instead of
  /// 64 KiB per round trip. From then on, the session may buffer that much.
  virtual void widen_window(std::size_t size) = 0;

  // --- The response ------------------------------------------------------------------------------------
  //
  // The session adds the headers that frame the body or manage the connection, and omits the body for HEAD.
  // It replaces control characters in header values with spaces. A response may end before the request does.
  // After the response has ended, these functions do nothing, and the session only destroys the handler.

  /// Sends a complete response with a Content-Length header. HTTP/2 omits that header if `status` is below
  /// 300 and the request has not ended.
  virtual void respond(unsigned status, header_list headers, std::string body) = 0;
  /// Starts a response of unknown length. REQUIRES, like `respond`: no response is in progress.
  virtual void start_response(unsigned status, header_list headers) = 0;
  /// Queues a part of the body, of any size. REQUIRES: `start_response` has been called.
  virtual void write(std::string data) = 0;
  /// Ends the response after the queued data. Only HTTP/2 sends `trailers`. If nothing has been sent or
  /// written yet and there are no trailers, HTTP/2 ends the stream in the HEADERS frame.
  virtual void finish(header_list trailers) = 0;
  /// Sends the queued data, and then ends the response so that the client sees it as incomplete. HTTP/1.1
  /// closes the connection without the last chunk, and HTTP/2 resets the stream.
  virtual void abort() = 0;
  /// Returns the size of the queued part of the body, which the session has not yet passed on to the socket.
  virtual std::size_t unsent_bytes() const = 0;
  /// Returns the client's limit on a block of headers or trailers, counted as in HTTP/2.
  virtual std::size_t max_response_header_bytes() const { return SIZE_MAX; }
  /// Sets whether an HTTP/2 client may withhold flow-control credit for longer than `limits::write_timeout`.
  /// A client that reads a stream slowly does so, because it grants credit only after it has read half its
  /// window.
  virtual void allow_stalls(bool is_allowed) = 0;
  /// Destroys the handler at once, and frees the exchange's buffers. HTTP/1.1 resets the connection, and
  /// HTTP/2 the stream. Must not be called from a handler.
  virtual void evict() = 0;

 protected:
  ~exchange() = default;
};

/// The application's state for one exchange. The session destroys it once the response has been passed on to
/// the socket, or as soon as the client has cancelled the request or the connection has failed. The
/// destructor must not use the exchange.
class exchange_handler {
 public:
  virtual ~exchange_handler() = default;
  /// Called when more of the request body has arrived, or the body has ended. Also called directly after
  /// `on_request` if that is the case by then, unless `peek_body` was called during `on_request`.
  virtual void on_readable() = 0;
  /// Called when `exchange::unsent_bytes` has dropped to 0.
  virtual void on_writable() = 0;
  /// Called once, just before the destructor, and must not use the exchange either. `status` is 0 if no
  /// response has started. `reason` is `completed` if the handler's whole response has been sent.
  virtual void on_ended(unsigned /*status*/, end_reason /*reason*/) {}
};

/// The application's state for one connection. It outlives the connection's exchange handlers.
class session_handler {
 public:
  virtual ~session_handler() = default;
  /// Called when an HTTP/2 request begins to arrive. If this returns true, the session skips the request and
  /// sends REFUSED_STREAM. `pending` earlier requests have not yet been passed to `on_request`.
  virtual bool refuses_stream(std::size_t /*pending*/) { return false; }
  /// Called after the headers of an HTTP/2 request. If this returns true, the session applies backpressure:
  /// it waits briefly before it parses more input.
  virtual bool defers_input(std::size_t /*pending*/) const { return false; }
  /// Called for each request, after the session has parsed all input that has arrived. `new_exchange`
  /// outlives the returned handler, which must not be null.
  virtual std::unique_ptr<exchange_handler> on_request(exchange& new_exchange) = 0;
  /// Returns the number of exchange handlers that exist and count their exchange's memory themselves.
  virtual std::size_t handler_count() const { return 0; }
  /// Returns the JSON body for a response with which the session itself rejects a request, such as a
  /// malformed one. `reason` names the cause and the remedy.
  virtual std::string describe_rejection(unsigned status, std::string_view reason) = 0;
  /// Like `exchange_handler::on_ended`, for a request that ends without a handler. Every request causes
  /// exactly one of the two calls.
  virtual void on_unhandled_request(unsigned /*status*/, end_reason /*reason*/) {}
  /// Called when the connection is going to close. The first call has the cause, and more may follow.
  virtual void on_closing(end_reason /*reason*/) {}
};

}  // namespace troupe::http
