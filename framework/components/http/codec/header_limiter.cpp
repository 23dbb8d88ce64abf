#include "http/codec/header_limiter.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "http/codec/nghttp2_helpers.hpp"

namespace troupe::http {

namespace {

constexpr std::size_t frame_head_bytes = 9;
constexpr std::size_t max_frame_payload_bytes = 16u << 10;  // the default of SETTINGS_MAX_FRAME_SIZE
constexpr std::uint8_t huffman_flag = 0x80;

std::uint8_t byte_at(std::string_view bytes, std::size_t index) {
  return static_cast<std::uint8_t>(bytes[index]);
}

std::size_t payload_bytes_of(std::string_view frame) {
  return std::size_t{byte_at(frame, 0)} << 16 | std::size_t{byte_at(frame, 1)} << 8 | byte_at(frame, 2);
}

/// An integer of RFC 7541, section 5.1.
struct hpack_integer {
  std::uint64_t value;
  std::size_t encoded_bytes;
};

/// Returns nothing if the integer is incomplete. One that is too long for nghttp2 ends early, with the value
/// 0.
std::optional<hpack_integer> read_hpack_integer(std::string_view bytes, unsigned prefix_bits) {
  const unsigned mask = (1u << prefix_bits) - 1;
  if (bytes.empty()) return std::nullopt;
  std::uint64_t value = byte_at(bytes, 0) & mask;
  if (value < mask) return hpack_integer{value, 1};
  for (std::size_t i = 1; i < bytes.size(); ++i) {
    if (i > 6) return hpack_integer{0, i};
    value += std::uint64_t{byte_at(bytes, i) & 0x7fu} << (7 * (i - 1));
    if (byte_at(bytes, i) < 0x80) return hpack_integer{value, i + 1};
  }
  return std::nullopt;
}

/// Returns a string of RFC 7541, section 5.2. REQUIRES: `bytes` has at least 127 bytes.
std::string encode_long_string(std::string_view bytes, std::uint8_t flag) {
  std::string encoded(1, static_cast<char>(flag | 0x7f));
  auto rest = bytes.size() - 0x7f;
  for (; rest >= 0x80; rest >>= 7) encoded += static_cast<char>(rest | 0x80);
  return (encoded += static_cast<char>(rest)) += bytes;
}

std::optional<std::string> decode_huffman(std::string_view bytes) {
  nghttp2_hd_inflater* created = nullptr;
  TROUPE_INVARIANT(nghttp2_hd_inflate_new(&created) == 0);
  const std::unique_ptr<nghttp2_hd_inflater, void (*)(nghttp2_hd_inflater*)> inflater(created,
                                                                                      nghttp2_hd_inflate_del);
  const auto field =
      '\1' + encode_long_string(bytes, huffman_flag);  // has the name of the first static entry
  nghttp2_nv decoded{};
  int flags = 0;
  const auto status = nghttp2_hd_inflate_hd2(
      created, &decoded, &flags, reinterpret_cast<const std::uint8_t*>(field.data()), field.size(), 1);
  if (status < 0 || (flags & NGHTTP2_HD_INFLATE_EMIT) == 0) return std::nullopt;
  return std::string(to_text(decoded.value, decoded.valuelen));
}

/// nghttp2 decodes only a string that ends with a whole symbol and up to seven one bits. A symbol has at most
/// 30 bits, so one of the last 30 cuts is valid.
std::string decode_huffman_prefix(std::string_view bytes) {
  for (std::size_t cut_bits = 0; cut_bits < 30; ++cut_bits) {
    std::string prefix(bytes.substr(0, bytes.size() - cut_bits / 8));
    prefix.back() = static_cast<char>(prefix.back() | ((1 << cut_bits % 8) - 1));
    if (auto text = decode_huffman(prefix)) return *std::move(text);
  }
  return "";
}

}  // namespace

void header_limiter::receive(std::string_view input) {
  while (!input.empty()) {
    if (frame_.empty()) pass_plain_frames(input);
    const auto fill_to = [&](std::size_t size) {
      const auto part = input.substr(0, size - std::min(size, frame_.size()));
      frame_ += part;
      input.remove_prefix(part.size());
      return frame_.size() >= size;
    };
    if (!fill_to(frame_head_bytes)) return;
    std::string_view head = frame_;
    pass_plain_frames(head);
    if (head.empty())
      frame_.clear();
    else if (fill_to(frame_head_bytes + payload_bytes_of(frame_)))
      filter_frame();
  }
}

void header_limiter::pass_plain_frames(std::string_view& input) {
  std::size_t end = passing_bytes_;
  for (; end + frame_head_bytes <= input.size();
       end += frame_head_bytes + payload_bytes_of(input.substr(end))) {
    const auto head = input.substr(end, frame_head_bytes);
    const bool is_in_block = stream_id_.empty()
                                 ? head[3] == NGHTTP2_HEADERS && (head[4] & NGHTTP2_FLAG_END_HEADERS) == 0
                                 : head[3] == NGHTTP2_CONTINUATION && head.ends_with(stream_id_);
    if (is_in_block && payload_bytes_of(head) <= max_frame_payload_bytes) break;
  }
  const auto plain = input.substr(0, end);
  passing_bytes_ = end - plain.size();
  input.remove_prefix(plain.size());
  if (!plain.empty()) deliver_(plain);
}

void header_limiter::filter_frame() {
  const auto frame = std::exchange(frame_, {});
  const auto flags = byte_at(frame, 4);
  auto payload = std::string_view(frame).substr(frame_head_bytes);
  if (frame[3] == NGHTTP2_HEADERS) {
    const bool is_padded = (flags & NGHTTP2_FLAG_PADDED) != 0;
    const std::size_t prefix = (is_padded ? 1u : 0u) + ((flags & NGHTTP2_FLAG_PRIORITY) != 0 ? 5u : 0u);
    const std::size_t padding = is_padded && !payload.empty() ? byte_at(payload, 0) : 0;
    if (prefix + padding > payload.size()) return deliver_(frame);
    payload = payload.substr(prefix, payload.size() - prefix - padding);
    stream_id_ = frame.substr(5, 4);
    send_frame(NGHTTP2_HEADERS, flags & NGHTTP2_FLAG_END_STREAM, "");
  }
  unparsed_ += payload;
  filter_fields();
  const bool is_last = (flags & NGHTTP2_FLAG_END_HEADERS) != 0;
  // A block that ends inside a replaced string must remain malformed.
  if (is_last) filtered_ += skipped_bytes_ > 0 ? "\x7f" : std::exchange(unparsed_, {});
  for (; filtered_.size() > max_frame_payload_bytes; filtered_.erase(0, max_frame_payload_bytes))
    send_frame(NGHTTP2_CONTINUATION, NGHTTP2_FLAG_NONE, {filtered_.data(), max_frame_payload_bytes});
  if (!is_last) return;
  send_frame(NGHTTP2_CONTINUATION, NGHTTP2_FLAG_END_HEADERS, std::exchange(filtered_, {}));
  stream_id_.clear();
  strings_left_ = 0;
  skipped_bytes_ = 0;
}

void header_limiter::filter_fields() {
  constexpr std::size_t decoded_prefix_bytes = 4096;
  std::string_view rest = unparsed_;
  const auto take = [&rest](std::uint64_t size) {
    const auto taken = rest.substr(0, static_cast<std::size_t>(std::min<std::uint64_t>(size, rest.size())));
    rest.remove_prefix(taken.size());
    return taken;
  };
  while (skipped_bytes_ -= take(skipped_bytes_).size(), !rest.empty()) {
    const auto first = byte_at(rest, 0);
    if (strings_left_ == 0) {
      // The kinds of RFC 7541, section 6: indexed, a literal for the table, a table size, and other literals.
      const unsigned prefix_bits = first >= 0x80 ? 7 : first >= 0x40 ? 6 : first >= 0x20 ? 5 : 4;
      const auto index = read_hpack_integer(rest, prefix_bits);
      if (!index) break;
      filtered_ += take(index->encoded_bytes);
      if (prefix_bits == 6 || prefix_bits == 4) strings_left_ = index->value == 0 ? 2 : 1;
      continue;
    }
    const auto size = read_hpack_integer(rest, 7);
    if (!size || rest.size() - size->encoded_bytes < std::min<std::uint64_t>(size->value, replacement_bytes))
      break;
    --strings_left_;
    if (size->value <= replacement_bytes) {
      filtered_ += take(size->encoded_bytes + size->value);
      continue;
    }
    const auto start = rest.substr(size->encoded_bytes, decoded_prefix_bytes);
    auto text = (first & huffman_flag) != 0 ? decode_huffman_prefix(start) : std::string(start);
    text.resize(replacement_bytes, ' ');
    filtered_ += encode_long_string(text, 0);
    skipped_bytes_ = size->encoded_bytes + size->value;
  }
  unparsed_ = std::string(rest);
}

void header_limiter::send_frame(std::uint8_t type, std::uint8_t flags, std::string_view payload) {
  std::string frame{0, static_cast<char>(payload.size() >> 8), static_cast<char>(payload.size()),
                    static_cast<char>(type), static_cast<char>(flags)};
  deliver_((frame += stream_id_) += payload);
}

}  // namespace troupe::http
