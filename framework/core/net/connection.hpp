// A framed, non-blocking connection to another node, with write batching and backpressure.
//
// Outgoing frames are buffered and written as soon as the socket accepts them. If the buffer exceeds a high
// watermark, the connection becomes congested and `send` rejects further frames, which bounds the memory that
// a slow peer can consume. Large messages are sent in chunks at a lower priority than small ones, so
// head-of-line blocking is limited to one chunk. All member functions must be called on the event loop
// thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/result.hpp>

#include "net/connection_limits.hpp"
#include "net/event_loop.hpp"
#include "net/socket.hpp"
#include "net/transport_socket.hpp"
#include "net/watched_fd.hpp"
#include "wire/chunks.hpp"
#include "wire/frame.hpp"
#include "wire/stream_scheduler.hpp"
#include "wire/write_batch.hpp"

namespace troupe::net {

class connection final : public watched_fd {
 public:
  /// Receives the events of a connection. A callback may close the connection, but must use
  /// `event_loop::dispose` to delete it.
  class owner {
   public:
    virtual ~owner() = default;
    /// Called once the transport is established, which includes the TLS handshake if there is one.
    virtual void on_open(connection& conn) = 0;
    virtual void on_frames(connection& conn, std::vector<wire::frame>& frames) = 0;
    /// Called when the connection closes. `reason` is a human-readable message. No callback follows this one.
    virtual void on_closed(connection& conn, const std::string& reason) = 0;
    enum class congestion : bool { cleared, started };
    virtual void on_congestion(connection& conn, congestion change) = 0;
    /// Reports the number of bytes buffered for incomplete incoming frames, whenever that number changes.
    /// Amounts of up to 64 KiB are reported as 0.
    virtual void on_partial_input(connection&, std::size_t) {}
    /// Reports the bytes of memory that queued output occupies, whenever that number changes. Small buffers
    /// count as 0. Messages passed to `send_chunked` are excluded, because the connection does not own them.
    /// This callback must not close the connection.
    virtual void on_output_held(connection&, std::size_t) {}
  };

  enum class phase { opening, open, closed };

  /// Use `connector` to create a connection. `transport` performs the I/O on `fd`.
  connection(event_loop& loop, owned_fd fd, std::unique_ptr<transport_socket> transport, const endpoint& peer,
             owner& event_owner, const connection_limits& limits, wire::frame_splitter::sender sender_state);
  ~connection() override;

  /// Establishes the transport and then starts reading. Must be called only once.
  void start() { continue_establishing(); }

  /// `unsupported` means that the peer does not know this kind of frame, which is then not sent.
  enum class send_result { queued, full, closed, unsupported };
  enum class when_full { reject, append };
  /// Queues a message, which is written by the next `event_loop::flush` at the latest. If the connection is
  /// congested, `when_full::reject` returns `full` and `when_full::append` queues the message anyway. Use
  /// `append` for messages that must be delivered and whose number is already limited, such as responses.
  send_result send(const wire::outgoing_message& message, when_full policy);
  /// Returns true if a message of this size in words should be sent with `send_chunked`.
  static bool needs_chunking(std::size_t words);
  /// Queues a large message to be sent in chunks, without copying it. `keepalive` must keep the message alive
  /// until it has been sent; see `wire::chunk_writer::add`. Never returns `full`.
  send_result send_chunked(const wire::outgoing_message& message, std::shared_ptr<const void> keepalive,
                           std::uint64_t message_id);
  /// Discards the unsent part of a message queued by `send_chunked`. Returns false if the message has already
  /// been sent.
  bool cancel_chunked(std::uint64_t message_id);
  /// Queues frames of a stream; see `wire::stream_scheduler::add` for the requirements. Never returns `full`,
  /// because flow-control credit bounds the queue.
  send_result send_stream_frames(std::uint64_t stream, std::vector<std::byte> frames);
  /// Discards the queued frames of a stream.
  void drop_stream(std::uint64_t stream);
  /// Performs one step of the TCP connect or the TLS handshake. Only `event_loop::establish` may call this.
  void establish();
  /// Writes as much queued output as the transport accepts.
  void flush();
  /// Reads any input that the transport buffered while reading was paused, and then writes queued output.
  /// Called by `event_loop::flush`, after the current event has been handled.
  void run_deferred_io();
  /// Passes the frames that arrived until `received_bytes` was `end_offset` to the owner. The fault injector
  /// also calls this for frames that it has delayed.
  void deliver(std::vector<wire::frame>& frames, std::uint64_t end_offset) {
    delivered_bytes_ = std::max(delivered_bytes_, end_offset);
    if (!frames.empty()) owner_.on_frames(*this, frames);
  }
  void close(const std::string& reason);

  /// How the peer authenticated. Returns `none` before `on_open`.
  peer_auth authentication() const { return transport_->authentication(); }
  /// Returns the identity in the peer's certificate, or null if the peer has no certificate.
  const principal* peer_identity() const { return transport_->peer_identity(); }
  std::int64_t auth_expiry() const { return transport_->auth_expiry(); }
  /// Explains why the connection must be closed at `auth_expiry`.
  const char* auth_expiry_reason() const;
  credential_state credentials() const { return transport_->credentials(); }
  /// Starts to accept chunks and large frames. Call it once the two nodes have exchanged their hello
  /// messages. Until then, an accepted connection rejects frames that are too large to be a hello.
  void complete_handshake(std::uint8_t peer_frame_kinds) {
    splitter_.complete_handshake();
    peer_frame_kinds_ = peer_frame_kinds;
  }
  bool is_handshake_pending() const { return splitter_.is_handshake_pending(); }

