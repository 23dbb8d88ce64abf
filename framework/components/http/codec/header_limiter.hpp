// Shortens oversized header fields in the frames of an HTTP/2 peer, before nghttp2 reads them.
//
// nghttp2 ends the whole connection if one name or value exceeds 64 KiB. After this filter, such a string has
// exactly `replacement_bytes`, so the session can fail only its stream. The string still exceeds HPACK's
// dynamic table, so both peers' tables stay the same (RFC 7541, section 4.4). Malformed input is passed on,
// for nghttp2 to reject. Memory is bounded by one frame and one string. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::http {

class header_limiter {
 public:
  /// A string whose encoding is longer than this is replaced by its start, padded with spaces to this size.
  static constexpr std::size_t replacement_bytes = 62u << 10;

  /// `deliver` receives the filtered input.
  explicit header_limiter(std::function<void(std::string_view)> deliver) : deliver_(std::move(deliver)) {}

  void receive(std::string_view input);

 private:
  /// Passes on the frames at the start of `input` that need no change, and removes them.
  void pass_plain_frames(std::string_view& input);
  /// Handles `frame_`, which is complete, and is a part of a header block with several frames.
  void filter_frame();
  /// Moves the complete integers and strings of `unparsed_` to `filtered_`.
  void filter_fields();
  void send_frame(std::uint8_t type, std::uint8_t flags, std::string_view payload);

  std::function<void(std::string_view)> deliver_;
  std::size_t passing_bytes_ = 0;  // the rest of a frame that needs no change
  std::string frame_;              // the start of the next frame
  std::string stream_id_;          // as on the wire; empty outside a header block with several frames
  std::string unparsed_, filtered_;
  int strings_left_ = 0;             // in the current field
  std::uint64_t skipped_bytes_ = 0;  // the rest of a replaced string
};

}  // namespace troupe::http
