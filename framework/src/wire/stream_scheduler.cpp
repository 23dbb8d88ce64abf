#include "wire/stream_scheduler.hpp"

#include <array>
#include <span>
#include <utility>

namespace troupe::wire {

namespace {

/// So that they are no chunk_writer's.
constexpr std::uint32_t first_number = 1u << 31;

}  // namespace

void stream_scheduler::add(std::uint64_t stream, std::vector<std::byte> frames) {
  bytes_ += frames.size();
  const auto [at, fresh] = lanes_.try_emplace(stream);
  at->second.waiting.push_back(std::move(frames));
  if (fresh) at->second.turn = turns_.insert(turns_.end(), stream);
}

void stream_scheduler::drop(std::uint64_t stream, std::vector<std::byte>& out) {
  const auto found = lanes_.find(stream);
  if (found == lanes_.end()) return;
  bytes_ += found->second.gone;
  for (const auto& each : found->second.waiting) bytes_ -= each.size();
  if (is_cutting_ && cut_ == stream) {
    is_cutting_ = false;
    const std::array<std::uint32_t, 4> word = {1, chunk_magic, first_number + last_number_, 0};
    const auto bytes = std::as_bytes(std::span(word));
    out.insert(out.end(), bytes.begin(), bytes.end());
  }
  turns_.erase(found->second.turn);
  lanes_.erase(found);
}

/// Its next frame is a long one, and somebody else's is under way.
bool stream_scheduler::is_blocked(std::uint64_t stream) const {
  return is_cutting_ && cut_ != stream && lanes_.at(stream).waiting.front().size() > whole_bytes_max;
}

bool stream_scheduler::goes_on(const write_batch& offer) const {
  return offer.chunks() == 0 || (turns_.size() == 1 && offer.takes_chunk());
}

void stream_scheduler::fill(write_batch& offer) {
  while (is_blocked(turns_.front()))  // terminates: the lane with a partly sent frame is never blocked
    turns_.splice(turns_.end(), turns_, turns_.begin());
  auto& of = lanes_.at(turns_.front());
  if (of.waiting.front().size() > whole_bytes_max) return cut(turns_.front(), of, offer);
  for (const auto& each : of.waiting) {
    if (each.size() > whole_bytes_max || !goes_on(offer)) return;
    offer.add_frames(each);
  }
}

void stream_scheduler::cut(std::uint64_t stream, lane& of, write_batch& offer) {
  const std::span whole(std::as_const(of.waiting.front()));
  if (of.gone == 0) {
    of.gone = header_bytes;  // a chunk has another one
    bytes_ -= header_bytes;
    ++last_number_;
    cut_ = stream;
    is_cutting_ = true;
  }
  const auto words = static_cast<std::uint32_t>((whole.size() - header_bytes) / sizeof(capnp::word));
  for (auto left = whole.subspan(of.gone); !left.empty() && goes_on(offer);) {
    const auto size = next_share(left.size());
    offer.begin_chunk(first_number + last_number_, words);
    offer.add(left.first(size));
    left = left.subspan(size);
  }
}

void stream_scheduler::pass(const write_batch& offer) {
  const auto stream = turns_.front();
  auto& of = lanes_.at(stream);
  bytes_ -= offer.bytes();
  of.gone += offer.bytes();
  for (; !of.waiting.empty() && of.gone >= of.waiting.front().size(); of.waiting.pop_front()) {
    of.gone -= of.waiting.front().size();
    if (cut_ == stream) is_cutting_ = false;
  }
  if (!of.waiting.empty()) return turns_.splice(turns_.end(), turns_, turns_.begin());
  turns_.pop_front();
  lanes_.erase(stream);
}

}  // namespace troupe::wire
