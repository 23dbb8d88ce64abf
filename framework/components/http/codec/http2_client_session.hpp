// The client side of one HTTP/2 connection (RFC 9113), as a sans-IO state machine. nghttp2 handles the
// frames, HPACK and the validation of responses. Not thread-safe.
//
// A stream's receive window reopens only through `client_stream::allow_input`, so the reader decides how much
// memory a response takes. The connection's window reopens at once, so a stream never blocks the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "http/codec/buffers.hpp"
#include "http/codec/header_limiter.hpp"
#include "http/codec/message.hpp"
#include "http/codec/nghttp2_helpers.hpp"

namespace troupe::http {

class http2_client_session;

/// One request and its response. Destroying it cancels the request.
class client_stream {
 public:
  /// The server may send this much of the body before the first `allow_input`.
  static constexpr std::size_t initial_window_bytes = 16u << 10;

  enum class state : std::uint8_t {
    /// The server has not executed the request: it was never sent, was rejected with REFUSED_STREAM, or was
    /// above the last stream of a GOAWAY (RFC 9113, section 8.7).
    unprocessed,
    open,
    complete,   // The whole response has arrived.
    reset,      // by the server, or because the response is malformed; see `reset_code`
    oversized,  // The response's headers or trailers are too large.
    lost,       // The client or the connection has ended it, and the server may have executed it.
  };

  /// `on_changed` is called after any progress. It must not change the stream or its session.
  explicit client_stream(std::function<void()> on_changed) : on_changed_(std::move(on_changed)) {}
  client_stream(const client_stream&) = delete;
  client_stream& operator=(const client_stream&) = delete;
  ~client_stream() { cancel(""); }

  state current_state() const { return state_; }
  bool is_open() const { return state_ == state::open; }
  /// Returns true if a session may start the stream, for the first time or again. The stream keeps what it
  /// has sent until the response begins, or until a `write` follows more than 64 KiB.
  bool can_start() const { return state_ == state::unprocessed && has_whole_output_; }
  /// Queues a part of the request's body, also before the stream has started.
  void write(std::string data, bool is_last);
  std::size_t unsent_bytes() const { return output_.size() - sent_bytes_; }
  std::size_t output_capacity() const { return output_.capacity(); }
  /// Frees what the stream keeps for starting again.
  void drop_sent_output();
  /// Lets `input` grow to at least `needed` bytes, and to at most `read_ahead` more.
  void allow_input(std::size_t needed, std::size_t read_ahead);
  /// Does nothing unless the stream is open.
  void cancel(std::string_view cause);

  bool is_idempotent = false;  // for `http2_client_session::cancel_idempotent`

  // The session sets the following members. It cuts gRPC's status message to 4 KiB.
  unsigned status = 0;  // 0 until all `headers` have arrived
  header_list headers, trailers;
  flat_buffer input;  // the response's body, which the reader consumes
  std::uint32_t reset_code = 0;
  std::string reason;            // why the stream has ended without a complete response
  bool followed_goaway = false;  // It ended after the server had sent GOAWAY.

 private:
  friend class http2_client_session;

  std::function<void()> on_changed_;
  http2_client_session* session_ = nullptr;  // null unless the stream is open
  std::int32_t id_ = 0;
  state state_ = state::unprocessed;
  std::string output_;
  std::size_t sent_bytes_ = 0, header_bytes_ = 0;
  bool was_sent_ = false, has_whole_output_ = true, has_output_ended_ = false;
};

class http2_client_session {
 public:
  /// `wake` is called when a stream has given `produce` work to do. It must not call the session.
  explicit http2_client_session(std::function<void()> wake);
  http2_client_session(const http2_client_session&) = delete;
  http2_client_session& operator=(const http2_client_session&) = delete;
  ~http2_client_session() { close("the connection was closed"); }

  void receive(std::string_view input);
  /// Appends bytes for the server to `output`, until it has about `max_bytes`.
  void produce(std::string& output, std::size_t max_bytes);
  /// Ends all streams. Only the first call has an effect. REQUIRES: `reason` is not empty.
  void close(std::string_view reason);
  /// Unless this is empty, the owner must close the connection.
  const std::string& close_reason() const { return close_reason_; }

  /// Returns true once the server's SETTINGS have arrived.
  bool is_established() const { return is_established_; }
  bool has_received_goaway() const { return has_received_goaway_; }
  /// Returns true if the session is established, and has not begun to shut down.
  bool is_usable() const;
  /// Returns true if the session is usable, and below the server's limit on concurrent streams.
  bool has_room() const;
  bool is_idle() const { return streams_.empty(); }

  /// Sends a request, whose `fields` include the pseudo-headers. Returns `resource_exhausted` if they exceed
  /// the server's limit, because some servers would close the connection.
  /// REQUIRES: `has_room()` and `stream.can_start()`.
  result<void> start(client_stream& stream, std::span<const nghttp2_nv> fields);
  void cancel_idempotent(std::string_view reason);

 private:
  friend class client_stream;

  static void configure(nghttp2_session_callbacks* callbacks, nghttp2_option* options);
  static ssize_t read_output(nghttp2_session*, std::int32_t stream_id, std::uint8_t* buffer,
                             std::size_t max_bytes, std::uint32_t* flags, nghttp2_data_source*, void* self);
  void read_frames(std::string_view input);
  int on_header(const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                const std::uint8_t* value, std::size_t value_size, std::uint8_t);
  int on_data(std::uint8_t, std::int32_t stream_id, const std::uint8_t* data, std::size_t size);
  int on_frame_received(const nghttp2_frame* frame);
  int on_frame_sent(const nghttp2_frame* frame);
  int on_stream_closed(std::int32_t stream_id, std::uint32_t error_code);

  client_stream* find(std::int32_t stream_id) const;
  void send_reset(std::int32_t stream_id);
  void end(client_stream& stream, client_stream::state outcome, std::string_view reason);

  std::function<void()> wake_;
  protocol_ptr protocol_;
  header_limiter limiter_{[this](std::string_view input) { read_frames(input); }};
  std::unordered_map<std::int32_t, client_stream*> streams_;  // those that are open
  std::string close_reason_;
  bool is_established_ = false, has_received_goaway_ = false;
};

}  // namespace troupe::http
