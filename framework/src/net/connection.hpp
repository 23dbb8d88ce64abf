// Frames over a connection, on the event loop.
//
// Frames go out at once when the connection takes them; the socket is watched only for what the connection
// wants. What is not taken waits here, up to a high-water mark: beyond it `send` refuses, so that a slow peer
// costs a bounded amount of memory. Long messages leave in chunks when no short one waits, so that none waits
// for longer than a chunk takes. All members run on the loop's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <capnp/message.h>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/result.hpp>
#include <troupe/net/connection_limits.hpp>
#include <troupe/wire/features.hpp>
#include <troupe/wire/frame.hpp>

#include "net/event_loop.hpp"
#include "net/socket.hpp"
#include "net/transport_socket.hpp"
#include "net/watched_fd.hpp"
#include "wire/chunks.hpp"
#include "wire/stream_scheduler.hpp"
#include "wire/write_batch.hpp"

namespace troupe::net {

class connection final : public watched_fd {
 public:
  /// Who is told. A callback may close the link; it must not delete it (event_loop::dispose does).
  class owner {
   public:
    virtual ~owner() = default;
    /// The connection is established.
    virtual void on_open(connection& which) = 0;
    virtual void on_frames(connection& which, std::vector<wire::frame>& frames) = 0;
    /// The last callback. `why` is a sentence.
    virtual void on_closed(connection& which, const std::string& why) = 0;
    enum class congestion : bool { over, begins };
    virtual void on_congestion(connection& which, congestion what) = 0;
    /// So many bytes have come of frames that are not whole yet: told where they are many, and when they are
    /// no more.
    virtual void on_unfinished(connection&, std::size_t) {}
    /// The bytes of memory held by queued output have changed. Small amounts are reported as 0. Messages
    /// given to `send_long` are not included, because the link does not own them. Must not close the link.
    virtual void on_output_held(connection&, std::size_t) {}
  };

  enum class phase { opening, open, closed };

  /// Made by a connector. `bytes` reads and writes `fd`.
  connection(event_loop& loop, owned_fd fd, std::unique_ptr<transport_socket> bytes, const endpoint& peer,
             owner& told, const connection_limits& limits, wire::frame_splitter::sender who);
  ~connection() override;

  /// Establishes the connection, then reads. Once.
  void start();

  enum class sent { yes, full, closed };
  enum class when_full { refuse, append };
  /// Appends the message; it leaves with the next `event_loop::flush`. `append` is for what must be said
  /// and is bounded elsewhere: an answer to a request that was read.
  sent send(capnp::MessageBuilder& message, when_full policy);
  /// Whether a message of so many words (wire::message_words) is long, and the peer takes it in chunks: then
  /// `send_long` is the better way.
  bool needs_chunking(std::size_t words) const;
  /// It leaves from where it lies: `hold` keeps it until then, as wire::chunk_writer::add says. Never `full`.
  sent send_long(capnp::MessageBuilder& message, std::shared_ptr<const void> hold, std::uint64_t which);
  /// The rest of that message does not leave. False: it has left.
  bool withdraw(std::uint64_t which);
  /// Frames of a stream, as wire::stream_scheduler::add wants them. Never `full`: credit bounds what waits.
  sent send_in_turn(std::uint64_t stream, std::vector<std::byte> frames);
  /// What waits of that stream does not leave.
  void drop_stream(std::uint64_t stream);
  /// One step, by event_loop::establish alone.
  void establish();
  /// Writes what waits, as far as the connection takes it.
  void flush();
  /// At the end of a turn: reads what the connection held back while reading was paused, and flushes.
  void catch_up();
  /// Frames that have come: just now, or before a fault held them back.
  void deliver(std::vector<wire::frame>& frames) { owner_.on_frames(*this, frames); }
  void close(const std::string& why);

