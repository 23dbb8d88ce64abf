#include "wire/message_builder.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include <troupe/detail/pool_allocator.hpp>

#include "wire/malloc_thresholds.hpp"
#include "wire/values/pending_blob.hpp"

namespace troupe::wire {

namespace {

// Each new segment doubles a message's capacity up to this size, and adds 25% beyond it.
constexpr std::uint32_t max_doubling_words = (64u << 10) / sizeof(capnp::word);
constexpr std::uint32_t default_first_words = 64;
// The largest block that `block_pool` reuses. A waiting request is not charged for more than this.
constexpr std::uint32_t max_reserved_words = (2u << 10) / sizeof(capnp::word);

/// Returns memory for a link and a segment of `words`, or null. It is zeroed, except for the bytes of a
/// pending blob. Those follow one word, the landing pad of the far pointer to the blob.
void* allocate_segment_block(std::size_t words) {
  constexpr auto blob_start = 2 * sizeof(capnp::word);
  const auto bytes = (1 + words) * sizeof(capnp::word), blob_end = blob_start + pending_blob_bytes;
  raise_malloc_thresholds_for(bytes);
  if (pending_blob_bytes == 0 || blob_end > bytes) return std::calloc(bytes, 1);
  auto* const block = static_cast<std::byte*>(std::malloc(bytes));
  if (block == nullptr) return nullptr;
  std::memset(block, 0, blob_start);
  std::memset(block + blob_end, 0, bytes - blob_end);
  return block;
}

}  // namespace

/// The segment's words follow this struct in memory.
struct message_builder::later_segment {
  later_segment* previous;
};

message_builder::~message_builder() noexcept {
  if (first_segment_ != nullptr)
    detail::block_pool::deallocate(first_segment_, first_words_ * sizeof(capnp::word));
  while (last_segment_ != nullptr) std::free(std::exchange(last_segment_, last_segment_->previous));
}

void message_builder::allocate_first_segment(std::uint32_t words) {
  const auto bytes = words * sizeof(capnp::word);
  first_segment_ = static_cast<capnp::word*>(std::memset(detail::block_pool::allocate(bytes), 0, bytes));
  first_words_ = words;
}

void message_builder::reserve(size_hint& hint) {
  hint_ = &hint;
  if (const auto words = hint.words(); first_segment_ == nullptr && words <= max_reserved_words)
    allocate_first_segment(words);
}

kj::ArrayPtr<capnp::word> message_builder::allocateSegment(capnp::uint min_words) {
  if (first_segment_ == nullptr)
    allocate_first_segment(hint_ != nullptr ? hint_->words() : default_first_words);
  // Cap'n Proto first asks for the root pointer alone.
  if (allocated_words_ == 0 && min_words <= first_words_)
    return {first_segment_, allocated_words_ = first_words_};
  const auto words =
      std::max(min_words, allocated_words_ <= max_doubling_words ? allocated_words_ : allocated_words_ / 4);
  static_assert(sizeof(later_segment) == sizeof(capnp::word));
  void* const block = allocate_segment_block(words);
  if (block == nullptr) throw std::bad_alloc();
  last_segment_ = ::new (block) later_segment{last_segment_};
  allocated_words_ += words;
  return {static_cast<capnp::word*>(block) + 1, words};
}

segment_list message_builder::segments() {
  const auto all = getSegmentsForOutput();
  if (hint_ == nullptr || all.size() == 0) return all;
  std::size_t words = 0;
  for (const auto& segment : all) words += segment.size();
  std::exchange(hint_, nullptr)->record(words);
  return all;
}

}  // namespace troupe::wire
