// Tracks the memory of partially received messages on a group of connections, and decides which of the
// connections may be read.
//
// A partial message frees its memory only when it is complete, so pausing every connection at a limit would
// deadlock. The connection that holds the most bytes is therefore never paused, and the limit applies to the
// sum over the others. That sum does not grow when a different connection becomes the largest. Total memory
// is thus at most the limit, plus what one connection holds, plus one more read for each connection. Performs
// no I/O and is not thread-safe.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>

namespace troupe::server {

class partial_messages {
 public:
  struct entry {
    std::size_t bytes = 0;
    std::uint64_t connection = 0;

    friend auto operator<=>(const entry&, const entry&) = default;
  };

  /// Records that the size of the partially received messages on `connection` changed from `before` to
  /// `after` bytes.
  void update(std::uint64_t connection, std::size_t before, std::size_t after) {
    entries_.erase({before, connection});
    if (after > 0) entries_.insert({after, connection});
    bytes_ = bytes_ - before + after;
  }

  std::size_t bytes() const { return bytes_; }
  /// Returns the connection that holds the most bytes, or a zeroed entry if there are no partial messages.
  entry largest() const { return entries_.empty() ? entry{} : *entries_.rbegin(); }
  /// Returns true if reading from the connection `candidate` must pause to limit the memory of partially
  /// received messages. The connection that holds the most bytes never pauses, and `max_bytes` limits the
  /// total of all others. A connection without a partial message never pauses either, so small messages keep
  /// flowing.
  bool must_wait(const entry& candidate, std::size_t max_bytes) const {
    return candidate.bytes > 0 && candidate != largest() && bytes_ - largest().bytes > max_bytes;
  }

 private:
  std::set<entry> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::server
