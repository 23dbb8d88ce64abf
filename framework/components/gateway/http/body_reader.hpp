// Reads a request body within the gateway's limits on size, time and memory.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/task.hpp>

#include "gateway/http/reply.hpp"
#include "gateway/http/upload_window.hpp"
#include "http/port/client_request.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// An encoded request message. It is shared because the worker pool may decode it.
using message_ptr = std::shared_ptr<const std::string>;

/// The tasks throw `request_failure` if the body is too large, too slow or malformed, or does not fit in the
/// client's memory budget. Only one of them may run at a time.
class body_reader {
 public:
  /// The arguments must outlive this object.
  body_reader(http::client_request& request, const options& config)
      : request_(request), config_(config), max_message_bytes_(config.max_body_bytes) {}

  /// Lowers the limit on the size of a message from `gateway.max_body_bytes`.
  void limit_message_size(std::size_t max_bytes) { max_message_bytes_ = max_bytes; }
  /// Declares that the body holds only one message, so that flow control need not pace it.
  void expect_one_message() { has_one_message_ = true; }
  /// Treats the body as base64, in which padding may occur more than once.
  void enable_base64() { is_base64_ = true; }

  /// Reads the whole body as one message.
  task<std::string> read_all();
  /// Reads a message of exactly `size` bytes.
  task<std::string> read_exactly(std::size_t size);
  /// Reads up to `size` bytes, which must be few. It returns fewer only at the end of the body.
  task<std::string> read_prefix(std::size_t size);
  /// Returns the bytes that have arrived, or an empty string at the end of the body.
  task<std::string> read_some();
  /// Returns the next line without its newline, or nullopt at the end of the body.
  task<std::optional<std::string>> read_line();
  /// Waits until the body has unread bytes, and returns false if it ends instead. `deadline` may be `never`.
  task<bool> wait_for_input(time_point deadline);
  /// The limits on size and memory apply to the decompressed message, which may also be only a multiple of
  /// the size of `compressed`.
  task<std::string> decompress(std::string compressed);
  /// Returns the size to pass to `client_request::convert` for decoding `message`. Compressed messages cost
  /// their sender little, so they leave the event loop at a smaller size.
  std::size_t decoding_cost(const std::string& message) const {
    return message.size() * (max_expanded_bytes_ ? 8 : 1);
  }
  /// Returns the limit on the latest message as Cap'n Proto, which bounds the work that few bytes can cause.
  std::size_t max_decoded_bytes() const { return max_expanded_bytes_ ? 2 * *max_expanded_bytes_ : SIZE_MAX; }
  static request_failure expands_too_much();

  /// Returns the deadline for something that the client starts to send now.
  time_point next_deadline() const;

 private:
  std::string_view peek();
  void consume(std::size_t size);
  /// Consumes bytes as they were received, and lets the receive window grow.
  void consume_received(std::size_t size);
  /// Appends to `buffer` until it has `size` bytes or the body ends. Sets `deadline` if it is empty and the
  /// function must wait.
  task<> fill(std::string& buffer, std::size_t size, std::optional<time_point>& deadline);
  void reserve_message(std::size_t bytes);
  /// Reads up to `size` bytes, and reserves memory for them. If `is_size_known` is false, `size` is only a
  /// bound.
  task<std::string> read_reserved(std::size_t size, bool is_size_known);
  /// Errors: those of `http::gunzip`.
  task<result<std::string>> decompress_within(message_ptr compressed, std::size_t max_bytes);
  request_failure too_large() const;

  http::client_request& request_;
  const options& config_;
  std::size_t max_message_bytes_;
  std::optional<upload_window> window_;  // set for a request stream over HTTP/2
  bool has_one_message_ = false;
  bool is_base64_ = false;
  std::optional<std::size_t> max_expanded_bytes_;  // set if the latest message was compressed
  std::string undecoded_;                          // up to three characters of base64
  std::string decoded_;
  std::size_t decoded_offset_ = 0;  // the consumed part of `decoded_`
};

}  // namespace troupe::gateway
