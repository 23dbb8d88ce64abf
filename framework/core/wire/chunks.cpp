#include "wire/chunks.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "wire/receive_buffer.hpp"

namespace troupe::wire {

// --- Writing -------------------------------------------------------------------------------------------

void append_abort_chunk(std::vector<std::byte>& output, std::uint32_t number) {
  const std::array<std::uint32_t, 4> abort_chunk = {1, chunk_magic, number, 0};
  const auto bytes = std::as_bytes(std::span(abort_chunk));
  output.insert(output.end(), bytes.begin(), bytes.end());
}

void chunk_writer::add(const outgoing_message& message, std::shared_ptr<const void> keepalive,
                       std::uint64_t tag) {
  auto entry = std::make_unique<queued_message>();
  entry->tag = tag;
  entry->keepalive = std::move(keepalive);
  entry->number = ++last_number_;
  message.append_head(entry->head);
  entry->pieces.reserve(1 + message.payload().size());
  entry->pieces.push_back(std::span<const std::byte>(entry->head).subspan(header_bytes));
  for (const auto& segment : message.payload()) entry->pieces.push_back(bytes_of(segment));
  for (const auto& piece : entry->pieces) entry->bytes += piece.size();
  entry->words = static_cast<std::uint32_t>(entry->bytes / sizeof(capnp::word));
  bytes_ += entry->bytes;
  entry->finish = share_ + entry->bytes;
  waiting_.emplace(entry->finish, std::move(entry));
}

bool chunk_writer::cancel(std::uint64_t tag, std::vector<std::byte>& output) {
  const auto waiting =
      std::ranges::find_if(waiting_, [tag](const auto& queued) { return queued.second->tag == tag; });
  if (waiting != waiting_.end()) {
    bytes_ -= waiting->second->bytes;
    waiting_.erase(waiting);
    return true;
  }
  const auto found = std::ranges::find(started_, tag, &queued_message::tag);
  if (found == started_.end()) return false;
  const auto cancelled = std::move(*found);
  started_.erase(found);
  bytes_ -= cancelled->bytes;
  append_abort_chunk(output, cancelled->number);
  return true;
}

/// A message interrupts only one with more unsent bytes. The peer's partial messages are then together
/// smaller than the largest of them.
bool chunk_writer::should_start_next() const {
  if (started_.empty()) return true;
  if (waiting_.empty() || started_.size() == max_chunked_messages - max_chunked_items) return false;
  const auto& next = *waiting_.begin()->second;
  return next.finish < started_.back()->finish && next.bytes < started_.back()->bytes;
}

void chunk_writer::fill(write_batch& batch) {
  if (should_start_next()) started_.push_back(std::move(waiting_.extract(waiting_.begin()).mapped()));
  const auto& message = *started_.back();
  auto next = message.next_piece;
  auto piece = message.pieces[next];
  for (auto remaining = message.bytes; remaining > 0 && batch.can_add_chunk();) {
    batch.begin_chunk(message.number, message.words);
    for (auto payload_left = next_payload_size(remaining); payload_left > 0 && batch.can_add_piece();) {
      while (piece.empty()) piece = message.pieces[++next];
      const auto size = std::min(payload_left, piece.size());
      batch.add(piece.first(size));
      piece = piece.subspan(size);
      payload_left -= size;
      remaining -= size;
    }
  }
}

void chunk_writer::consume(const write_batch& batch) {
  auto& message = *started_.back();
  auto sent_bytes = batch.bytes();
  share_ += sent_bytes / (2 * (started_.size() + waiting_.size())) + 1;
  bytes_ -= sent_bytes;
  message.bytes -= sent_bytes;
  if (message.bytes == 0) return started_.pop_back();
  while (sent_bytes >= message.pieces[message.next_piece].size())
    sent_bytes -= message.pieces[message.next_piece++].size();
  message.pieces[message.next_piece] = message.pieces[message.next_piece].subspan(sent_bytes);
}

// --- Reading -------------------------------------------------------------------------------------------

result<std::size_t> chunk_reader::begin(const chunk_header& header) {
  const auto found = std::ranges::find(messages_, header.number, &partial_message::number);
  if (header.message_words == 0 && header.words == 1) {
    if (found == messages_.end()) return std::size_t{0};
    if (!found->is_discarded) bytes_ -= found->received_bytes;
    messages_.erase(found);
    return std::size_t{0};
  }
  const auto size = (std::size_t{header.words} - 1) * sizeof(capnp::word);
  const auto message_size = std::size_t{header.message_words} * sizeof(capnp::word);
  const auto received = found == messages_.end() ? 0 : found->received_bytes;
  const bool is_valid = header.words > 1 && size <= max_unchunked_bytes - chunk_header_bytes &&
                        received + size <= message_size &&
                        (found == messages_.end() || found->size == message_size);
  if (!is_valid)
    return error{code::invalid_argument,
                 "invalid chunk: its size is out of range or inconsistent with its message"};
  current_ = static_cast<std::size_t>(found - messages_.begin());
  if (found != messages_.end()) return size;
  if (header.message_words > limits_.max_message_words())
    return error{code::resource_exhausted,
                 "the message size is " + describe_oversize(header.message_words, limits_)};
  if (messages_.size() == max_chunked_messages)
    return error{code::invalid_argument, "the peer has too many incomplete chunked messages"};
  // Allocate the full size now. This is cheap, because pages become resident only as the bytes arrive.
  messages_.push_back(
      {.number = header.number, .size = message_size, .slab = allocate_receive_buffer(header.message_words)});
  return size;
}

std::span<std::byte> chunk_reader::read_buffer(std::size_t max_bytes) {
  const auto& message = messages_[current_];
  return {message.bytes() + (message.is_discarded ? 0 : message.received_bytes),
          std::min(max_bytes, message.size - message.received_bytes)};
}

std::optional<frame> chunk_reader::commit(std::size_t size) {
  auto& message = messages_[current_];
  message.received_bytes += size;
  if (!message.is_discarded) bytes_ += size;
  if (message.received_bytes < message.size) return std::nullopt;
  auto complete = std::move(message);
  messages_.erase(messages_.begin() + static_cast<std::ptrdiff_t>(current_));
  if (complete.is_discarded) return std::nullopt;
  bytes_ -= complete.size;
  const capnp::word* const first = complete.slab.get();
  return frame{std::move(complete.slab), {first, complete.size / sizeof(capnp::word)}};
}

void chunk_reader::filter(const partial_message_filter& keep) {
  for (auto& message : messages_) {
    if (message.is_discarded ||
        keep({message.slab.get(), message.received_bytes / sizeof(capnp::word)}, message.size))
      continue;
    // Replace the message's buffer by a small one, into which its remaining chunks are read and ignored. It
    // fits the largest chunk payload plus the next chunk's header, which may arrive in the same read.
    message.slab = allocate_receive_buffer(max_unchunked_bytes / sizeof(capnp::word));
    message.is_discarded = true;
    bytes_ -= message.received_bytes;
  }
}

}  // namespace troupe::wire
