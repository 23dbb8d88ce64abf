// Message framing. A connection carries a sequence of frames, each an 8-byte header followed by one
// message. idl/troupe/call.capnp is the specification.
//
// Bytes are read into reference-counted, 8-byte-aligned buffers called slabs. A frame that fills most of its
// slab points into it. A smaller frame is copied, so that holding the frame does not pin the whole slab. A
// large frame gets its own slab, whose pages become resident only as its bytes arrive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/common.h>

#include <troupe/options/network.hpp>
#include <troupe/result.hpp>

#include "base/nesting_limit.hpp"

namespace troupe::wire {

/// "TRP1". It forms the last four bytes of every frame header.
inline constexpr std::uint32_t frame_magic = 0x54525031;
inline constexpr std::size_t header_bytes = 8;

/// Limits on received messages, which protect the process from untrusted senders.
struct frame_limits {
  /// The maximum size in bytes, excluding the frame header. The range is 1 KiB to 4 GiB.
  std::size_t max_message_size = connection_options{}.max_message_size;
  /// The maximum nesting depth of structs and lists.
  int max_nesting_depth = nesting_limit;

  /// `max_message_size` in 8-byte words, rounded down.
  constexpr std::size_t max_message_words() const { return max_message_size / sizeof(capnp::word); }
};

/// One complete message. `storage` keeps `words` alive.
struct frame {
  std::shared_ptr<const capnp::word[]> storage;
  std::span<const capnp::word> words;
};

/// Returns true if a partially received message should be kept. `received` is the part that has arrived, and
/// `bytes` is the message's total size.
using partial_message_filter = std::function<bool(std::span<const capnp::word> received, std::size_t bytes)>;

class chunk_reader;

/// Splits the incoming bytes of one connection into frames. To use it, read into `read_buffer` and then call
/// `commit`. Not thread-safe.
class frame_splitter {
 public:
  /// The handshake state of the peer. While the handshake is pending, frames may be no larger than its first
  /// message (the hello), which bounds the memory that an unauthenticated peer can consume.
  enum class sender : std::uint8_t { established, handshake_pending };
  explicit frame_splitter(const frame_limits& limits, sender initial_state = sender::established);
  ~frame_splitter();
  /// Lifts the small frame size limit that applies during the handshake, and starts to accept chunks.
  void complete_handshake();

  /// Returns the buffer for the next read. It has at least 4 KiB, except while a chunked message is being
  /// received.
  std::span<std::byte> read_buffer();

  /// Records that `size` bytes were written to `read_buffer`, and appends the completed frames to `frames`.
  /// Returns `resource_exhausted` if a frame exceeds the size limit, and `invalid_argument` for a protocol
  /// violation. After an error, the connection must be closed.
  result<void> commit(std::size_t size, std::vector<frame>& frames);
  /// Returns the number of bytes buffered for incomplete frames.
  std::size_t partial_bytes() const;
  /// Discards each partially received chunked message for which `keep` returns false. Must not be called
  /// between `read_buffer` and `commit`.
  void filter_partial_messages(const partial_message_filter& keep);
  bool is_handshake_pending() const { return sender_state_ == sender::handshake_pending; }
  /// After an error, returns an HTTP error response to send if the peer appears to be an HTTP client.
  /// Otherwise returns an empty string.
  std::string_view error_reply() const { return error_reply_; }

 private:
  struct header {
    std::uint32_t words = 0;
    std::uint32_t magic = 0;
  };

  std::byte* bytes() { return reinterpret_cast<std::byte*>(slab_.get()); }
  void reallocate_slab(std::size_t min_capacity);
  // `take_frame` and `take_chunk` return false if more bytes must be received first.
  result<bool> take_frame(const header& frame_header, std::vector<frame>& frames);
  /// Consumes a chunk header and as much of its payload as has arrived.
  result<bool> take_chunk(std::vector<frame>& frames);
  void commit_chunk_bytes(std::size_t size, std::vector<frame>& frames);
  void commit_chunk_and_header(std::size_t size, std::vector<frame>& frames);

  frame_limits limits_;
  sender sender_state_;
  std::size_t min_slab_bytes_;  // Rises once, when a read after the handshake leaves less than 4 KiB free.
  std::shared_ptr<capnp::word[]> slab_;
  std::size_t capacity_ = 0;             // In bytes.
  std::size_t start_ = 0;                // The offset of the first unconsumed byte.
  std::size_t end_ = 0;                  // The offset after the last received byte.
  std::size_t pending_frame_bytes_ = 0;  // The size of the incomplete frame with its header, or 0 if unknown.
  std::unique_ptr<chunk_reader> chunks_;  // Null until `complete_handshake` is called.
  std::size_t chunk_remaining_ = 0;       // The number of bytes still missing from the current chunk.
  bool is_reading_chunk_ = false;         // True if the last `read_buffer` came from `chunks_`.
  std::string_view error_reply_;
};

/// Describes an oversized message for an error, as in "128 MiB, over the limit of 64 MiB
/// (connections.max_message_size)".
std::string describe_oversize(std::size_t words, const frame_limits& limits);

/// Splits bytes produced by `append_frame` into frames, and copies each into its own storage. REQUIRES:
/// `appended` contains only complete frames. It is not validated.
std::vector<frame> frames_in(std::span<const std::byte> appended);

}  // namespace troupe::wire
