#include <algorithm>
#include <array>
#include <cstring>
#include <limits>
#include <utility>

#include <troupe/detail/wire/message.hpp>

namespace troupe::wire {

namespace {

/// If a message fails validation, Cap'n Proto may traverse only as many words as the message has, plus this
/// many. The extra words are needed because decoding the request or reply header reads some words more than
/// once.
constexpr std::uint64_t envelope_traversal_words = 1024;

std::uint64_t traversal_limit(message_defect defect, std::size_t words) {
  return defect == message_defect::none ? std::numeric_limits<std::uint64_t>::max()
                                        : words + envelope_traversal_words;
}

}  // namespace

message::message(frame received, const frame_limits& limits)
    : frame_(std::move(received)),
      defect_(validate(frame_.words, limits.max_nesting_depth)),
      reader_(kj::arrayPtr(frame_.words.data(), frame_.words.size()),
              {.traversalLimitInWords = traversal_limit(defect_, frame_.words.size()),
               .nestingLimit = limits.max_nesting_depth}),
      root_(reader_.getRoot<idl::Frame>()) {}

frame_kind message::kind() const {
  switch (root_.which()) {
    case idl::Frame::HELLO:
      return frame_kind::hello;
    case idl::Frame::WELCOME:
      return frame_kind::welcome;
    case idl::Frame::REJECTION:
      return frame_kind::rejection;
    case idl::Frame::REQUEST:
      return frame_kind::request;
    case idl::Frame::REPLY:
      return frame_kind::reply;
    case idl::Frame::CANCEL:
      return frame_kind::cancel;
    case idl::Frame::PING:
      return frame_kind::ping;
    case idl::Frame::PONG:
      return frame_kind::pong;
    case idl::Frame::GO_AWAY:
      return frame_kind::go_away;
    case idl::Frame::LOAD_QUERY:
      return frame_kind::load_query;
    case idl::Frame::LOAD_RESPONSE:
      return frame_kind::load_response;
    case idl::Frame::ITEM:
      return frame_kind::item;
    case idl::Frame::CREDIT:
      return frame_kind::credit;
  }
  return frame_kind::unknown;
}

std::optional<attempt_id> peek_attempt(std::span<const capnp::word> received) {
  if (received.empty()) return std::nullopt;
  // The segment table starts with the number of segments minus one, and the size of the first segment.
  std::array<std::uint32_t, 2> table{};
  std::memcpy(table.data(), received.data(), sizeof table);
  const auto table_words = (std::size_t{table[0]} + 1) / 2 + 1;
  if (received.size() <= table_words) return std::nullopt;
  const kj::ArrayPtr<const capnp::word> segment(
      received.data() + table_words, std::min<std::size_t>(table[1], received.size() - table_words));
  std::optional<attempt_id> attempt;
  // Ignore errors here. A malformed message is reported once it has been received completely.
  (void)catch_kj_errors("malformed partial message", [&] {
    capnp::SegmentArrayMessageReader reader(kj::arrayPtr(&segment, 1));
    const auto root = reader.getRoot<idl::Frame>();
    if (root.isReply()) attempt = attempt_id{root.getReply().getAttemptId()};
    if (root.isItem()) attempt = attempt_id{root.getItem().getAttemptId()};
  });
  return attempt;
}

}  // namespace troupe::wire
