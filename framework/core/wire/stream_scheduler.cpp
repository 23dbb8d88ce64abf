#include "wire/stream_scheduler.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe::wire {

namespace {

/// Each message that is sent in chunks has a number that identifies it. The numbers of stream items start at
/// this value, so that they do not collide with those that `chunk_writer` gives to other messages.
constexpr std::uint32_t first_number = 1u << 31;

/// Up to this size, copying a stream's frames costs less than a write of their own.
constexpr std::size_t max_gathered_bytes = 8u << 10;

}  // namespace

void stream_scheduler::add(std::uint64_t stream, std::vector<std::byte> frames) {
  bytes_ += frames.size();
  const auto [entry, inserted] = queues_.try_emplace(stream);
  entry->second.waiting.push_back(std::move(frames));
  if (inserted) entry->second.position = rotation_.insert(rotation_.end(), stream);
}

void stream_scheduler::drop(std::uint64_t stream, std::vector<std::byte>& output) {
  const auto found = queues_.find(stream);
  if (found == queues_.end()) return;
  bytes_ += found->second.sent_bytes;
  for (const auto& frames : found->second.waiting) bytes_ -= frames.size();
  if (chunking_stream_ == stream) {
    chunking_stream_.reset();
    append_abort_chunk(output, first_number + last_number_);
  }
  rotation_.erase(found->second.position);
  queues_.erase(found);
}

/// Returns true if the stream must wait because its next frame is large and another stream's large frame is
/// partially sent. Only one stream item can be sent in chunks at a time.
bool stream_scheduler::is_blocked(std::uint64_t stream) const {
  return chunking_stream_ && chunking_stream_ != stream &&
         queues_.at(stream).waiting.front().size() > max_unchunked_bytes;
}

bool stream_scheduler::can_add_chunk(const write_batch& batch) const {
  return batch.chunk_count() == 0 || (rotation_.size() == 1 && batch.can_add_chunk());
}

void stream_scheduler::fill(write_batch& batch) {
  while (is_blocked(
      rotation_.front()))  // Terminates because the stream with a partially sent frame is never blocked.
    rotation_.splice(rotation_.end(), rotation_, rotation_.begin());
  auto& queue = queues_.at(rotation_.front());
  if (queue.waiting.front().size() > max_unchunked_bytes) return add_chunks(rotation_.front(), queue, batch);
  if (const auto size = queue.waiting.front().size(); size <= max_gathered_bytes && size < bytes_)
    return gather(batch);
  for (const auto& frames : queue.waiting) {
    if (frames.size() > max_unchunked_bytes || !can_add_chunk(batch)) return;
    batch.add_frames(frames);
  }
}

// The batch's first chunk counts as sent whatever the socket accepts, so the frames can leave their queues
// now.
void stream_scheduler::gather(write_batch& batch) {
  gathered_.reserve(std::min(bytes_, chunk_bytes));
  while (!empty()) {
    auto& queue = queues_.at(rotation_.front());
    const auto& frames = queue.waiting.front();
    if (frames.size() > max_gathered_bytes || gathered_.size() + frames.size() > chunk_bytes) break;
    gathered_.insert(gathered_.end(), frames.begin(), frames.end());
    mark_sent(frames.size());
  }
  batch.add_frames(gathered_);
}

void stream_scheduler::add_chunks(std::uint64_t stream, stream_queue& queue, write_batch& batch) {
  const std::span large_frame(std::as_const(queue.waiting.front()));
  if (queue.sent_bytes == 0) {
    queue.sent_bytes = header_bytes;  // Skip the frame header, since chunks have their own.
    bytes_ -= header_bytes;
    ++last_number_;
    chunking_stream_ = stream;
  }
  const auto words = static_cast<std::uint32_t>((large_frame.size() - header_bytes) / sizeof(capnp::word));
  for (auto remaining = large_frame.subspan(queue.sent_bytes); !remaining.empty() && can_add_chunk(batch);) {
    const auto size = next_payload_size(remaining.size());
    batch.begin_chunk(first_number + last_number_, words);
    batch.add(remaining.first(size));
    remaining = remaining.subspan(size);
  }
}

void stream_scheduler::consume(const write_batch& batch) {
  if (gathered_.empty()) return mark_sent(batch.bytes());
  gathered_ = frame_buffer();
}

void stream_scheduler::mark_sent(std::size_t bytes) {
  const auto stream = rotation_.front();
  auto& queue = queues_.at(stream);
  bytes_ -= bytes;
  queue.sent_bytes += bytes;
  for (; !queue.waiting.empty() && queue.sent_bytes >= queue.waiting.front().size();
       queue.waiting.pop_front()) {
    queue.sent_bytes -= queue.waiting.front().size();
    if (chunking_stream_ == stream) chunking_stream_.reset();
  }
  if (!queue.waiting.empty()) return rotation_.splice(rotation_.end(), rotation_, rotation_.begin());
  rotation_.pop_front();
  queues_.erase(stream);
}

}  // namespace troupe::wire
