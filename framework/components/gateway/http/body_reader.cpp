#include "gateway/http/body_reader.hpp"

#include <algorithm>
#include <utility>

#include <troupe/combinators.hpp>

#include "gateway/http/base64.hpp"
#include "http/codec/gzip.hpp"
#include "runtime/clock.hpp"

namespace troupe::gateway {

namespace {

// Envoy has the same ratio. The allowance admits small messages of padding, as in gRPC's own tests.
constexpr std::size_t max_compression_ratio = 100, decompression_allowance = 512u << 10;

request_failure invalid_base64() {
  return error{code::invalid_argument, "the request body is not valid base64"};
}

/// Removes the complete groups of four characters from `text`, and returns their bytes.
std::string take_base64_groups(std::string& text) {
  const auto complete_size = text.size() / 4 * 4;
  std::string bytes;
  for (std::size_t begin = 0; begin < complete_size;) {
    const auto padding = text.find('=', begin);
    const auto end = padding < complete_size ? (padding / 4 + 1) * 4 : complete_size;
    const auto part = decode_base64(text.substr(begin, end - begin));
    if (!part) throw invalid_base64();
    bytes += *part;
    begin = end;
  }
  text.erase(0, complete_size).shrink_to_fit();
  return bytes;
}

}  // namespace

std::string_view body_reader::peek() {
  auto& exchange = request_.exchange();
  if (!is_base64_) return exchange.peek_body();
  if (decoded_offset_ == decoded_.size()) {
    const auto text = exchange.peek_body();
    undecoded_ += text;
    consume_received(text.size());
    take_base64_groups(undecoded_).swap(decoded_);
    decoded_offset_ = 0;
    if (!undecoded_.empty() && exchange.is_body_complete()) throw invalid_base64();
  }
  return std::string_view(decoded_).substr(decoded_offset_);
}

void body_reader::consume(std::size_t size) {
  if (is_base64_)
    decoded_offset_ += size;
  else
    consume_received(size);
}

void body_reader::consume_received(std::size_t size) {
  auto& exchange = request_.exchange();
  exchange.consume(size);
  request_.hold_input(size);
  if (has_one_message_ || request_.head().version != http::version::http_2) return;
  const auto now = runtime::now();
  if (!window_) window_.emplace(request_.account().memory, now);
  if (window_->on_consumed(size, now)) exchange.widen_window(window_->size());
}

time_point body_reader::next_deadline() const { return runtime::now() + config_.body_timeout; }

task<bool> body_reader::wait_for_input(time_point deadline) {
  while (peek().empty()) {
    if (request_.exchange().is_body_complete()) co_return false;
    const auto arrived =
        co_await with_timeout(deadline - runtime::now(), request_.body_arrived.wait()).result();
    if (!arrived)
      throw request_failure(408, {code::deadline_exceeded, "the request body did not arrive within " +
                                                               format_duration(config_.body_timeout)});
  }
  co_return true;
}

task<> body_reader::fill(std::string& buffer, std::size_t size, std::optional<time_point>& deadline) {
  while (buffer.size() < size) {
    if (const auto part = peek().substr(0, size - buffer.size()); !part.empty()) {
      buffer += part;
      consume(part.size());
      continue;
    }
    if (request_.exchange().is_body_complete()) co_return;
    if (!deadline) deadline = next_deadline();
    co_await wait_for_input(*deadline);
  }
}

void body_reader::reserve_message(std::size_t bytes) {
  succeed_or_fail(http::reserve(*request_.memory(), bytes, "the request was not read"));
}

// Memory is reserved only after the first 32 KiB have arrived, so that a client cannot tie it up just by
// declaring a large size. An unauthenticated peer's message reserves nothing, and can be evicted until it is
// complete.
task<std::string> body_reader::read_reserved(std::size_t size, bool is_size_known) {
  max_expanded_bytes_.reset();
  std::string message;
  std::optional<time_point> deadline;  // most bodies arrive with their headers, and need none
  auto capacity = std::min(size, http::max_small_message_bytes);
  while (true) {
    co_await fill(message, capacity, deadline);
    if (message.size() < capacity || capacity == size) co_return message;
    capacity = is_size_known ? size : std::min(size, 2 * capacity);
    if (has_one_message_) request_.exchange().widen_window(size);
    if (request_.account().is_unauthenticated) continue;
    reserve_message(capacity);
    message.reserve(capacity);
  }
}

request_failure body_reader::too_large() const {
  return {413,
          {code::resource_exhausted,
           "the request body, or one of its messages, exceeds " + std::to_string(max_message_bytes_) +
               " bytes" + (max_message_bytes_ == config_.max_body_bytes ? " (gateway.max_body_bytes)" : "")}};
}

request_failure body_reader::expands_too_much() {
  return {413,
          {code::resource_exhausted, "a compressed message expands to more than " +
                                         std::to_string(max_compression_ratio) +
                                         " times its size; send it uncompressed"}};
}

task<std::string> body_reader::read_all() {
  const auto length = request_.head().content_length;
  if (length > max_message_bytes_) throw too_large();
  auto body = co_await read_reserved(length.value_or(max_message_bytes_ + 1), length.has_value());
  if (body.size() > max_message_bytes_) throw too_large();
  co_return body;
}

task<std::string> body_reader::read_exactly(std::size_t size) {
  if (size > max_message_bytes_) throw too_large();
  auto message = co_await read_reserved(size, true);
  if (message.size() < size)
    throw request_failure(error{code::invalid_argument, "the request body ends in the middle of a message"});
  co_return message;
}

task<std::string> body_reader::read_prefix(std::size_t size) {
  std::string prefix;
  std::optional<time_point> deadline;
  co_await fill(prefix, size, deadline);
  co_return prefix;
}

task<std::string> body_reader::read_some() {
  constexpr std::size_t max_chunk_bytes = 64u << 10;
  co_await wait_for_input(next_deadline());
  std::string chunk(peek().substr(0, max_chunk_bytes));
  consume(chunk.size());
  co_return chunk;
}

task<std::optional<std::string>> body_reader::read_line() {
  std::string line;
  while (true) {
    const bool has_input = co_await wait_for_input(next_deadline());
    if (!has_input && line.empty()) co_return std::nullopt;
    if (!has_input) co_return line;  // the last line may lack a newline
    const auto input = peek();
    const auto part = input.substr(0, input.find('\n'));
    const bool is_complete = part.size() < input.size();
    line += part;
    consume(part.size() + (is_complete ? 1 : 0));
    if (line.size() > max_message_bytes_) throw too_large();
    succeed_or_fail(http::reserve(*request_.memory(), line.capacity(), http::stream_cancelled));
    if (is_complete) co_return line;
  }
}

task<result<std::string>> body_reader::decompress_within(message_ptr compressed, std::size_t max_bytes) {
  const auto bytes = compressed->size() + max_bytes;
  reserve_message(bytes);
  request_.hold_input(std::min(bytes, http::max_small_message_bytes));
  co_await request_.yield_if_busy();
  co_return co_await request_.convert(bytes, [compressed, max_bytes, reserved = request_.memory()] {
    return http::gunzip(*compressed, max_bytes);
  });
}

task<std::string> body_reader::decompress(std::string compressed) {
  const auto input = std::make_shared<const std::string>(std::move(compressed));
  max_expanded_bytes_ = decompression_allowance + max_compression_ratio * input->size();
  const auto limit = std::min(*max_expanded_bytes_, max_message_bytes_);
  // The size that the data declares is wrong if the data is forged, or consists of several gzip members.
  for (auto max_bytes = std::min(http::declared_gunzip_size(*input), limit);; max_bytes = limit) {
    auto message = co_await decompress_within(input, max_bytes);
    if (message || message.error().code != code::resource_exhausted)
      co_return value_or_fail(std::move(message));
    if (max_bytes < limit) continue;
    throw std::max(limit, http::declared_gunzip_size(*input)) < max_message_bytes_ ? expands_too_much()
                                                                                   : too_large();
  }
}

}  // namespace troupe::gateway
