#include "wire/message.hpp"

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

#include <kj/debug.h>

#include "wire/malloc_thresholds.hpp"

namespace troupe::wire {

namespace {

constexpr std::size_t word_bytes = sizeof(capnp::word);
/// Cap'n Proto may traverse only as many words of a defective payload as it has, plus this many.
constexpr std::uint64_t extra_traversal_words = 1024;
constexpr std::uint64_t no_traversal_limit = std::numeric_limits<std::uint64_t>::max();
/// Up to this size, it is cheaper to zero the space for a frame than to append its parts one by one.
constexpr std::size_t max_zeroed_frame_bytes = 1024;

/// Writes to memory that is zeroed and large enough.
struct byte_writer {
  void put(const void* source, std::size_t bytes) {
    std::memcpy(next, source, bytes);
    next += bytes;
  }
  void put_u32(std::size_t value) {
    const auto narrow = static_cast<std::uint32_t>(value);
    put(&narrow, sizeof narrow);
  }
  /// Writes the segment table of Cap'n Proto's stream framing, unless there is no segment.
  void put_table(segment_list segments) {
    if (segments.size() == 0) return;
    put_u32(segments.size() - 1);
    for (const auto& segment : segments) put_u32(segment.size());
    if (segments.size() % 2 == 0) put_u32(0);
  }
  void put_segments(segment_list segments) {
    for (const auto& segment : segments) put(segment.begin(), segment.size() * word_bytes);
  }

  std::byte* next;
};

void write_frame(std::byte* output, const outgoing_message& message) {
  message.write_head(output);
  byte_writer{output + message.head_bytes()}.put_segments(message.payload());
}

[[gnu::noinline]] void append_large_frame(std::vector<std::byte>& output, const outgoing_message& message) {
  const auto end = output.size() + message.frame_bytes();
  raise_malloc_thresholds_for(end);
  if (end > output.capacity()) output.reserve(std::max(end, 2 * output.size()));
  message.append_head(output);
  for (const auto& segment : message.payload()) {
    const auto bytes = bytes_of(segment);
    output.insert(output.end(), bytes.begin(), bytes.end());
  }
}

}  // namespace

// --- Sending -------------------------------------------------------------------------------------------

void outgoing_message::write_head(std::byte* output) const {
  byte_writer writer{output};
  writer.put_u32(words_);
  writer.put_u32(frame_magic);
  writer.put(header_.data(), header_size_);
  if (!text_.empty()) std::memcpy(writer.next, text_.data(), text_.size());
  writer.next += words_for(text_.size()) * word_bytes;
  writer.put_table(extension_);
  writer.put_segments(extension_);
  writer.put_table(payload_);
}

void outgoing_message::append_head(std::vector<std::byte>& output) const {
  write_head(&*output.insert(output.end(), head_bytes(), std::byte{}));
}

void append_frame(std::vector<std::byte>& output, const outgoing_message& message) {
  if (message.frame_bytes() > max_zeroed_frame_bytes) return append_large_frame(output, message);
  const auto offset = output.size();
  output.resize(offset + message.frame_bytes());
  write_frame(output.data() + offset, message);
}

frame copy_to_frame(const outgoing_message& message) {
  constexpr auto header_words = words_for(header_bytes);
  // With Clang, `capnp::word` cannot be copied, which `make_shared` does to zero an array.
  auto storage = std::make_shared_for_overwrite<capnp::word[]>(header_words + message.words());
  std::fill_n(reinterpret_cast<std::byte*>(storage.get()), message.head_bytes(), std::byte{0});
  write_frame(reinterpret_cast<std::byte*>(storage.get()), message);
  const auto* const first = storage.get() + header_words;
  return {std::move(storage), {first, message.words()}};
}

// --- Receiving -----------------------------------------------------------------------------------------

common_header peek_header(std::span<const capnp::word> received) {
  common_header common;
  if (received.size_bytes() < sizeof common) return common;
  std::memcpy(static_cast<void*>(&common), received.data(), sizeof common);
  common.kind = std::min(common.kind, frame_kind::unknown);
  return common;
}

std::optional<attempt_id> peek_attempt(std::span<const capnp::word> received) {
  const auto common = peek_header(received);
  if (common.kind != frame_kind::reply && common.kind != frame_kind::item) return std::nullopt;
  return attempt_id{common.id};
}

message::message(frame received, const frame_limits& limits)
    : frame_(std::move(received)), common_(peek_header(frame_.words)) {
  const auto text_end = common_.words + words_for(common_.text_bytes);
  KJ_REQUIRE(common_.words * word_bytes >= sizeof common_ && text_end <= frame_.words.size(),
             "the header is too short, or does not fit into the frame");
  auto rest = frame_.words.subspan(text_end);
  const int depth = limits.max_nesting_depth;
  if ((common_.flags & common_header::has_extension) != 0) {
    const auto extension_defect = validate(rest, depth);
    KJ_REQUIRE(extension_defect == message_defect::none, "the extension is invalid",
               describe(extension_defect).data());
    extension_ = std::make_unique<capnp::FlatArrayMessageReader>(
        kj::arrayPtr(rest.data(), rest.size()), capnp::ReaderOptions{no_traversal_limit, depth});
    rest = rest.subspan(static_cast<std::size_t>(extension_->getEnd() - rest.data()));
  }
  if (rest.empty()) return;
  defect_ = validate(rest, depth);
  const auto traversal_limit =
      defect_ == message_defect::none ? no_traversal_limit : rest.size() + extra_traversal_words;
  const capnp::ReaderOptions options{traversal_limit, depth};
  if (const auto segment = only_segment_of(rest)) {
    only_segment_ = {segment->data(), segment->size()};
    payload_ = &segment_reader_.emplace(kj::arrayPtr(&only_segment_, 1), options);
  } else {
    table_reader_ =
        std::make_unique<capnp::FlatArrayMessageReader>(kj::arrayPtr(rest.data(), rest.size()), options);
    payload_ = table_reader_.get();
  }
}

capnp::AnyPointer::Reader message::extension() const {
  return extension_ ? extension_->getRoot<capnp::AnyPointer>() : capnp::AnyPointer::Reader();
}

}  // namespace troupe::wire
