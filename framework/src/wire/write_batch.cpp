#include "wire/write_batch.hpp"

#include <algorithm>

#include "wire/chunks.hpp"

namespace troupe::wire {

void write_batch::add_frames(piece frames) {
  all_[pieces_++] = frames;
  each_[chunks_++] = {.bytes = frames.size(), .end = pieces_};
}

void write_batch::begin_chunk(std::uint32_t number, std::uint32_t message_words) {
  auto& begun = each_[chunks_++];
  all_[pieces_++] = std::as_bytes(std::span(begun.head));
  begun = {.head = {1, chunk_magic, number, message_words}, .end = pieces_};
}

void write_batch::add(piece words) {
  auto& to = each_[chunks_ - 1];
  all_[pieces_++] = words;
  to.head[0] += static_cast<std::uint32_t>(words.size() / sizeof(capnp::word));
  to.bytes += words.size();
  to.end = pieces_;
}

void write_batch::keep_begun(std::size_t taken, std::vector<std::byte>& out) {
  std::size_t begun = 0;
  std::size_t at = 0;
  do {
    for (; at < each_[begun].end; ++at) {
      const auto rest = all_[at].subspan(std::min(taken, all_[at].size()));
      taken -= all_[at].size() - rest.size();
      out.insert(out.end(), rest.begin(), rest.end());
    }
  } while (++begun < chunks_ && taken > 0);
  chunks_ = begun;
  pieces_ = at;
}

std::size_t write_batch::bytes() const {
  std::size_t sum = 0;
  for (std::size_t i = 0; i < chunks_; ++i) sum += each_[i].bytes;
  return sum;
}

}  // namespace troupe::wire
