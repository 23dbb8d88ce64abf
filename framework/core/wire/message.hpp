// The contents of a frame, as it is sent and as it is received. idl/troupe/call.capnp is the specification.
//
//   fixed header | text | extension | payload
//
// Only the header is always present. The extension and the payload are separate Cap'n Proto messages. The
// codec of each kind of frame gives these parts their meaning: hello.hpp, call.hpp, stream.hpp or
// control_frames.hpp.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <capnp/any.h>
#include <capnp/serialize.h>

#include <troupe/detail/pool_allocator.hpp>
#include <troupe/ids.hpp>
#include <troupe/result.hpp>

#include "wire/frame.hpp"
#include "wire/kj_errors.hpp"
#include "wire/message_builder.hpp"
#include "wire/reader_guard.hpp"
#include "wire/validation.hpp"

namespace troupe::wire {

// --- Fixed headers -------------------------------------------------------------------------------------

static_assert(std::endian::native == std::endian::little, "the headers are sent as they are in memory");

/// The numbers are part of the wire format.
enum class frame_kind : std::uint8_t {
  hello,
  welcome,
  rejection,
  request,
  reply,
  cancel,
  ping,
  pong,
  go_away,
  load_query,
  load_response,
  item,
  credit,
  sync,
  unknown,  // A kind that this release does not support.
};

/// The number of kinds that every peer knows. A later kind goes only to a peer whose handshake announces it.
inline constexpr std::uint8_t mandatory_frame_kinds = 14;
inline constexpr auto known_frame_kinds = static_cast<std::uint8_t>(frame_kind::unknown);

/// The start of every header, and the whole header of most kinds of frames. The default of each field that
/// follows it must be 0.
struct common_header {
  static constexpr std::uint16_t has_extension = 1, admit_cycle = 2, opens_stream = 4, is_last_item = 8,
                                 headers_follow = 16, is_background = 32;

  frame_kind kind = frame_kind::unknown;
  std::uint8_t words = 0;  // The size of the whole header, to which a later release may append fields.
  std::uint16_t flags = 0;
  std::uint32_t text_bytes = 0;
  std::uint64_t id = 0;  // The attempt id, or the number of a ping.
};

struct request_header {
  common_header common{frame_kind::request};
  std::uint64_t call = 0, service_key = 0, interface_id = 0, remaining_micros = 0;
  std::uint64_t trace_high = 0, trace_low = 0, span = 0;
  std::uint32_t redirect_threshold = 0, stream_credit = 0, sent_micros = 0, chain_age_micros = 0;
  std::uint16_t ordinal = 0, origin_hash = 0;
  std::uint8_t attempt_number = 0, criticality = 0, shedding_priority = 0, trace_flags = 0;
};

/// The header of a reply or a load response.
struct reply_header {
  common_header common{frame_kind::reply};
  float in_flight = 0, connection_in_flight = 0;
  std::uint32_t workers = 0;
  std::uint16_t load_flags = 0, method = 0;
  std::uint32_t queue_micros = 0, service_micros = 0, service_age_micros = 0;
  float concurrency = 0;
  std::uint32_t request_queue_micros = 0, request_execution_micros = 0, request_suspended_micros = 0;
  std::uint32_t stream_credit = 0;
  std::uint32_t long_run_service_micros = 0;
  float long_waits = 0;
};

struct load_query_header {
  common_header common{frame_kind::load_query};
  std::uint16_t method = 0, reserved[3]{};
};

struct credit_header {
  common_header common{frame_kind::credit};
  std::uint32_t bytes = 0, reserved = 0;
};

static_assert(sizeof(common_header) == 16 && sizeof(request_header) == 96 && sizeof(reply_header) == 72 &&
              sizeof(load_query_header) == 24 && sizeof(credit_header) == 24);

// --- Sending -------------------------------------------------------------------------------------------

constexpr std::size_t words_for(std::size_t bytes) {
  return (bytes + sizeof(capnp::word) - 1) / sizeof(capnp::word);
}

/// A message to send. It holds a copy of the header, and refers to the other parts.
class outgoing_message {
 public:
  /// Fills in the sizes and the `has_extension` flag of `header`, which is one of the structs above.
  template <class Header>
  explicit outgoing_message(Header header, std::string_view text = {}, segment_list extension = {},
                            segment_list payload = {})
      : text_(text), extension_(extension), payload_(payload) {
    static_assert(std::is_trivially_copyable_v<Header> && sizeof header <= sizeof header_);
    measure(common_of(header), sizeof header);
    std::memcpy(header_.data(), &header, sizeof header);
  }

  frame_kind kind() const { return static_cast<frame_kind>(header_.front()); }
  /// The size that `frame_limits::max_message_size` limits. It excludes the frame header.
  std::size_t words() const { return words_; }
  std::size_t frame_bytes() const { return header_bytes + words_ * sizeof(capnp::word); }

  /// The head is the frame up to the segments of its payload.
  std::size_t head_bytes() const { return header_bytes + head_words_ * sizeof(capnp::word); }
  /// REQUIRES: `output` points to `head_bytes` zeros.
  void write_head(std::byte* output) const;
  void append_head(std::vector<std::byte>& output) const;
  segment_list payload() const { return payload_; }

