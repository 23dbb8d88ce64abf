#include "http/codec/frame_monitor.hpp"

#include <algorithm>
#include <utility>

#include <nghttp2/nghttp2.h>

namespace troupe::http {

frame_monitor::frame_monitor(std::uint32_t max_concurrent_streams)
    : capacity_(2 * tokens_per_second +
                std::min(max_concurrent_streams, 10'000u) * tokens_per_response_frame),
      tokens_(capacity_),
      missing_payload_bytes_(NGHTTP2_CLIENT_MAGIC_LEN) {}

void frame_monitor::advance_to(time_point now) {
  const auto elapsed = now - std::exchange(last_refill_, now);
  tokens_ = std::min(capacity_, tokens_ + to_seconds(elapsed) * tokens_per_second);
}

std::string_view frame_monitor::take(std::string_view& input) {
  std::string_view piece;
  if (missing_payload_bytes_ > 0) {
    piece = input.substr(0, missing_payload_bytes_);
    input.remove_prefix(piece.size());
    missing_payload_bytes_ -= piece.size();
  } else {
    const auto copied =
        input.copy(frame_header_.data() + frame_header_bytes_, frame_header_.size() - frame_header_bytes_);
    input.remove_prefix(copied);
    frame_header_bytes_ += copied;
    if (frame_header_bytes_ < frame_header_.size()) return {};
    begin_frame();
    piece = {frame_header_.data(), frame_header_.size()};
  }
  if (missing_payload_bytes_ == 0 && ends_header_block_) header_block_start_ = never;
  return is_dropped_ ? std::string_view() : piece;
}

void frame_monitor::begin_frame() {
  // A frame starts with a 24-bit length, a type, flags and a 31-bit stream ID (RFC 9113, section 4.1).
  const auto byte_at = [this](std::size_t index) -> std::size_t {
    return static_cast<unsigned char>(frame_header_[index]);
  };
  frame_header_bytes_ = 0;
  missing_payload_bytes_ = byte_at(0) << 16 | byte_at(1) << 8 | byte_at(2);
  const auto type = byte_at(3);
  const auto stream_id = (byte_at(5) & 0x7f) << 24 | byte_at(6) << 16 | byte_at(7) << 8 | byte_at(8);
  if (type == NGHTTP2_HEADERS) last_opened_stream_ = std::max(last_opened_stream_, stream_id);
  // A reset of the wrong size, or inside a header block, goes to nghttp2, which ends the connection.
  const bool is_valid_reset =
      type == NGHTTP2_RST_STREAM && missing_payload_bytes_ == 4 && header_block_start_ == never;
  is_dropped_ = is_valid_reset && stream_id > last_opened_stream_;
  const bool has_headers = type == NGHTTP2_HEADERS || type == NGHTTP2_CONTINUATION;
  ends_header_block_ = has_headers && (byte_at(4) & NGHTTP2_FLAG_END_HEADERS) != 0;
  if (has_headers) header_block_start_ = std::min(header_block_start_, last_refill_);
  if (type != NGHTTP2_DATA || missing_payload_bytes_ == 0) tokens_ -= 1;
}

void frame_monitor::record_response_frame() {
  tokens_ = std::min(capacity_, tokens_ + tokens_per_response_frame);
}

bool frame_monitor::charge_headers(std::size_t decoded_bytes) {
  tokens_ -= static_cast<double>(decoded_bytes) / header_bytes_per_token;
  return tokens_ >= 0;
}

void frame_monitor::refund_headers(std::size_t decoded_bytes) {
  tokens_ = std::min(capacity_, tokens_ + static_cast<double>(decoded_bytes) / header_bytes_per_token);
}

}  // namespace troupe::http
