// A round-robin write scheduler for the streams on one connection, comparable to an HTTP/2 write scheduler.
//
// Each stream's frames stay in order. While several streams have data, each sends at most one chunk per
// round, so neither a fast stream nor a large item can starve the others. Small frames are sent whole, and
// those of many streams share one write. Large frames are split into chunks (chunks.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "wire/chunks.hpp"
#include "wire/write_batch.hpp"

namespace troupe::wire {

class stream_scheduler {
 public:
  /// Appends complete frames to a stream's queue. REQUIRES: `frames` is either a single frame or no larger
  /// than a chunk.
  void add(std::uint64_t stream, std::vector<std::byte> frames);
  /// Discards a stream's queued frames. If one was partially sent, appends a chunk to `output` that makes the
  /// peer discard the part that it has received.
  void drop(std::uint64_t stream, std::vector<std::byte>& output);

  bool empty() const { return rotation_.empty(); }
  /// The number of unsent bytes.
  std::size_t bytes() const { return bytes_; }
  /// The number of bytes held in memory: the unsent bytes, plus the sent part of a partially sent item.
  std::size_t held_bytes() const {
    return bytes_ + (chunking_stream_ ? queues_.at(*chunking_stream_).sent_bytes : 0);
  }

  /// Adds to `batch` one chunk of the stream that is next in round-robin order, or several chunks if no other
  /// stream is waiting. The small frames of consecutive streams together count as one chunk.
  /// REQUIRES: the scheduler is not empty, and `consume` is the next function called on it.
  void fill(write_batch& batch);
  /// Marks the chunks in `batch` as sent; call `batch.trim_to_written` first. May free the chunks' memory.
  void consume(const write_batch& batch);

 private:
  using frame_buffer = std::vector<std::byte>;
  struct stream_queue {
    std::list<frame_buffer> waiting;
    std::size_t sent_bytes = 0;                   // How much of `waiting.front()` has been sent in chunks.
    std::list<std::uint64_t>::iterator position;  // This stream's position in `rotation_`.
  };

  /// Adds chunks of the queue's first entry, which must be a large frame, to `batch`.
  void add_chunks(std::uint64_t stream, stream_queue& queue, write_batch& batch);
  /// Copies small frames of consecutive streams into `gathered_`, and adds that to `batch`.
  void gather(write_batch& batch);
  /// Removes `bytes` from the queue of the first stream in the rotation, and ends its turn.
  void mark_sent(std::size_t bytes);
  bool can_add_chunk(const write_batch& batch) const;
  bool is_blocked(std::uint64_t stream) const;

  // An ordered map, because the peer chooses the stream ids and could flood a hash table with collisions.
  std::map<std::uint64_t, stream_queue> queues_;  // Only streams that have data to send.
  std::list<std::uint64_t> rotation_;             // The keys of `queues_`, in round-robin order.
  std::optional<std::uint64_t> chunking_stream_;  // The only stream whose item is being chunked.
  frame_buffer gathered_;                         // Empty except between `fill` and `consume`.
  std::uint32_t last_number_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::wire