  /// What the peer has shown of itself. None before on_open.
  proof proven() const { return connection_->proven(); }
  /// Who that is, where it has a certificate; else null.
  const principal* named() const { return connection_->named(); }
  std::int64_t proof_ends() const { return connection_->proof_ends(); }
  /// Its owner knows who the peer is, and what it speaks: an accepted link takes no long frames before.
  void introduced(wire::feature_set agreed);
  bool is_of_stranger() const { return splitter_.is_handshake_pending(); }

  /// A paused link leaves its bytes to the kernel, and so the peer's to the peer.
  void pause_reading();
  void resume_reading();
  /// Discards the partly received messages for which `keep` returns false. Not in `on_frames`.
  void filter_partial_messages(const wire::partial_message_filter& keep) {
    splitter_.filter_partial_messages(keep);
  }

  phase state() const { return phase_; }
  /// It never opened, as the connection could not be established; or what came then was no hello.
  bool failed_to_open() const { return failed_to_open_; }
  /// Whether that is the peer's wish.
  refusal refused() const { return connection_->refused(); }
  /// What was dialled, or where it was accepted from.
  const endpoint& peer() const { return peer_; }
  bool congested() const { return congested_; }
  std::size_t queued_bytes() const { return short_bytes() + long_.bytes() + streams_.bytes(); }
  std::uint64_t sent_bytes() const { return sent_bytes_; }
  std::uint64_t received_bytes() const { return received_bytes_; }
  /// In `on_frames`: when they, or their last bytes, reached this machine; as transport_socket::arrived.
  duration arrived() const { return connection_->arrived(); }
  bool shares_clock() const { return connection_->shares_clock(); }

  /// Free for the owner: which of its records this is.
  std::uint64_t tag = 0;
  /// Of an accepted one, as its hello says.
  std::string peer_name;

  void handle_event(caf::io::network::operation what) override;
  void graceful_shutdown() override { close("the node is stopping"); }

 private:
  void go_on_establishing();
  void read_some();
  void refuse_bytes(const error& why);
  /// Writes what waits, and closes nothing: `flush` meets a failure again.
  io_result write_some();
  io_result write_out();
  bool has_parts() const { return !long_.empty() || !streams_.empty(); }
  /// Chunks of a long message, or of a stream. What is left of one that has begun goes to `out_`, so that
  /// nothing refers to where it lay.
  io_result write_chunks(wire::write_batch& offer);
  io_result write(std::span<const wire::write_batch::piece> parts);
  void catch_up_later();
  /// The socket is watched for reading while the owner wants frames or a write wants to read, and the other
  /// way round.
  void watch_as_wanted();
  /// Waiting, of all that does not leave in chunks.
  std::size_t short_bytes() const { return out_.size() - written_; }
  void note_queue();
  void note_unfinished();
  void report_output_held();
  /// For the socket; until then writing is of no use.
  bool waits_to_write() const { return is_watched(readiness::writable) || write_wants_read_; }

  /// Of long messages and streams.
  struct chunk_turns {
    bool streams_are_next = false;
    std::size_t since_short = 0;  // chunks that have left since a short message did
  };

  event_loop& loop_;
  std::unique_ptr<transport_socket> connection_;
  endpoint peer_;
  owner& owner_;
  connection_limits limits_;
  phase phase_ = phase::opening;
  bool reading_ = false;
  bool read_wants_write_ = false;
  bool write_wants_read_ = false;
  bool congested_ = false;
  bool dirty_ = false;
  bool failed_to_open_ = false;
  wire::frame_splitter splitter_;
  std::vector<wire::frame> frames_;
  bool takes_chunks_ = false;
  wire::chunk_writer long_;
  wire::stream_scheduler streams_;
  chunk_turns turns_;
  std::vector<std::byte> out_;
  std::size_t written_ = 0;
  std::uint64_t sent_bytes_ = 0;
  std::uint64_t received_bytes_ = 0;
  struct {
    std::size_t unfinished = 0, output_held = 0;
  } reported_;  // to the owner, in bytes
};

}  // namespace troupe::net
