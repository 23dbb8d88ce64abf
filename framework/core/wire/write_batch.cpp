#include "wire/write_batch.hpp"

#include <algorithm>

#include "wire/chunks.hpp"

namespace troupe::wire {

void write_batch::add_frames(piece frames) {
  pieces_[piece_count_++] = frames;
  chunks_[chunk_count_++] = {.bytes = frames.size(), .end = piece_count_};
}

void write_batch::begin_chunk(std::uint32_t number, std::uint32_t message_words) {
  auto& new_chunk = chunks_[chunk_count_++];
  pieces_[piece_count_++] = std::as_bytes(std::span(new_chunk.header));
  new_chunk = {.header = {1, chunk_magic, number, message_words}, .end = piece_count_};
}

void write_batch::add(piece words) {
  auto& current_chunk = chunks_[chunk_count_ - 1];
  pieces_[piece_count_++] = words;
  current_chunk.header[0] += static_cast<std::uint32_t>(words.size() / sizeof(capnp::word));
  current_chunk.bytes += words.size();
  current_chunk.end = piece_count_;
}

void write_batch::trim_to_written(std::size_t written, std::vector<std::byte>& output) {
  std::size_t started_chunks = 0;
  std::size_t piece_index = 0;
  do {
    for (; piece_index < chunks_[started_chunks].end; ++piece_index) {
      const auto rest = pieces_[piece_index].subspan(std::min(written, pieces_[piece_index].size()));
      written -= pieces_[piece_index].size() - rest.size();
      output.insert(output.end(), rest.begin(), rest.end());
    }
  } while (++started_chunks < chunk_count_ && written > 0);
  chunk_count_ = started_chunks;
  piece_count_ = piece_index;
}

std::size_t write_batch::bytes() const {
  std::size_t sum = 0;
  for (std::size_t i = 0; i < chunk_count_; ++i) sum += chunks_[i].bytes;
  return sum;
}

}  // namespace troupe::wire