 private:
  static common_header& common_of(common_header& header) { return header; }
  static common_header& common_of(auto& header) { return header.common; }
  static std::size_t table_words(segment_list segments) {
    return segments.size() == 0 ? 0 : segments.size() / 2 + 1;
  }
  static std::size_t words_in(segment_list segments) {
    std::size_t words = 0;
    for (const auto& segment : segments) words += segment.size();
    return words;
  }
  void measure(common_header& common, std::size_t header_size) {
    common.words = static_cast<std::uint8_t>(words_for(header_size));
    common.text_bytes = static_cast<std::uint32_t>(text_.size());
    if (extension_.size() > 0) common.flags |= common_header::has_extension;
    header_size_ = header_size;
    head_words_ = common.words + words_for(text_.size()) + table_words(extension_) + words_in(extension_) +
                  table_words(payload_);
    words_ = head_words_ + words_in(payload_);
  }

  std::array<std::byte, sizeof(request_header)> header_;
  std::string_view text_;
  segment_list extension_, payload_;
  std::size_t header_size_ = 0;
  std::size_t head_words_ = 0;  // everything before the segments of the payload
  std::size_t words_ = 0;
};

inline std::span<const std::byte> bytes_of(kj::ArrayPtr<const capnp::word> segment) {
  return std::as_bytes(std::span(segment.begin(), segment.size()));
}

/// Appends the message as a complete frame.
void append_frame(std::vector<std::byte>& output, const outgoing_message& message);

/// Copies the message into a new frame, for delivery within the process.
frame copy_to_frame(const outgoing_message& message);

// --- Receiving -----------------------------------------------------------------------------------------

/// Returns the common header at the start of a message, which may be incomplete and is not validated.
/// Returns a header of the kind `unknown` if `received` is too short.
common_header peek_header(std::span<const capnp::word> received);

/// Returns the attempt id of a partially received reply or stream item, and nullopt for other messages.
std::optional<attempt_id> peek_attempt(std::span<const capnp::word> received);

/// A received frame that has been validated.
class message : public detail::pool_allocated {
 public:
  /// Throws `kj::Exception` if the frame is malformed. Use `open` to get an error instead.
  message(frame received, const frame_limits& limits);
  message(const message&) = delete;
  message& operator=(const message&) = delete;

  frame_kind kind() const { return common_.kind; }
  const common_header& common() const { return common_; }
  /// The fields that an earlier release has not sent are 0.
  /// REQUIRES: `Header` is the header of this kind of frame.
  template <class Header>
  Header header() const {
    Header fields;
    if (const auto sent = common_.words * sizeof(capnp::word); sent < sizeof fields) [[unlikely]]
      std::memcpy(static_cast<void*>(&fields), frame_.words.data(), sent);
    else
      std::memcpy(static_cast<void*>(&fields), frame_.words.data(), sizeof fields);
    return fields;
  }
  std::string_view text() const {
    return {reinterpret_cast<const char*>(frame_.words.data() + common_.words), common_.text_bytes};
  }
  bool has_extension() const { return extension_ != nullptr; }
  /// These return a null pointer if the part is absent. Reading throws `kj::Exception` if it is malformed.
  capnp::AnyPointer::Reader extension() const;
  capnp::AnyPointer::Reader payload() const {
    return payload_ != nullptr ? payload_->getRoot<capnp::AnyPointer>() : capnp::AnyPointer::Reader();
  }

  /// Returns the problem that validation found in the payload, or `none`. Such a message can still be opened,
  /// so that only its call fails and not the whole connection. Cap'n Proto's traversal limit applies only to
  /// defective payloads: reading much more data than the message's size throws `kj::Exception`.
  message_defect defect() const { return defect_; }
  std::size_t bytes() const { return frame_.words.size_bytes(); }
  /// The underlying frame. A copy of it can be opened again later.
  const frame& source_frame() const { return frame_; }
  /// Applies `guard_reader` to a part of the payload. The copy lives as long as this object.
  void guard(capnp::AnyPointer::Reader& part) { guarded_ = guard_reader(part); }

 private:
  frame frame_;
  common_header common_;
  message_defect defect_ = message_defect::none;
  std::unique_ptr<capnp::FlatArrayMessageReader> extension_;
  capnp::MessageReader* payload_ = nullptr;  // one of the two readers below, or null
  kj::ArrayPtr<const capnp::word> only_segment_;
  std::optional<capnp::SegmentArrayMessageReader> segment_reader_;
  std::unique_ptr<capnp::FlatArrayMessageReader> table_reader_;
  guarded_copy guarded_;
};
using message_ptr = std::unique_ptr<message>;

/// Validates a frame and opens it for reading. The result is a `message`, or another `Holder` type that
/// contains one and is constructed from `(received, limits, args...)`. Returns `invalid_argument` if the
/// frame is malformed.
template <class Holder = message, class... Args>
result<std::unique_ptr<Holder>> open(frame received, const frame_limits& limits, Args&&... args) {
  try {
    return std::make_unique<Holder>(std::move(received), limits, std::forward<Args>(args)...);
  } catch (const kj::Exception& exception) {
    return error_of("malformed frame", exception);
  }
}

}  // namespace troupe::wire
