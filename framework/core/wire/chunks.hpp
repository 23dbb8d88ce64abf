// Splits large messages into chunks and reassembles them, so that they do not cause head-of-line blocking for
// small messages. idl/troupe/call.capnp is the specification.
//
// The writer sends chunks directly from the message's segments. The reader reassembles each message in a
// buffer of its exact size.
//
// The writer sends one message after another, in the order in which they would finish if they took turns. A
// small message thus overtakes large ones, but a series of small ones cannot starve them. Source: Friedman
// and Henderson, "Fairness and efficiency in web server protocols" (SIGMETRICS 2003).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include <troupe/result.hpp>

#include "wire/frame.hpp"
#include "wire/message.hpp"
#include "wire/write_batch.hpp"

namespace troupe::wire {

/// "TRC1". A chunk header has this value in place of `frame_magic`.
inline constexpr std::uint32_t chunk_magic = 0x54524331;
/// The size of a chunk, including its header. Only the last chunk of a message can be larger.
inline constexpr std::size_t chunk_bytes = 64 << 10;
/// Frames larger than this are sent in chunks. A message's last chunk can also be this large, so a small
/// message waits behind at most this many bytes. The extra 4 KiB let a 64 KiB or 256 KiB payload carry its
/// request or reply header without an additional chunk.
inline constexpr std::size_t max_unchunked_bytes = chunk_bytes + (4u << 10);
/// The size of a chunk header, which is a frame header followed by the message's number and length.
inline constexpr std::size_t chunk_header_bytes = 16;
/// Returns the payload size of the next chunk of a message that has `remaining` unsent bytes.
constexpr std::size_t next_payload_size(std::size_t remaining) {
  return remaining <= max_unchunked_bytes - chunk_header_bytes ? remaining : chunk_bytes - chunk_header_bytes;
}
/// The maximum number of partially sent messages in each direction of a connection. Further messages wait.
inline constexpr std::size_t max_chunked_messages = 8;
/// How many of the `max_chunked_messages` are reserved for large stream items (stream_scheduler.hpp).
inline constexpr std::size_t max_chunked_items = 1;

/// Appends a chunk that makes the peer discard the part of message `number` that it has received.
void append_abort_chunk(std::vector<std::byte>& output, std::uint32_t number);

/// Queues outgoing large messages and splits them into chunks.
class chunk_writer {
 public:
  /// Queues a message. `keepalive` is held until the message has been sent, and `tag` identifies it for
  /// `cancel`. The payload is sent in place and must not change. The other parts are copied.
  void add(const outgoing_message& message, std::shared_ptr<const void> keepalive, std::uint64_t tag);
  /// Discards the unsent part of a message. If part of it was already sent, appends a chunk to `output` that
  /// makes the peer discard that part. Returns false if the message is no longer queued.
  bool cancel(std::uint64_t tag, std::vector<std::byte>& output);

  bool empty() const { return started_.empty() && waiting_.empty(); }
  /// The number of unsent bytes.
  std::size_t bytes() const { return bytes_; }

  /// Chooses the next message, and adds its next chunks to `batch`. REQUIRES: The
  /// writer is not empty, and `consume` is the next function that is called on it.
  void fill(write_batch& batch);
  /// Marks the chunks in `batch` as sent; call `batch.trim_to_written` first. May free the chunks' memory.
  void consume(const write_batch& batch);

 private:
  struct queued_message {
    std::uint64_t tag = 0;
    std::shared_ptr<const void> keepalive;
    std::uint32_t number = 0;                        // Identifies the message on the connection.
    std::uint32_t words = 0;                         // The message's total size in 8-byte words.
    std::size_t bytes = 0;                           // The number of unsent bytes.
    std::vector<std::byte> head;                     // Everything before the segments of the payload.
    std::vector<std::span<const std::byte>> pieces;  // The data. Pieces before `next_piece` are already sent.
    std::size_t next_piece = 0;
    std::uint64_t finish = 0;  // The value of `share_` at its arrival, plus its size.
  };
  using queued_ptr = std::unique_ptr<queued_message>;

  bool should_start_next() const;

  /// The messages whose sending has begun. Each has interrupted the one before it.
  std::vector<queued_ptr> started_;
  std::multimap<std::uint64_t, queued_ptr> waiting_;  // Ordered by `finish`, and then by arrival.
  /// The bytes that a message would have sent so far if all messages took turns on half of the bandwidth. The
  /// other half lets small messages overtake even a long queue.
  std::uint64_t share_ = 0;
  std::uint32_t last_number_ = 0;
  std::size_t bytes_ = 0;
};

/// Reassembles incoming chunks into frames.
class chunk_reader {
 public:
  explicit chunk_reader(const frame_limits& limits) : limits_(limits) {}

  /// The fields of a chunk header.
  struct chunk_header {
    std::uint32_t words = 0;          // The chunk's length in words, excluding the first 8 header bytes.
    std::uint32_t number = 0;         // Identifies the message.
    std::uint32_t message_words = 0;  // The message's total length in words, or 0 to abort the message.
  };
  /// Starts a chunk and returns its payload size in bytes. Returns `resource_exhausted` if the message
  /// exceeds the size limit, and `invalid_argument` for a protocol violation. After an error, the connection
  /// must be closed.
  result<std::size_t> begin(const chunk_header& header);
  /// Returns the buffer for the next bytes of the current message. It has at most `max_bytes` bytes.
  std::span<std::byte> read_buffer(std::size_t max_bytes);
  /// Records that `size` bytes were written to `read_buffer`. Returns the message if it is now complete.
  std::optional<frame> commit(std::size_t size);
  /// The number of bytes received for incomplete messages.
  std::size_t bytes() const { return bytes_; }
  /// Discards each partial message for which `keep` returns false: its memory is freed, its remaining chunks
  /// are skipped, and it never becomes a frame. `keep` must not use this reader.
  void filter(const partial_message_filter& keep);

 private:
  struct partial_message {
    std::uint32_t number = 0;
    std::size_t size = 0;  // The total size in bytes.
    std::size_t received_bytes = 0;
    std::shared_ptr<capnp::word[]> slab;
    bool is_discarded = false;  // If true, `slab` is scratch space for skipping the remaining chunks.

    std::byte* bytes() const { return reinterpret_cast<std::byte*>(slab.get()); }
  };

  frame_limits limits_;
  std::vector<partial_message> messages_;
  std::size_t bytes_ = 0;
  std::size_t current_ = 0;  // The index in `messages_` of the current chunk's message.
};

}  // namespace troupe::wire
