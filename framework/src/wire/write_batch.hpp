// Chunks that a connection is offered in one write. Those that it does not begin with stay where they are, so
// a short message overtakes them as if they had never been offered.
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
  static constexpr std::size_t chunks_max = 4;
  /// Heads included. Many short segments make a short chunk.
  static constexpr std::size_t pieces_max = 64;

  /// Of so many chunks at most: 1 to `chunks_max`.
  explicit write_batch(std::size_t most) : most_(most) {}
  /// Its pieces point into it.
  write_batch(const write_batch&) = delete;
  write_batch& operator=(const write_batch&) = delete;

  bool takes_chunk() const { return chunks_ < most_ && pieces_ + 2 <= pieces_max; }
  bool takes_piece() const { return pieces_ < pieces_max; }
  /// Whole frames, in place of a chunk. REQUIRES: takes_chunk.
  void add_frames(piece frames);
  /// Of the message of that number, which has so many words in all. REQUIRES: takes_chunk.
  void begin_chunk(std::uint32_t number, std::uint32_t message_words);
  /// To the chunk that was begun last: whole words. REQUIRES: takes_piece.
  void add(piece words);

  std::span<const piece> pieces() const { return {all_.data(), pieces_}; }
  /// The connection has taken so many bytes. What is left of the chunk that they end in, or else of the first
  /// one, is appended to `out`; the chunks behind it are not of this offer any more.
  void keep_begun(std::size_t taken, std::vector<std::byte>& out);

  std::size_t chunks() const { return chunks_; }
  /// Of all of them, without their heads.
  std::size_t bytes() const;

 private:
  struct chunk {
    std::array<std::uint32_t, 4> head{};
    std::size_t bytes = 0;
    std::size_t end = 0;  // of its pieces
  };

  std::size_t most_;
  std::array<chunk, chunks_max> each_{};
  std::size_t chunks_ = 0;
  std::array<piece, pieces_max> all_{};
  std::size_t pieces_ = 0;
};

}  // namespace troupe::wire
