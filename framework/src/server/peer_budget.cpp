#include "server/peer_budget.hpp"

#include <algorithm>
#include <utility>

namespace troupe::server {

peer_budget::peer_budget(std::size_t limit, std::size_t max_message_bytes, std::shared_ptr<node_backlog> node)
    : max_bytes_(limit),
      max_message_bytes_(max_message_bytes),
      // Leave room for two messages of the maximum size, because a connection can be partway through
      // receiving two messages at once: one for a call and one for a stream item.
      max_total_bytes_(std::max(limit, max_partial_bytes() + 2 * max_message_bytes)),
      node_(std::move(node)) {}

bool peer_budget::can_admit(std::size_t bytes) const {
  const auto held = used(memory_use::requests);
  return held == 0 || held + bytes <= max_bytes_ / 2;
}

bool peer_budget::may_keep_response(std::size_t bytes) const {
  return used(memory_use::responses) <= max_backlog_under_pressure ||
         total() + bytes <= max_total_bytes_ + max_message_bytes_;
}

std::size_t peer_budget::total() const {
  return used(memory_use::requests) + used(memory_use::responses) + used(memory_use::buffers);
}

bool peer_budget::is_under_pressure() const {
  return total() > max_total_bytes_ / 2 || node_->bytes.load(std::memory_order_relaxed) > node_->max_bytes;
}

void peer_budget::add(memory_use use, std::size_t bytes) {
  used_[static_cast<std::size_t>(use)].bytes.fetch_add(bytes, std::memory_order_relaxed);
  if (use == memory_use::responses) node_->bytes.fetch_add(bytes, std::memory_order_relaxed);
}

memory_charge& memory_charge::operator=(memory_charge&& other) noexcept {
  if (this == &other) return *this;
  set(0);
  budget_ = std::move(other.budget_);
  bytes_ = std::exchange(other.bytes_, 0);
  use_ = other.use_;
  return *this;
}

void memory_charge::add(std::size_t bytes) { budget_->add(use_, bytes); }

memory_charge memory_charge::split() {
  memory_charge part(budget_, use_);
  part.bytes_ = std::exchange(bytes_, 0);
  return part;
}

}  // namespace troupe::server
