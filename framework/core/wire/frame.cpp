#include "wire/frame.hpp"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <string>

#include <troupe/detail/pool_allocator.hpp>
#include <troupe/detail/sanitizers.hpp>

#include "base/format_bytes.hpp"
#include "wire/chunks.hpp"
#include "wire/hello.hpp"
#include "wire/receive_buffer.hpp"

namespace troupe::wire {

namespace {

// A receive buffer (slab) of this size fits any frame that is not sent in chunks. A larger one is released
// once its frame is complete. Otherwise the connection would hold the memory until it closes.
constexpr std::size_t slab_bytes = max_unchunked_bytes;
constexpr std::size_t min_read_bytes = 4 << 10;
// A connection uses slabs of this size until a read leaves less than `min_read_bytes` free.
constexpr std::size_t initial_slab_bytes = 2 * min_read_bytes;
// Receive buffers (slabs) are not reused under ThreadSanitizer, which does not understand memory fences and
// would report the reuse as a data race.
constexpr bool slabs_are_reused = !TROUPE_HAS_TSAN;
// Frames up to this size are copied into memory from `pool_allocator`.
constexpr std::size_t max_pooled_frame_bytes = 1984;

std::uint32_t load_u32(const std::byte* source) {
  std::uint32_t value;
  std::memcpy(&value, source, sizeof value);
  return value;
}

frame copy_frame(const void* message, std::size_t words) {
  const auto bytes = words * sizeof(capnp::word);
  auto copy = bytes <= max_pooled_frame_bytes ? std::allocate_shared_for_overwrite<capnp::word[]>(
                                                    detail::pool_allocator<capnp::word>(), words)
                                              : std::make_shared_for_overwrite<capnp::word[]>(words);
  std::memcpy(static_cast<void*>(copy.get()), message, bytes);
  const capnp::word* const first = copy.get();
  return {std::move(copy), {first, words}};
}

constexpr std::string_view http_error_response =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"
    "This port uses Troupe's binary protocol, not HTTP. Use `troupe call` to call its services.\n";

/// Returns true if the bytes in place of a frame header look like an HTTP request. "PRI" starts the HTTP/2
/// preface.
bool looks_like_http(const std::byte* first) {
  const std::string_view text(reinterpret_cast<const char*>(first), header_bytes);
  for (const std::string_view method :
       {"GET /", "HEAD /", "POST /", "PUT /", "PATCH /", "DELETE /", "OPTIONS ", "PRI * "})
    if (text.starts_with(method.substr(0, header_bytes))) return true;
  return false;
}

}  // namespace

frame_splitter::frame_splitter(const frame_limits& limits, sender initial_state)
    : limits_(limits), sender_state_(initial_state), min_slab_bytes_(initial_slab_bytes) {}
frame_splitter::~frame_splitter() = default;

void frame_splitter::complete_handshake() {
  sender_state_ = sender::established;
  chunks_ = std::make_unique<chunk_reader>(limits_);
}

std::span<std::byte> frame_splitter::read_buffer() {
  is_reading_chunk_ = chunk_remaining_ > 0;
  if (is_reading_chunk_) {
    // A chunk is usually followed by another, so read the next header too and save a system call.
    const bool has_header_space = capacity_ - end_ >= chunk_header_bytes;
    return chunks_->read_buffer(chunk_remaining_ + (has_header_space ? chunk_header_bytes : 0));
  }
  if (slabs_are_reused && start_ == end_ && slab_ && slab_.use_count() == 1) {
    // A use count of 1 means that no frame refers to the buffer, so it can be reused. The fence makes sure
    // that other threads' last reads of those frames happen before the buffer is overwritten.
    std::atomic_thread_fence(std::memory_order_acquire);
    start_ = end_ = 0;
    if (capacity_ < min_slab_bytes_) slab_ = nullptr;
  }
  const auto pending = end_ - start_;
  // Allocate the buffer for a large frame at its full size, because growing it would leave copies in memory.
  // Pages become resident only when written. The extra `min_read_bytes` avoid a reallocation for the last
  // read.
  const auto needed_bytes =
      pending_frame_bytes_ > slab_bytes ? pending_frame_bytes_ + min_read_bytes : pending_frame_bytes_;
  if (!slab_ || capacity_ - end_ < min_read_bytes || capacity_ - start_ < needed_bytes)
    reallocate_slab(needed_bytes);
  // If another chunk of a large message is likely to follow, read only the chunk's header. The next read can
  // then put the chunk's payload directly into the buffer of that message.
  const bool expects_chunk_header = pending == 0 && chunks_ != nullptr && chunks_->bytes() > 0;
  // Limit the size of a read, so that a connection that reaches a memory limit is paused before it overshoots
  // by much.
  return {bytes() + end_, expects_chunk_header ? chunk_header_bytes : std::min(capacity_ - end_, slab_bytes)};
}

void frame_splitter::reallocate_slab(std::size_t min_capacity) {
  const auto pending = end_ - start_;
  const auto capacity =
      (std::max({min_slab_bytes_, min_capacity, pending + min_read_bytes}) + 7) & ~std::size_t{7};
  auto new_slab = allocate_receive_buffer(capacity / sizeof(capnp::word));
  if (pending > 0) std::memcpy(new_slab.get(), bytes() + start_, pending);
  slab_ = std::move(new_slab);
  capacity_ = capacity;
  start_ = 0;
  end_ = pending;
}

result<void> frame_splitter::commit(std::size_t size, std::vector<frame>& frames) {
  if (is_reading_chunk_)
    commit_chunk_and_header(size, frames);
  else
    end_ += size;
  if (capacity_ - end_ < min_read_bytes && !is_handshake_pending()) min_slab_bytes_ = slab_bytes;
  pending_frame_bytes_ = 0;
  while (end_ - start_ >= header_bytes) {
    const auto* header_start = bytes() + start_;
    const header next{load_u32(header_start), load_u32(header_start + 4)};
    const bool is_chunk = next.magic == chunk_magic && chunks_ != nullptr;
    const auto consumed = is_chunk ? take_chunk(frames) : take_frame(next, frames);
    if (!consumed) return consumed.error();
    if (!*consumed) break;
  }
  // Release an oversized buffer now, because the connection may stay idle and never read again.
  if (capacity_ > slab_bytes && start_ > 0) reallocate_slab(0);
  return {};
}

result<bool> frame_splitter::take_frame(const header& frame_header, std::vector<frame>& frames) {
  if (frame_header.magic != frame_magic) {
    const bool is_http = sender_state_ == sender::handshake_pending && looks_like_http(bytes() + start_);
    if (is_http) error_reply_ = http_error_response;
    return error{code::invalid_argument,
                 std::string("the peer does not use Troupe's protocol") +
                     (is_http ? " (it sent an HTTP request)" : " (bad frame header)")};
  }
  if (frame_header.words == 0) return error{code::invalid_argument, "the peer sent an empty frame"};
  if (sender_state_ == sender::handshake_pending &&
      frame_header.words > max_hello_bytes / sizeof(capnp::word))
    return error{code::invalid_argument, "the peer did not begin with a hello (the first handshake message)"};
  if (frame_header.words > limits_.max_message_words())
    return error{code::resource_exhausted,
                 "the frame size is " + describe_oversize(frame_header.words, limits_)};
  const auto total = header_bytes + std::size_t{frame_header.words} * sizeof(capnp::word);
  if (end_ - start_ < total) {
    pending_frame_bytes_ = total;
    return false;
  }
  const auto* message = slab_.get() + (start_ + header_bytes) / sizeof(capnp::word);
  frames.push_back(total >= capacity_ / 4 * 3 ? frame{slab_, {message, frame_header.words}}
                                              : copy_frame(message, frame_header.words));
  start_ += total;
  return true;
}

result<bool> frame_splitter::take_chunk(std::vector<frame>& frames) {
  const auto* const head = bytes() + start_;
  if (end_ - start_ < chunk_header_bytes) return false;
  const auto size = chunks_->begin(
      {.words = load_u32(head), .number = load_u32(head + 8), .message_words = load_u32(head + 12)});
  if (!size) return size.error();
  chunk_remaining_ = *size;
  start_ += chunk_header_bytes;
  while (chunk_remaining_ > 0 && start_ < end_) {
    const auto destination = chunks_->read_buffer(std::min(chunk_remaining_, end_ - start_));
    std::memcpy(destination.data(), bytes() + start_, destination.size());
    start_ += destination.size();
    commit_chunk_bytes(destination.size(), frames);
  }
  // The rest of the chunk will be read directly into its message's buffer. Realign, because the next frame
  // must start on a word boundary.
  if (start_ == end_) start_ = end_ = (end_ + 7) & ~std::size_t{7};
  return true;
}

void frame_splitter::commit_chunk_and_header(std::size_t size, std::vector<frame>& frames) {
  const auto payload_bytes = std::min(size, chunk_remaining_);
  const auto head = chunks_->read_buffer(size).subspan(payload_bytes);
  if (!head.empty()) std::memcpy(bytes() + end_, head.data(), head.size());
  end_ += head.size();
  commit_chunk_bytes(payload_bytes, frames);
}

void frame_splitter::commit_chunk_bytes(std::size_t size, std::vector<frame>& frames) {
  chunk_remaining_ -= size;
  if (auto completed = chunks_->commit(size)) frames.push_back(std::move(*completed));
}

std::size_t frame_splitter::partial_bytes() const {
  return end_ - start_ + (chunks_ == nullptr ? 0 : chunks_->bytes());
}

void frame_splitter::filter_partial_messages(const partial_message_filter& keep) {
  if (chunks_ != nullptr) chunks_->filter(keep);
}

std::string describe_oversize(std::size_t words, const frame_limits& limits) {
  return format_bytes(words * sizeof(capnp::word)) + ", over the limit of " +
         format_bytes(limits.max_message_size) + " (connections.max_message_size)";
}

std::vector<frame> frames_in(std::span<const std::byte> appended) {
  std::vector<frame> frames;
  for (std::size_t offset = 0; offset < appended.size();) {
    const auto words = load_u32(appended.data() + offset);
    offset += header_bytes;
    frames.push_back(copy_frame(appended.data() + offset, words));
    offset += words * sizeof(capnp::word);
  }
  return frames;
}

}  // namespace troupe::wire
