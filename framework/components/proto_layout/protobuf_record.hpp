// The varints and records of protobuf's wire format, and the rule for unknown fields that both codecs follow.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <kj/debug.h>

namespace troupe::proto_layout {

inline void append_varint(std::string& output, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) output += static_cast<char>(value | 0x80);
  output += static_cast<char>(value);
}

/// Throws `kj::Exception`. With `KJ_REQUIRE`, the functions below would be too large to be inlined.
[[noreturn]] void throw_malformed(const char* reason);

/// Removes the first `size` bytes from `input` and returns them. Throws `kj::Exception` if it has fewer.
inline std::string_view take_bytes(std::string_view& input, std::uint64_t size) {
  if (size > input.size()) throw_malformed("a field is truncated");
  const std::string_view taken(input.data(), size);
  input.remove_prefix(size);
  return taken;
}

/// Throws `kj::Exception` if `input` does not start with a varint.
inline std::uint64_t take_varint(std::string_view& input) {
  std::uint64_t value = 0;
  for (unsigned shift = 0; shift < 64; shift += 7) {
    const auto byte = static_cast<std::uint8_t>(take_bytes(input, 1).front());
    value |= std::uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return value;
  }
  throw_malformed("a varint is too long");
}

inline constexpr int max_message_levels = 100;  // the default of libprotobuf's parser

enum class wire_type : std::uint8_t { varint, fixed64, delimited, start_group, end_group, fixed32 };

/// One occurrence of a field.
struct protobuf_record {
  std::uint32_t number = 0;
  wire_type type = wire_type::varint;
  std::string_view payload{};  // without the tag and the length
  std::string_view whole{};
};

/// Removes a tag or a length from `input`. Throws `kj::Exception` if it exceeds 32 bits or 5 bytes, because
/// other parsers would cut it and see another field, or would reject a message that contains it.
inline std::uint32_t take_varint32(std::string_view& input) {
  if (!input.empty() && static_cast<std::uint8_t>(input.front()) < 0x80)
    return static_cast<std::uint8_t>(take_bytes(input, 1).front());
  const auto size = input.size();
  const auto value = take_varint(input);
  if (value >> 32 != 0 || size - input.size() > 5) throw_malformed("a field has an invalid tag or length");
  return static_cast<std::uint32_t>(value);
}

/// Removes the records of the group `number` and its end from `input`. They are at the nesting `level`.
void skip_group(std::string_view& input, int level, std::uint32_t number);

/// Removes a record from `input`, which is at the nesting `level`. `group` is the number of the group that
/// may end here. Throws `kj::Exception` if the record is malformed.
[[gnu::always_inline]] inline protobuf_record take_record(std::string_view& input, int level,
                                                          std::uint32_t group = 0) {
  if (level > max_message_levels) throw_malformed("the message is nested too deeply");
  const auto* const start = input.data();
  const auto tag = take_varint32(input);
  const auto number = tag >> 3;
  const auto type = static_cast<wire_type>(tag & 7);
  if (number == 0 || type > wire_type::fixed32) throw_malformed("a field has an invalid tag");
  const std::uint32_t length = type == wire_type::delimited ? take_varint32(input) : 0;
  const auto* const payload = input.data();
  switch (type) {
    case wire_type::varint:
      take_varint(input);
      break;
    case wire_type::delimited:
      take_bytes(input, length);
      break;
    case wire_type::fixed32:
    case wire_type::fixed64:
      take_bytes(input, type == wire_type::fixed32 ? 4 : 8);
      break;
    case wire_type::start_group:
      skip_group(input, level + 1, number);
      break;
    case wire_type::end_group:
      if (number != group) throw_malformed("a group ends that has not begun");
  }
  return {number, type, {payload, input.data()}, {start, input.data()}};
}

/// Throws `kj::Exception` unless `bytes` are complete records for which `is_known` returns false. A known
/// field among them would replace the value that the sender has seen, and perhaps checked.
void require_unknown_fields(std::string_view bytes, const auto& is_known) {
  while (!bytes.empty()) {
    const auto field = take_record(bytes, 1);
    KJ_REQUIRE(!is_known(field), "a message has a known field among its unknown fields", field.number);
  }
}

}  // namespace troupe::proto_layout
