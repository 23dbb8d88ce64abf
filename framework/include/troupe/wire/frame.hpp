// The outermost layer of a link: an 8-byte header and one Cap'n Proto message, again and again.
// idl/troupe/call.capnp is the specification.
//
// Bytes are read into reference-counted, 8-byte aligned slabs. A frame that fills most of its slab points
// into it. A smaller frame is copied, so that keeping it does not keep the slab. A large frame gets one slab
// of its declared size, whose pages become resident only as its bytes arrive (receive_buffer.hpp).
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
#include <capnp/message.h>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/wire/features.hpp>

namespace troupe::wire {

/// "TRP1": the second half of every header.
inline constexpr std::uint32_t frame_magic = 0x54525031;
inline constexpr std::size_t header_bytes = 8;

/// What an untrusted sender may make this process do.
struct frame_limits {
  /// In bytes, without the frame header.
  std::size_t max_message_size = 64u << 20;
  /// Cap'n Proto's own default.
  int max_nesting_depth = 64;

  /// `max_message_size` in 8-byte words, rounded down.
  constexpr std::size_t max_message_words() const { return max_message_size / sizeof(capnp::word); }

  /// What each option is, and its bounds.
  static option_list<frame_limits> list();
};

/// One whole message, kept alive by its slab.
struct frame {
  std::shared_ptr<const capnp::word[]> storage;
  std::span<const capnp::word> words;
};

/// Decides whether to keep a message that has arrived in part. `received` is its beginning, and `bytes` is
/// its full size.
using partial_message_filter = std::function<bool(std::span<const capnp::word> received, std::size_t bytes)>;

class chunk_reader;

/// Bytes in, frames out. One for each direction of each link.
class frame_splitter {
 public:
  /// A stranger may say hello, and costs no more memory than that takes.
  enum class sender : std::uint8_t { established, handshake_pending };
  explicit frame_splitter(const frame_limits& limits, sender who = sender::established);
  ~frame_splitter();
  /// From now on its sender is known, and speaks these features.
  void complete_handshake(feature_set agreed);

  /// Where the next read may put its bytes: 4 KiB at least, but for what belongs to a chunk.
  std::span<std::byte> read_buffer();

  /// `size` bytes were put there: appends the frames they complete. Errors: invalid_argument for a header
  /// without the magic, resource_exhausted for a frame over the limit; after an error the link must close.
  result<void> commit(std::size_t size, std::vector<frame>& out);
  /// Bytes of frames that are not whole yet.
  std::size_t partial_bytes() const;
  /// See chunk_reader::filter. Must not be called between `read_buffer` and `commit`.
  void filter_partial_messages(const partial_message_filter& keep);
  bool is_handshake_pending() const { return who_ == sender::handshake_pending; }
  /// After an error: what a peer that speaks something else is told in its own language; empty: nothing.
  std::string_view error_reply() const { return last_words_; }

 private:
  struct header {
    std::uint32_t words = 0;
    std::uint32_t magic = 0;
  };

  std::byte* bytes() { return reinterpret_cast<std::byte*>(slab_.get()); }
  void make_room(std::size_t wanted);
  // False: more bytes are needed.
  result<bool> take_frame(const header& what, std::vector<frame>& out);
  /// With what has come of it.
  result<bool> take_chunk(std::vector<frame>& out);
  void took_of_chunk(std::size_t size, std::vector<frame>& out);
  void took_chunk_and_head(std::size_t size, std::vector<frame>& out);

  frame_limits limits_;
  sender who_;
  std::shared_ptr<capnp::word[]> slab_;
  std::size_t capacity_ = 0;  // bytes
  std::size_t start_ = 0;     // first byte not yet given out
  std::size_t fill_ = 0;      // one past the last byte read
  std::size_t wanted_ = 0;    // bytes of the frame that is incomplete, header included; 0: unknown
  std::unique_ptr<chunk_reader> chunks_;  // where the sender may send any
  std::size_t chunk_left_ = 0;            // bytes of the one that is incomplete
  bool into_chunk_ = false;               // the last space was its
  std::string_view last_words_;
};

/// For errors about a message over the limit: "128 MiB, over the limit of 64 MiB
/// (connections.frames.max_message_size)".
std::string describe_oversize(std::size_t words, const frame_limits& limits);

/// Size of the message as a frame without its header: what `frame_limits::max_message_size` bounds.
std::size_t message_words(capnp::MessageBuilder& message);

/// Size of the message as a frame, header included.
std::size_t frame_bytes(capnp::MessageBuilder& message);

/// The frame's header and the message's segment table: what goes before the segments themselves.
void append_preamble(std::vector<std::byte>& out, capnp::MessageBuilder& message);

/// Appends the message as a frame.
void append_frame(std::vector<std::byte>& out, capnp::MessageBuilder& message);

/// The message as a frame of its own: what a link within the process hands over.
frame copy_to_frame(capnp::MessageBuilder& message);

/// Copies of the frames that were appended there, each in its own memory. The frames must be complete.
std::vector<frame> frames_in(std::span<const std::byte> appended);

}  // namespace troupe::wire
