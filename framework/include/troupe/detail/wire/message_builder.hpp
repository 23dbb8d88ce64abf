// A Cap'n Proto message builder whose first segment is provided by its owner. Further segments are allocated
// on the heap.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include <capnp/message.h>

namespace troupe::wire {

class message_builder final : public capnp::MessageBuilder {
 public:
  /// `first_segment` must be zeroed and must outlive the builder.
  explicit message_builder(kj::ArrayPtr<capnp::word> first_segment)
      : first_segment_(first_segment.begin()),
        first_words_(static_cast<std::uint32_t>(first_segment.size())) {}
  ~message_builder() override = default;

 private:
  struct free_deleter {
    void operator()(capnp::word* words) const noexcept;
  };
  using segment_ptr = std::unique_ptr<capnp::word[], free_deleter>;
  /// Heap segments form a linked list, which takes less space in the builder than a vector. Every request and
  /// reply has a builder, but few need a second segment.
  struct heap_segment {
    segment_ptr words;
    std::unique_ptr<heap_segment> previous;
  };

  static segment_ptr allocate_zeroed(std::size_t words);
  kj::ArrayPtr<capnp::word> allocateSegment(capnp::uint min_words) override;

  capnp::word* first_segment_;
  std::uint32_t first_words_;
  std::uint32_t allocated_words_ = 0;            // The total size of all segments, in words.
  std::unique_ptr<heap_segment> heap_segments_;  // The most recently allocated segment.
};

}  // namespace troupe::wire
