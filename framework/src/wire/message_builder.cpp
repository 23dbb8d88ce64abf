#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <utility>

#include <troupe/detail/wire/message_builder.hpp>

namespace troupe::wire {

namespace {

// Each new segment doubles a message's capacity up to this size, and adds 25% beyond it.
constexpr std::uint32_t max_doubling_words = (64u << 10) / sizeof(capnp::word);

}  // namespace

void message_builder::free_deleter::operator()(capnp::word* words) const noexcept { std::free(words); }

message_builder::segment_ptr message_builder::allocate_zeroed(std::size_t words) {
  auto* const buffer = static_cast<capnp::word*>(std::calloc(words, sizeof(capnp::word)));
  if (buffer == nullptr) throw std::bad_alloc();
  return segment_ptr(buffer);
}

kj::ArrayPtr<capnp::word> message_builder::allocateSegment(capnp::uint min_words) {
  if (allocated_words_ == 0 && min_words <= first_words_) {
    allocated_words_ = first_words_;
    return {first_segment_, first_words_};
  }
  const auto growth_words = allocated_words_ <= max_doubling_words ? std::max(allocated_words_, first_words_)
                                                                   : allocated_words_ / 4;
  const auto words = std::max(min_words, growth_words);
  heap_segments_ =
      std::make_unique<heap_segment>(heap_segment{allocate_zeroed(words), std::move(heap_segments_)});
  allocated_words_ += words;
  return {heap_segments_->words.get(), words};
}

}  // namespace troupe::wire
