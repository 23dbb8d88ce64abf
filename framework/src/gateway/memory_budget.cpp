#include "gateway/memory_budget.hpp"

#include <algorithm>
#include <set>

namespace troupe::gateway {

std::size_t memory_budget::used() const {
  const std::lock_guard lock(mutex_);
  return total_bytes_;
}

bool memory_budget::fits(const reservation& target, std::size_t bytes, share allowed_share) const {
  if (bytes <= std::max(small_bytes, target.charged_bytes_)) return true;
  const auto is_within = [&](std::size_t usage, std::size_t limit) {
    if (allowed_share == share::half) limit /= 2;
    const auto other_bytes = usage - target.charged_bytes_;
    return other_bytes + bytes <= limit || other_bytes <= limit / 4;
  };
  const auto found = bytes_by_address_.find(target.address_);
  return is_within(found == bytes_by_address_.end() ? 0 : found->second, max_address_bytes_) &&
         is_within(total_bytes_, max_total_bytes_);
}

void memory_budget::assign(reservation& target, std::size_t bytes) {
  const auto charged = bytes <= small_bytes ? 0 : bytes;
  if (charged == target.charged_bytes_) return;
  auto& usage = bytes_by_address_[target.address_];
  usage = usage - target.charged_bytes_ + charged;
  total_bytes_ = total_bytes_ - target.charged_bytes_ + charged;
  target.charged_bytes_ = charged;
  if (usage == 0) bytes_by_address_.erase(target.address_);
}

void memory_budget::update(reservation& target, std::size_t bytes) {
  const bool was_waiting = std::exchange(target.is_waiting_, false);
  if (was_waiting) waiters_.remove_if([&](const waiter& entry) { return entry.target == &target; });
  const auto previous_bytes = target.charged_bytes_;
  assign(target, bytes);
  if (was_waiting || target.charged_bytes_ < previous_bytes) grant_waiters();
}

void memory_budget::grant_waiters() {
  std::set<client_address> blocked_addresses;
  for (auto next = waiters_.begin(); next != waiters_.end();) {
    auto& target = *next->target;
    if (blocked_addresses.contains(target.address_) || !fits(target, next->bytes, share::half)) {
      blocked_addresses.insert(target.address_);
      ++next;
      continue;
    }
    target.is_waiting_ = false;
    assign(target, next->bytes);
    next->on_granted();
    next = waiters_.erase(next);
  }
}

bool reservation::try_resize(std::size_t bytes) {
  const std::lock_guard lock(budget_->mutex_);
  if (!budget_->fits(*this, bytes, memory_budget::share::full)) return false;
  budget_->update(*this, bytes);
  return true;
}

void reservation::resize(std::size_t bytes) {
  const std::lock_guard lock(budget_->mutex_);
  budget_->update(*this, bytes);
}

void reservation::resize_when_available(std::size_t bytes, std::function<void()> on_granted) {
  const std::lock_guard lock(budget_->mutex_);
  budget_->update(*this, 0);
  if (bytes <= memory_budget::small_bytes) return on_granted();
  is_waiting_ = true;
  budget_->waiters_.push_back({this, bytes, std::move(on_granted)});
  budget_->grant_waiters();
}

error buffers_full_error(std::size_t bytes, const std::string& consequence) {
  return {code::resource_exhausted, "the gateway cannot buffer " + std::to_string(bytes) + " more bytes; " +
                                        consequence +
                                        ". Make fewer large calls at once, or raise "
                                        "gateway.max_buffer_bytes_per_address and gateway.max_buffer_bytes"};
}

}  // namespace troupe::gateway
