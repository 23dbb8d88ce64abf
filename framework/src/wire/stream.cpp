#include <algorithm>
#include <cstring>
#include <utility>

#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/detail/wire/stream.hpp>

namespace troupe::wire {

namespace {

/// From here on copying an item costs more than a buffer of its own.
constexpr std::size_t long_words = 1024;
/// A frame's header, and the table of one segment.
constexpr std::size_t preamble_bytes = 2 * sizeof(capnp::word);
/// Beside a sync's message: the root, the item, the list's end.
constexpr std::size_t sync_words = 16;

}  // namespace

item_envelope::item_envelope(attempt_id of, std::size_t usual)
    : usual_(usual), item_(initRoot<idl::Frame>().initItem()) {
  item_.setAttemptId(of.value);
}

kj::ArrayPtr<capnp::word> item_envelope::allocateSegment(capnp::uint least) {
  const bool is_first = allocated_ == 0;
  const auto words = std::max<std::size_t>({least, is_first ? usual_ : allocated_, short_words});
  allocated_ += words;
  if (is_first && words == short_words) return {scratch_.data(), scratch_.size()};
  if (is_first && words >= long_words) {
    frame_.resize(preamble_bytes + words * sizeof(capnp::word));
    return {reinterpret_cast<capnp::word*>(frame_.data() + preamble_bytes), words};
  }
  more_.push_back(std::make_unique<capnp::word[]>(words));
  return {more_.back().get(), words};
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

std::vector<std::byte> item_envelope::whole_frame() {
  auto whole = take_frame();
  if (whole.empty()) append_frame(whole, *this);
  return whole;
}

std::vector<std::vector<std::byte>> readdressed(std::span<const std::byte> frames, attempt_id to) {
  std::vector<std::vector<std::byte>> made;
  for (auto& each : frames_in(frames)) {
    const auto whole = frames.first(header_bytes + each.words.size_bytes());
    frames = frames.subspan(whole.size());
    auto& one = made.emplace_back(whole.begin(), whole.end());
    const auto* const words = reinterpret_cast<const std::byte*>(each.words.data());
    const message old(std::move(each), {});
    // The attempt's id is the first thing that an item says of itself.
    const auto said = capnp::AnyStruct::Reader(old.root().getItem()).getDataSection();
    const auto at = reinterpret_cast<const std::byte*>(said.begin()) - words;
    std::memcpy(one.data() + header_bytes + at, &to.value, sizeof to.value);
  }
  return made;
}

result<item> read_item(const message& from) {
  item said;
  const auto whole = catching_kj("an item that cannot be read", [&] {
    const auto root = from.root().getItem();
    said = {{root.getAttemptId()}, root.getContent(), root.getLast()};
  });
  if (!whole) return whole.error();
  return said;
}

void write(capnp::MessageBuilder& to, const credit& what) {
  auto said = to.initRoot<idl::Frame>().initCredit();
  said.setAttemptId(what.of.value);
  said.setBytes(what.bytes);
}

result<credit> read_credit(const message& from) {
  credit said;
  const auto whole = catching_kj("a credit that cannot be read", [&] {
    const auto root = from.root().getCredit();
    said = {{root.getAttemptId()}, root.getBytes()};
  });
  if (!whole) return whole.error();
  return said;
}

sync_frame::sync_frame(std::span<const std::byte> message)
    : message_(static_cast<capnp::uint>(message.size() / sizeof(capnp::word) + sync_words)) {
  message_.initRoot<idl::Frame>().initItem().getContent().setAs<capnp::Data>(
      kj::arrayPtr(reinterpret_cast<const kj::byte*>(message.data()), message.size()));
}

result<std::span<const std::byte>> read_sync(const message& from) {
  const auto one = read_item(from);
  if (!one) return one.error();
  if (one->of) return {code::invalid_argument, "an item of a stream, and not of a sync"};
  std::span<const std::byte> said;
  const auto whole = catching_kj("a sync's message that cannot be read", [&] {
    const auto bytes = one->content.getAs<capnp::Data>();
    said = {reinterpret_cast<const std::byte*>(bytes.begin()), bytes.size()};
  });
  if (!whole) return whole.error();
  return said;
}

}  // namespace troupe::wire