  /// Stops reading from the socket. The kernel's buffer then fills up, which applies backpressure to the
  /// peer.
  void pause_reading();
  void resume_reading();
  /// Discards the partially received messages for which `keep` returns false. Must not be called from
  /// `on_frames`.
  void filter_partial_messages(const wire::partial_message_filter& keep) {
    splitter_.filter_partial_messages(keep);
  }

  phase state() const { return phase_; }
  /// Returns true if `transport_socket::establish` returned `failed` (as after a failed TLS handshake), or if
  /// an accepted peer sent invalid bytes instead of a hello. Stays false if the peer closed the connection or
  /// the event loop reported a socket error, even during establishment.
  bool failed_to_open() const { return failed_to_open_; }
  /// Returns true if the connection was closed because the peer sent an invalid or oversized frame.
  bool had_framing_error() const { return had_framing_error_; }
  /// Reports whether the connection failed because the peer rejected this node's credentials.
  auth_rejection rejection() const { return transport_->rejection(); }
  /// The address that was dialed, or the source address of an accepted connection.
  const endpoint& peer() const { return peer_; }
  bool is_congested() const { return congested_; }
  std::size_t queued_bytes() const { return buffered_bytes() + large_messages_.bytes() + streams_.bytes(); }
  std::uint64_t sent_bytes() const { return sent_bytes_; }
  std::uint64_t received_bytes() const { return received_bytes_; }
  /// Like `received_bytes`, but without those that an injected fault holds back. Use it to judge liveness.
  std::uint64_t delivered_bytes() const { return delivered_bytes_; }
  /// When the most recently read bytes reached this machine; see `transport_socket::arrival_time`. Valid
  /// during `on_frames`.
  duration arrival_time() const { return transport_->arrival_time(); }
  bool shares_clock() const { return transport_->shares_clock(); }

  /// An opaque value that the owner can use to find its own state for this connection.
  std::uint64_t tag = 0;
  /// For an accepted connection, the node name that the peer sent in its hello (handshake) message.
  std::string peer_name;

  void handle_event(readiness event) override;

 private:
  bool is_known_to_peer(const wire::outgoing_message& message) const {
    return static_cast<std::uint8_t>(message.kind()) < peer_frame_kinds_;
  }
  void continue_establishing();
  void read_some();
  void close_on_framing_error(const error& failure);
  /// Writes queued output. A write error does not close the connection here; the next `flush` gets the same
  /// error and closes it.
  io_result write_some();
  io_result write_buffer();
  /// Writes the payload of `message` from where it is, and buffers only what the socket does not accept.
  /// Returns false, and does not send the message, if other output has to go first.
  bool write_in_place(const wire::outgoing_message& message);
  bool has_chunks() const { return !large_messages_.empty() || !streams_.empty(); }
  /// Writes chunks of a large message or of a stream to the socket. If the socket accepts only part of a
  /// chunk, the rest is copied to `output_`, so that the memory that the chunk came from can be released. If
  /// `output_` is not empty, a whole chunk is copied there.
  io_result write_chunks(wire::write_batch& batch);
  io_result write(std::span<const wire::write_batch::piece> parts);
  void schedule_deferred_io();
  void update_watched_events();
  /// The number of unsent bytes in `output_`, which excludes queued chunks.
  std::size_t buffered_bytes() const { return output_.size() - written_; }
  void update_congestion();
  void report_partial_input();
  void report_output_held();
  /// Returns true if a write must wait for the socket to become ready.
  bool is_write_blocked() const { return is_watched(readiness::writable); }

  /// State for interleaving the chunks of large messages and streams.
  struct chunk_schedule {
    bool streams_are_next = false;
    std::size_t chunks_since_small = 0;  // Chunks written since the last unchunked message.
    std::uint64_t last_chunk_at = 0;     // `sent_bytes_` when a chunk last had its turn.
  };

  std::unique_ptr<transport_socket> transport_;
  endpoint peer_;
  owner& owner_;
  connection_limits limits_;
  phase phase_ = phase::opening;
  bool reading_ = false;
  bool congested_ = false;
  bool is_io_scheduled_ = false;
  bool failed_to_open_ = false;
  bool had_framing_error_ = false;
  std::uint8_t peer_frame_kinds_ = wire::mandatory_frame_kinds;
  wire::frame_splitter splitter_;
  std::vector<wire::frame> frames_;
  wire::chunk_writer large_messages_;
  wire::stream_scheduler streams_;
  chunk_schedule schedule_;
  std::vector<std::byte> output_;
  std::size_t written_ = 0;
  std::uint64_t sent_bytes_ = 0;
  std::uint64_t received_bytes_ = 0, delivered_bytes_ = 0;
  struct {
    std::size_t partial_input = 0, output_held = 0;
  } reported_;  // The byte counts last reported to the owner.
};

}  // namespace troupe::net
