// Long messages in pieces, so that no short one waits behind them on a link: idl/troupe/call.capnp is the
// specification.
//
// They leave from where they lie, the one with the least left first, and each comes together in memory of its
// own size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include <capnp/message.h>

#include <troupe/base/result.hpp>
#include <troupe/wire/frame.hpp>

#include "wire/write_batch.hpp"

namespace troupe::wire {

/// "TRC1": the second half of a chunk's header, in place of `frame_magic`.
inline constexpr std::uint32_t chunk_magic = 0x54524331;
/// A chunk, header included, of which others follow.
inline constexpr std::size_t chunk_bytes = 64 << 10;
/// A longer frame travels in chunks, the last of which is as long at most: what a short message waits for. So
/// the envelope of a body of 64 KiB, or of four times that, gets no chunk of its own.
inline constexpr std::size_t whole_bytes_max = chunk_bytes + (4u << 10);
/// The header of a chunk and the word behind it.
inline constexpr std::size_t chunk_head_bytes = 16;
/// Of a message, the next chunk's share when so many bytes are left.
constexpr std::size_t next_share(std::size_t left) {
  return left <= whole_bytes_max - chunk_head_bytes ? left : chunk_bytes - chunk_head_bytes;
}
/// Of one direction of a link: so many messages have come in part; others wait to begin.
inline constexpr std::size_t chunked_messages_max = 8;
/// Of these, a stream's item (stream_scheduler.hpp).
inline constexpr std::size_t chunked_items_max = 1;

/// Messages on their way out.
class chunk_writer {
 public:
  /// `hold` keeps the message until it has left. It may change in its first segment alone, which is copied: a
  /// call is stamped anew for each attempt. `tag` names it for `withdraw`.
  void add(capnp::MessageBuilder& message, std::shared_ptr<const void> hold, std::uint64_t tag);
  /// What is left of it does not leave; `out` gets what the peer must be told. False: it is not here any
  /// more.
  bool withdraw(std::uint64_t tag, std::vector<std::byte>& out);

  bool empty() const { return begun_.empty() && waiting_.empty(); }
  /// That have not left.
  std::size_t bytes() const { return bytes_; }

  /// The next chunks of the message whose turn it is. REQUIRES: not empty; `pass` is called next.
  void fill(write_batch& offer);
  /// What is still of that offer has left, and its bytes lie there no more.
  void pass(const write_batch& offer);

 private:
  struct outgoing {
    std::uint64_t tag = 0;
    std::shared_ptr<const void> hold;
    std::uint32_t number = 0;                      // on the link
    std::uint32_t words = 0;                       // in all
    std::size_t bytes = 0;                         // that are left
    std::vector<std::byte> first;                  // the segment table and the first segment
    std::vector<std::span<const std::byte>> left;  // in order, from `next` on
    std::size_t next = 0;
  };
  using outgoing_ptr = std::unique_ptr<outgoing>;

  /// The one that goes on; where it has not begun yet, it does.
  std::vector<outgoing_ptr>::iterator next_in_turn();

  std::vector<outgoing_ptr> begun_;                   // all but chunked_items_max
  std::multimap<std::size_t, outgoing_ptr> waiting_;  // by their bytes, the first of a size first
  std::uint32_t last_number_ = 0;
  std::size_t bytes_ = 0;
};

/// Messages that come in chunks.
class chunk_reader {
 public:
  explicit chunk_reader(const frame_limits& limits) : limits_(limits) {}

  /// Of the header and the word behind it.
  struct head {
    std::uint32_t words = 0;    // of the chunk, that word included
    std::uint32_t number = 0;   // of the message
    std::uint32_t message = 0;  // its words; 0: nothing more of it comes
  };
  /// A chunk begins. Gives the bytes that belong to it. Errors, after which the link must close:
  /// invalid_argument, resource_exhausted for a message over the limit.
  result<std::size_t> begin(const head& what);
  /// Where they belong: `most` of them, or fewer.
  std::span<std::byte> room(std::size_t most);
  /// So many of them were put there. The message, where it is whole.
  std::optional<frame> took(std::size_t size);
  /// Of messages that are not whole yet.
  std::size_t bytes() const { return bytes_; }
  /// Discards each partial message for which `keep` returns false: its memory is freed, its remaining chunks
  /// are skipped, and it never becomes a frame. `keep` must not use this reader.
  void filter(const partial_message_filter& keep);

 private:
  struct incoming {
    std::uint32_t number = 0;
    // In bytes:
    std::size_t size = 0;  // in all
    std::size_t fill = 0;
    std::shared_ptr<capnp::word[]> slab;
    bool is_discarded = false;  // then `slab` holds one chunk, and `bytes_` does not count the message

    std::byte* bytes() const { return reinterpret_cast<std::byte*>(slab.get()); }
  };

  frame_limits limits_;
  std::vector<incoming> messages_;
  std::size_t bytes_ = 0;    // that have come of them
  std::size_t current_ = 0;  // which of them the chunk belongs to
};

}  // namespace troupe::wire
