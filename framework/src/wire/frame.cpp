#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <string>

#include <capnp/serialize.h>

#include <troupe/detail/wire/pool_allocator.hpp>
#include <troupe/wire/frame.hpp>

#include "base/format_bytes.hpp"
#include "wire/chunks.hpp"
#include "wire/hello.hpp"
#include "wire/receive_buffer.hpp"

namespace troupe::wire {

namespace {

constexpr std::size_t slab_bytes = 64 << 10;
constexpr std::size_t least_space = 4 << 10;
// ThreadSanitizer knows no fences: for it a slab is never written to again.
#ifdef __SANITIZE_THREAD__
constexpr bool slabs_are_reused = false;
#else
constexpr bool slabs_are_reused = true;
#endif
// A slab that one long frame made larger than this is not kept for the next: a link would hold it for life.
constexpr std::size_t slab_kept_bytes = whole_bytes_max;
// Copies up to this size use the per-thread free lists.
constexpr std::size_t recycled_frame_bytes = 512;

constexpr std::array all_limits = {
    option_of<&frame_limits::max_message_size>(
        "max_message_size", between(1 << 10, 4.0 * (1 << 30)).with_unit("bytes"), "The longest message."),
    option_of<&frame_limits::max_nesting_depth>("max_nesting_depth", between(8, 1024),
                                                "The deepest nesting of structs and lists."),
};
static_assert(covers_all_members<frame_limits>(all_limits));

std::size_t least_slab(frame_splitter::sender who) {
  return who == frame_splitter::sender::handshake_pending ? 2 * least_space : slab_bytes;
}

std::uint32_t load_u32(const std::byte* from) {
  std::uint32_t value;
  std::memcpy(&value, from, sizeof value);
  return value;
}

void store_header(std::byte* to, std::size_t words) {
  const auto length = static_cast<std::uint32_t>(words);
  std::memcpy(to, &length, 4);
  std::memcpy(to + 4, &frame_magic, 4);
}

frame copy_of(const void* message, std::size_t words) {
  const auto bytes = words * sizeof(capnp::word);
  auto copy = bytes <= recycled_frame_bytes ? std::allocate_shared_for_overwrite<capnp::word[]>(
                                                  recycling_allocator<capnp::word>(), words)
                                            : std::make_shared_for_overwrite<capnp::word[]>(words);
  std::memcpy(static_cast<void*>(copy.get()), message, bytes);
  const capnp::word* const first = copy.get();
  return {std::move(copy), {first, words}};
}

constexpr std::string_view http_refusal =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"
    "This port speaks Troupe's own protocol, and not HTTP. The command `troupe call` calls what is served "
    "here.\n";

/// Of the first bytes of a header. HTTP/2 begins with PRI.
bool begins_as_http(const std::byte* first) {
  const std::string_view text(reinterpret_cast<const char*>(first), header_bytes);
  for (const std::string_view method :
       {"GET /", "HEAD /", "POST /", "PUT /", "PATCH /", "DELETE /", "OPTIONS ", "PRI * "})
    if (text.starts_with(method.substr(0, header_bytes))) return true;
  return false;
}

}  // namespace

option_list<frame_limits> frame_limits::list() { return {"connections.frames", all_limits}; }

frame_splitter::frame_splitter(const frame_limits& limits, sender who) : limits_(limits), who_(who) {}
frame_splitter::~frame_splitter() = default;

void frame_splitter::complete_handshake(feature_set agreed) {
  who_ = sender::established;
  if (agreed.has(feature::chunks)) chunks_ = std::make_unique<chunk_reader>(limits_);
}

std::span<std::byte> frame_splitter::read_buffer() {
  into_chunk_ = chunk_left_ > 0;
  if (into_chunk_) {
    // Behind it there mostly is another one, whose head is worth no read of its own.
    const bool takes_head = capacity_ - fill_ >= chunk_head_bytes;
    return chunks_->room(chunk_left_ + (takes_head ? chunk_head_bytes : 0));
  }
  if (slabs_are_reused && start_ == fill_ && slab_ && slab_.use_count() == 1) {
    // The count says that every frame is gone; the fence makes their last reads happen before our writes.
    std::atomic_thread_fence(std::memory_order_acquire);
    start_ = fill_ = 0;
    if (capacity_ < least_slab(who_)) slab_ = nullptr;
  }
  const auto pending = fill_ - start_;
  // A long frame is allocated once, because growing would leave copies behind. The kernel provides its pages
  // as they are written. `least_space` keeps the last read from moving it.
  const auto wanted = wanted_ > slab_kept_bytes ? wanted_ + least_space : wanted_;
  if (!slab_ || capacity_ - fill_ < least_space || capacity_ - start_ < wanted) make_room(wanted);
  // Behind a chunk there mostly is another one, whose bytes belong elsewhere.
  const bool is_head = pending == 0 && chunks_ != nullptr && chunks_->bytes() > 0;
  // Reads are short, so that the owner can pause the link close to a memory limit.
  return {bytes() + fill_, is_head ? chunk_head_bytes : std::min(capacity_ - fill_, slab_kept_bytes)};
}

void frame_splitter::make_room(std::size_t wanted) {
  const auto pending = fill_ - start_;
  const auto capacity = (std::max({least_slab(who_), wanted, pending + least_space}) + 7) & ~std::size_t{7};
  auto fresh = allocate_receive_buffer(capacity / sizeof(capnp::word));
  if (pending > 0) std::memcpy(fresh.get(), bytes() + start_, pending);
  slab_ = std::move(fresh);
  capacity_ = capacity;
  start_ = 0;
  fill_ = pending;
}

result<void> frame_splitter::commit(std::size_t size, std::vector<frame>& out) {
  if (into_chunk_)
    took_chunk_and_head(size, out);
  else
    fill_ += size;
  wanted_ = 0;
  while (fill_ - start_ >= header_bytes) {
    const auto* from = bytes() + start_;
    const header next{load_u32(from), load_u32(from + 4)};
    const bool is_chunk = next.magic == chunk_magic && chunks_ != nullptr;
    const auto taken = is_chunk ? take_chunk(out) : take_frame(next, out);
    if (!taken) return taken.error();
    if (!*taken) break;
  }
  // Release an oversized slab now and not at the next read, because the link may never be read again.
  if (capacity_ > slab_kept_bytes && start_ > 0) make_room(0);
  return {};
}

result<bool> frame_splitter::take_frame(const header& what, std::vector<frame>& out) {
  if (what.magic != frame_magic) {
    const bool is_http = who_ == sender::handshake_pending && begins_as_http(bytes() + start_);
    if (is_http) last_words_ = http_refusal;
    return error{code::invalid_argument, std::string("the peer does not speak Troupe's protocol") +
                                             (is_http ? ", but HTTP" : " (bad frame header)")};
  }
  if (what.words == 0) return error{code::invalid_argument, "a frame is empty"};
  if (who_ == sender::handshake_pending && what.words > hello_bytes_max / sizeof(capnp::word))
    return error{code::invalid_argument, "the peer did not begin with a hello"};
  if (what.words > limits_.max_message_words())
    return error{code::resource_exhausted, "a frame takes " + describe_oversize(what.words, limits_)};
  const auto total = header_bytes + std::size_t{what.words} * sizeof(capnp::word);
  if (fill_ - start_ < total) {
    wanted_ = total;
    return false;
  }
  const auto* message = slab_.get() + (start_ + header_bytes) / sizeof(capnp::word);
  out.push_back(total >= capacity_ / 4 * 3 ? frame{slab_, {message, what.words}}
                                           : copy_of(message, what.words));
  start_ += total;
  return true;
}

result<bool> frame_splitter::take_chunk(std::vector<frame>& out) {
  const auto* const head = bytes() + start_;
  if (fill_ - start_ < chunk_head_bytes) return false;
  const auto size =
      chunks_->begin({.words = load_u32(head), .number = load_u32(head + 8), .message = load_u32(head + 12)});
  if (!size) return size.error();
  chunk_left_ = *size;
  start_ += chunk_head_bytes;
  while (chunk_left_ > 0 && start_ < fill_) {
    const auto to = chunks_->room(std::min(chunk_left_, fill_ - start_));
    std::memcpy(to.data(), bytes() + start_, to.size());
    start_ += to.size();
    took_of_chunk(to.size(), out);
  }
  // What is missing of it is read to where it belongs. The next frame begins at a whole word.
  if (start_ == fill_) start_ = fill_ = (fill_ + 7) & ~std::size_t{7};
  return true;
}

void frame_splitter::took_chunk_and_head(std::size_t size, std::vector<frame>& out) {
  const auto of_chunk = std::min(size, chunk_left_);
  const auto head = chunks_->room(size).subspan(of_chunk);
  if (!head.empty()) std::memcpy(bytes() + fill_, head.data(), head.size());
  fill_ += head.size();
  took_of_chunk(of_chunk, out);
}

void frame_splitter::took_of_chunk(std::size_t size, std::vector<frame>& out) {
  chunk_left_ -= size;
  if (auto whole = chunks_->took(size)) out.push_back(std::move(*whole));
}

std::size_t frame_splitter::partial_bytes() const {
  return fill_ - start_ + (chunks_ == nullptr ? 0 : chunks_->bytes());
}

void frame_splitter::filter_partial_messages(const partial_message_filter& keep) {
  if (chunks_ != nullptr) chunks_->filter(keep);
}

std::string describe_oversize(std::size_t words, const frame_limits& limits) {
  return format_bytes(words * sizeof(capnp::word)) + ", over the limit of " +
         format_bytes(limits.max_message_size) + " (connections.frames.max_message_size)";
}

std::size_t message_words(capnp::MessageBuilder& message) {
  return capnp::computeSerializedSizeInWords(message);
}

std::size_t frame_bytes(capnp::MessageBuilder& message) {
  return header_bytes + message_words(message) * sizeof(capnp::word);
}

void append_preamble(std::vector<std::byte>& out, capnp::MessageBuilder& message) {
  const auto segments = message.getSegmentsForOutput();
  const auto table_words = segments.size() / 2 + 1;
  std::size_t words = table_words;
  for (const auto& segment : segments) words += segment.size();
  const auto at = out.size();
  out.resize(at + header_bytes + table_words * sizeof(capnp::word));  // zeroed: the table may end in padding
  store_header(out.data() + at, words);
  auto* table = out.data() + at + header_bytes;
  const auto put = [table](std::size_t index, std::size_t value) {
    const auto narrow = static_cast<std::uint32_t>(value);
    std::memcpy(table + index * 4, &narrow, 4);
  };
  put(0, segments.size() - 1);
  for (std::size_t i = 0; i < segments.size(); ++i) put(i + 1, segments[i].size());
}

void append_frame(std::vector<std::byte>& out, capnp::MessageBuilder& message) {
  const auto segments = message.getSegmentsForOutput();
  // Growing segment by segment would copy a large message more than once.
  if (const auto size = segments.size() > 1 ? out.size() + frame_bytes(message) : 0; size > out.capacity())
    out.reserve(std::max(size, 2 * out.capacity()));
  append_preamble(out, message);
  for (const auto& segment : segments) {
    const auto bytes = segment.asBytes();
    const auto* first = reinterpret_cast<const std::byte*>(bytes.begin());
    out.insert(out.end(), first, first + bytes.size());
  }
}

frame copy_to_frame(capnp::MessageBuilder& message) {
  const auto words = capnp::computeSerializedSizeInWords(message);
  auto slab = std::make_shared_for_overwrite<capnp::word[]>(words);
  kj::ArrayOutputStream out(
      kj::arrayPtr(reinterpret_cast<kj::byte*>(slab.get()), words * sizeof(capnp::word)));
  capnp::writeMessage(out, message);
  const capnp::word* data = slab.get();
  return {std::move(slab), {data, words}};
}

std::vector<frame> frames_in(std::span<const std::byte> appended) {
  std::vector<frame> found;
  for (std::size_t at = 0; at < appended.size();) {
    const auto words = load_u32(appended.data() + at);
    at += header_bytes;
    found.push_back(copy_of(appended.data() + at, words));
    at += words * sizeof(capnp::word);
  }
  return found;
}

}  // namespace troupe::wire
