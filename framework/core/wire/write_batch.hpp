// A batch of chunks for one vectored write.
//
// If the socket accepts only part of the batch, the chunks that were not started stay queued in their
// `chunk_writer` or `stream_scheduler`, so a small message can still be sent ahead of them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace troupe::wire {

class write_batch {
 public:
  using piece = std::span<const std::byte>;
  static constexpr std::size_t max_chunks = 4;
  /// The maximum number of I/O vectors, including chunk headers. A message with many small segments can reach
  /// this limit first, which results in a smaller chunk.
  static constexpr std::size_t max_pieces = 64;

  /// REQUIRES: `chunk_limit` is between 1 and `max_chunks`.
  explicit write_batch(std::size_t chunk_limit) : chunk_limit_(chunk_limit) {}
  /// Not copyable, because the spans in `pieces_` point to chunk headers stored in this object.
  write_batch(const write_batch&) = delete;
  write_batch& operator=(const write_batch&) = delete;

  bool can_add_chunk() const { return chunk_count_ < chunk_limit_ && piece_count_ + 2 <= max_pieces; }
  bool can_add_piece() const { return piece_count_ < max_pieces; }
  /// Adds one or more complete frames to the batch. Together they count as one chunk toward the batch's chunk
  /// limit. REQUIRES: `can_add_chunk()`.
  void add_frames(piece frames);
  /// Starts a chunk of message `number`, whose total size is `message_words`. REQUIRES: `can_add_chunk()`.
  void begin_chunk(std::uint32_t number, std::uint32_t message_words);
  /// Appends whole words to the current chunk or frame. REQUIRES: `can_add_piece()`.
  void add(piece words);

  std::span<const piece> pieces() const { return {pieces_.data(), piece_count_}; }
  /// Records that the transport accepted `written` bytes. If a chunk was written only in part, appends its
  /// remainder to `output`. Chunks of which nothing was written are removed from the batch, except that the
  /// first chunk is always kept.
  void trim_to_written(std::size_t written, std::vector<std::byte>& output);

  std::size_t chunk_count() const { return chunk_count_; }
  /// The total payload size, excluding chunk headers.
  std::size_t bytes() const;

 private:
  struct chunk {
    std::array<std::uint32_t, 4> header{};
    std::size_t bytes = 0;
    std::size_t end = 0;  // The index in `pieces_` after this chunk's last piece.
  };

  std::size_t chunk_limit_;
  std::array<chunk, max_chunks> chunks_{};
  std::size_t chunk_count_ = 0;
  std::array<piece, max_pieces> pieces_{};
  std::size_t piece_count_ = 0;
};

}  // namespace troupe::wire
