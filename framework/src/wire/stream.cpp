#include <algorithm>
#include <cstring>
#include <utility>

#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/detail/wire/stream.hpp>

namespace troupe::wire {

namespace {

/// A stream item of at least this many 8-byte words is built directly in its own frame buffer, which is
/// cheaper than building it elsewhere and copying it.
constexpr std::size_t min_in_place_words = 1024;
/// The size of a frame header plus the segment table of a single-segment message.
constexpr std::size_t preamble_bytes = 2 * sizeof(capnp::word);
/// The words that a `sync_frame` needs in addition to the membership message that it wraps: the root struct,
/// the `Item` struct and padding.
constexpr std::size_t sync_overhead_words = 16;

}  // namespace

item_envelope::item_envelope(attempt_id attempt, std::size_t size_hint)
    : size_hint_(size_hint), item_(initRoot<idl::Frame>().initItem()) {
  item_.setAttemptId(attempt.value);
}

kj::ArrayPtr<capnp::word> item_envelope::allocateSegment(capnp::uint min_words) {
  const bool is_first = allocated_words_ == 0;
  const auto words =
      std::max<std::size_t>({min_words, is_first ? size_hint_ : allocated_words_, scratch_words});
  allocated_words_ += words;
  if (is_first && words == scratch_words) return {scratch_.data(), scratch_.size()};
  if (is_first && words >= min_in_place_words) {
    frame_.resize(preamble_bytes + words * sizeof(capnp::word));
    return {reinterpret_cast<capnp::word*>(frame_.data() + preamble_bytes), words};
  }
  heap_segments_.push_back(std::make_unique<capnp::word[]>(words));
  return {heap_segments_.back().get(), words};
}

std::vector<std::byte> item_envelope::take_frame() {
  const auto segments = getSegmentsForOutput();
  if (frame_.empty() || segments.size() != 1) return {};
  std::vector<std::byte> preamble;
  append_preamble(preamble, *this);
  std::copy(preamble.begin(), preamble.end(), frame_.begin());
  frame_.resize(preamble_bytes + segments[0].size() * sizeof(capnp::word));
  return std::move(frame_);
}

std::vector<std::byte> item_envelope::take_or_copy_frame() {
  auto serialized = take_frame();
  if (serialized.empty()) append_frame(serialized, *this);
  return serialized;
}

std::vector<std::vector<std::byte>> readdress_items(std::span<const std::byte> frames,
                                                    attempt_id new_attempt) {
  std::vector<std::vector<std::byte>> copies;
  for (auto& item_frame : frames_in(frames)) {
    const auto original_bytes = frames.first(header_bytes + item_frame.words.size_bytes());
    frames = frames.subspan(original_bytes.size());
    auto& copy = copies.emplace_back(original_bytes.begin(), original_bytes.end());
    const auto* const words = reinterpret_cast<const std::byte*>(item_frame.words.data());
    const message original(std::move(item_frame), {});
    // The attempt id is the first field in the item's data section.
    const auto data_section = capnp::AnyStruct::Reader(original.root().getItem()).getDataSection();
    const auto offset = reinterpret_cast<const std::byte*>(data_section.begin()) - words;
    std::memcpy(copy.data() + header_bytes + offset, &new_attempt.value, sizeof new_attempt.value);
  }
  return copies;
}

result<item> read_item(const message& source) {
  item parsed;
  const auto status = catch_kj_errors("malformed stream item", [&] {
    const auto root = source.root().getItem();
    parsed = {{root.getAttemptId()}, root.getContent(), root.getLast()};
  });
  if (!status) return status.error();
  return parsed;
}

void write(capnp::MessageBuilder& builder, const credit& grant) {
  auto fields = builder.initRoot<idl::Frame>().initCredit();
  fields.setAttemptId(grant.attempt.value);
  fields.setBytes(grant.bytes);
}

result<credit> read_credit(const message& source) {
  credit parsed;
  const auto status = catch_kj_errors("malformed credit frame", [&] {
    const auto root = source.root().getCredit();
    parsed = {{root.getAttemptId()}, root.getBytes()};
  });
  if (!status) return status.error();
  return parsed;
}

sync_frame::sync_frame(std::span<const std::byte> message)
    : message_(static_cast<capnp::uint>(message.size() / sizeof(capnp::word) + sync_overhead_words)) {
  message_.initRoot<idl::Frame>().initItem().getContent().setAs<capnp::Data>(
      kj::arrayPtr(reinterpret_cast<const kj::byte*>(message.data()), message.size()));
}

result<std::span<const std::byte>> read_sync(const message& source) {
  const auto sync_item = read_item(source);
  if (!sync_item) return sync_item.error();
  if (sync_item->attempt)
    return {code::invalid_argument, "expected a membership sync message, but received a stream item"};
  std::span<const std::byte> payload;
  const auto status = catch_kj_errors("malformed membership sync message", [&] {
    const auto bytes = sync_item->content.getAs<capnp::Data>();
    payload = {reinterpret_cast<const std::byte*>(bytes.begin()), bytes.size()};
  });
  if (!status) return status.error();
  return payload;
}

}  // namespace troupe::wire
