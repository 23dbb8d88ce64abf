// The Cap'n Proto message into which the gateway decodes a request. It can be many times larger than the
// request, so it reserves its memory as it grows.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>

#include <capnp/dynamic.h>
#include <capnp/message.h>

#include "base/os/resource_limits.hpp"
#include "gateway/http/body_reader.hpp"

namespace troupe::gateway {

/// Lets small messages do without a further allocation.
struct inline_segment {
  std::array<capnp::word, 64> words{};
};

/// Throws `request_failure` if it exceeds `max_bytes` or its client's memory. It may outlive the request, and
/// move to another thread.
class decoded_message final : private inline_segment, public capnp::MallocMessageBuilder {
 public:
  decoded_message(http::client_request& request, std::size_t input_bytes, std::size_t max_bytes)
      : MallocMessageBuilder(kj::arrayPtr(words.data(), words.size())),
        node_memory_(input_bytes > http::max_small_message_bytes ? request.node_memory() : nullptr),
        input_bytes_(input_bytes),
        max_bytes_(max_bytes),
        memory_(request.account().memory) {}

  capnp::AnyPointer::Reader root() { return getRoot<capnp::AnyPointer>().asReader(); }
  capnp::DynamicStruct::Reader as(capnp::StructSchema schema) {
    return root().getAs<capnp::DynamicStruct>(schema);
  }
  std::size_t bytes() { return sizeInWords() * sizeof(capnp::word); }

  /// Reserves the worst case for the parser's index of the input.
  runtime::permit reserve_for_parsing() const {
    runtime::permit index(node_memory_);
    if (!node_memory_) return index;
    reserve(index, std::min(10 * input_bytes_, node_memory_->limit() / 4));
    os::release_free_memory_before_copying(index.size());
    return index;
  }

 private:
  static void reserve(runtime::permit& memory, std::size_t size) {
    succeed_or_fail(http::reserve(memory, size, "the message was not forwarded"));
  }

  kj::ArrayPtr<capnp::word> allocateSegment(capnp::uint min_words) override {
    const auto needed = allocated_bytes_ + min_words * sizeof(capnp::word);
    if (needed > max_bytes_) throw body_reader::expands_too_much();
    reserve(memory_, needed);
    const auto segment = MallocMessageBuilder::allocateSegment(min_words);
    allocated_bytes_ += segment.size() * sizeof(capnp::word);
    return segment;
  }

  const runtime::budget_ptr node_memory_;  // null for a small input
  const std::size_t input_bytes_, max_bytes_;
  runtime::permit memory_;
  std::size_t allocated_bytes_ = 0;
};

}  // namespace troupe::gateway
