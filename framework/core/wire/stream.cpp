#include "wire/stream.hpp"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <utility>

#include "wire/kj_errors.hpp"
#include "wire/malloc_thresholds.hpp"

namespace troupe::wire {

namespace {

/// A stream item of at least this many 8-byte words is built directly in its own frame buffer, which is
/// cheaper than building it elsewhere and copying it.
constexpr std::size_t min_in_place_words = 1024;
/// The size of an item's frame without its only segment: both headers and the segment table.
constexpr std::size_t head_bytes = header_bytes + sizeof(common_header) + sizeof(capnp::word);

}  // namespace

kj::ArrayPtr<capnp::word> item_envelope::allocateSegment(capnp::uint min_words) {
  const bool is_first = allocated_words_ == 0;
  const auto words =
      std::max<std::size_t>({min_words, is_first ? expected_words_ : allocated_words_, scratch_words});
  allocated_words_ += words;
  if (is_first && words == scratch_words) return {scratch_.data(), scratch_.size()};
  raise_malloc_thresholds_for(words * sizeof(capnp::word));
  if (is_first && words >= min_in_place_words) {
    frame_.resize(head_bytes + words * sizeof(capnp::word));
    return {reinterpret_cast<capnp::word*>(frame_.data() + head_bytes), words};
  }
  heap_segments_.push_back(std::make_unique<capnp::word[]>(words));
  return {heap_segments_.back().get(), words};
}

std::vector<std::byte> item_envelope::take_frame() {
  const auto segments = getSegmentsForOutput();
  if (frame_.empty() || segments.size() != 1) return {};
  message().write_head(frame_.data());
  frame_.resize(head_bytes + segments[0].size() * sizeof(capnp::word));
  return std::move(frame_);
}

std::vector<std::byte> item_envelope::take_or_copy_frame() {
  auto serialized = take_frame();
  if (serialized.empty()) append_frame(serialized, message());
  return serialized;
}

std::vector<std::vector<std::byte>> readdress_items(std::span<const std::byte> frames,
                                                    attempt_id new_attempt) {
  std::vector<std::vector<std::byte>> copies;
  while (!frames.empty()) {
    std::uint32_t words = 0;
    std::memcpy(&words, frames.data(), sizeof words);
    const auto original = frames.first(header_bytes + words * sizeof(capnp::word));
    frames = frames.subspan(original.size());
    auto& copy = copies.emplace_back(original.begin(), original.end());
    std::memcpy(copy.data() + header_bytes + offsetof(common_header, id), &new_attempt.value,
                sizeof new_attempt.value);
  }
  return copies;
}

result<item> read_item(const message& source) {
  item parsed{{source.common().id}, {}, (source.common().flags & common_header::is_last_item) != 0};
  const auto status = catch_kj_errors("malformed stream item", [&] { parsed.content = source.payload(); });
  if (!status) return status.error();
  return parsed;
}

outgoing_message encode(const credit& grant) {
  return outgoing_message(
      credit_header{{.kind = frame_kind::credit, .id = grant.attempt.value}, grant.bytes});
}

credit read_credit(const message& source) {
  return {{source.common().id}, source.header<credit_header>().bytes};
}

}  // namespace troupe::wire
