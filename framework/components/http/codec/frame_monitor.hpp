// The defense against floods of HTTP/2 frames, and against header blocks that never end.
//
// Each connection has a token bucket. Each frame from the client costs one token, unless it is a DATA frame
// with a payload. Each HEADERS or DATA frame of a response returns four. A client that gets responses thus
// never runs out, at any rate of requests, pings and window updates. Only frames that lead to no response
// drain the bucket. This one rule covers floods of SETTINGS, PING, PRIORITY, WINDOW_UPDATE, CONTINUATION,
// empty DATA and unknown frames (CVE-2019-9512 to CVE-2019-9518, CVE-2024-28182), and streams that are reset
// by the client (CVE-2023-44487) or that the client makes the server reset (CVE-2025-8671).
//
// HPACK lets a few bytes stand for large headers. Each KiB of decoded headers therefore costs a token too,
// which is returned when the request gets a response, unless that is a 431.
//
// The monitor finds the frame boundaries itself, because nghttp2 does not report the frames that it ignores.
//
// It also drops each RST_STREAM for a stream that was never opened. gRPC's C core sends those if a call times
// out before its headers are written. nghttp2 would close the connection, and fail the client's other calls.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <troupe/time.hpp>

namespace troupe::http {

class frame_monitor {
 public:
  /// A cancelled call costs two to four tokens, so a client can cancel at least 2,500 calls per second.
  static constexpr double tokens_per_second = 10'000;
  /// Covers the frames of a request, or the two window updates and the ping that a DATA frame can cause.
  static constexpr double tokens_per_response_frame = 4;
  static constexpr double header_bytes_per_token = 1024;

  /// The bucket holds the tokens of two seconds, plus those for `max_concurrent_streams` requests, up to
  /// 10,000.
  explicit frame_monitor(std::uint32_t max_concurrent_streams);

  /// Removes a frame header or a payload from the start of `input`, and returns the bytes to pass to nghttp2.
  /// Those are valid until the next call, and may be empty. All of the connection's input must pass through
  /// this function, starting with the preface.
  std::string_view take(std::string_view& input);
  /// Adds the tokens that have accrued. Call it whenever input arrives.
  void advance_to(time_point now);
  bool has_tokens() const { return tokens_ >= 0; }
  void record_response_frame();
  /// Returns false if the bucket has run out.
  [[nodiscard]] bool charge_headers(std::size_t decoded_bytes);
  void refund_headers(std::size_t decoded_bytes);

  /// Returns the time at which the incomplete header block started to arrive, or `never` between blocks.
  time_point header_block_start() const { return header_block_start_; }

 private:
  void begin_frame();

  double capacity_;
  double tokens_;
  time_point last_refill_{};

  std::array<char, 9> frame_header_{};
  std::size_t frame_header_bytes_ = 0;  // how much of `frame_header_` has arrived
  std::size_t missing_payload_bytes_;   // NOLINT(*-default-member-init): the value is a macro of nghttp2
  bool ends_header_block_ = false;      // describes the current frame
  bool is_dropped_ = false;             // describes the current frame
  std::size_t last_opened_stream_ = 0;
  time_point header_block_start_ = never;
};

}  // namespace troupe::http
