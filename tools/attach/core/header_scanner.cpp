#include "header_scanner.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <nghttp2/nghttp2.h>

namespace troupe::attach {

namespace {

constexpr std::size_t frame_header_bytes = 9, priority_bytes = 5;

}  // namespace

header_scanner::header_scanner(std::string name)
    : name_(std::move(name)), inflater_(nullptr, nghttp2_hd_inflate_del) {
  if (nghttp2_hd_inflater* created = nullptr; nghttp2_hd_inflate_new(&created) == 0) inflater_.reset(created);
}

std::vector<std::string> header_scanner::scan(std::string_view bytes) {
  const auto take = [&bytes](std::size_t count) {
    return std::exchange(bytes, bytes.substr(std::min(count, bytes.size()))).substr(0, count);
  };
  const auto byte_at = [this](std::size_t index) -> std::size_t {
    return static_cast<std::uint8_t>(frame_[index]);
  };
  std::vector<std::string> values;
  while (inflater_ && !bytes.empty()) {
    bytes_to_skip_ -= take(bytes_to_skip_).size();
    if (frame_.size() < frame_header_bytes) frame_ += take(frame_header_bytes - frame_.size());
    if (frame_.size() < frame_header_bytes) break;
    const auto length = byte_at(0) << 16 | byte_at(1) << 8 | byte_at(2), type = byte_at(3),
               flags = byte_at(4);
    if (type == NGHTTP2_HEADERS || type == NGHTTP2_CONTINUATION) {
      frame_ += take(frame_header_bytes + length - frame_.size());
      if (frame_.size() < frame_header_bytes + length) break;
      const bool is_padded = type == NGHTTP2_HEADERS && (flags & NGHTTP2_FLAG_PADDED) != 0 && length > 0;
      const bool has_priority = type == NGHTTP2_HEADERS && (flags & NGHTTP2_FLAG_PRIORITY) != 0;
      const auto prefix = std::min((is_padded ? 1u : 0u) + (has_priority ? priority_bytes : 0), length);
      const auto padding = std::min(is_padded ? byte_at(frame_header_bytes) : 0, length - prefix);
      inflate(std::string_view(frame_).substr(frame_header_bytes + prefix, length - prefix - padding),
              (flags & NGHTTP2_FLAG_END_HEADERS) != 0, values);
    } else {
      bytes_to_skip_ = length;
    }
    frame_.clear();
  }
  return values;
}

void header_scanner::inflate(std::string_view block, bool is_last, std::vector<std::string>& values) {
  for (int flags = NGHTTP2_HD_INFLATE_EMIT; (flags & NGHTTP2_HD_INFLATE_EMIT) != 0 || !block.empty();) {
    nghttp2_nv header{};
    const auto used =
        nghttp2_hd_inflate_hd2(inflater_.get(), &header, &flags,
                               reinterpret_cast<const std::uint8_t*>(block.data()), block.size(), is_last);
    if (used < 0) return inflater_.reset();
    block.remove_prefix(static_cast<std::size_t>(used));
    if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0 &&
        name_ == std::string_view(reinterpret_cast<const char*>(header.name), header.namelen))
      values.emplace_back(reinterpret_cast<const char*>(header.value), header.valuelen);
  }
  if (is_last) nghttp2_hd_inflate_end_headers(inflater_.get());
}

}  // namespace troupe::attach
