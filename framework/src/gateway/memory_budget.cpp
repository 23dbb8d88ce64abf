#include "gateway/memory_budget.hpp"

#include <algorithm>
#include <set>

namespace troupe::gateway {

std::size_t memory_budget::used() const {
  const std::lock_guard lock(mutex_);
  return total_;
}

bool memory_budget::fits(const reservation& target, std::size_t bytes, share allowed) const {
  if (bytes <= std::max(small_bytes, target.charged_)) return true;
  const auto is_within = [&](std::size_t usage, std::size_t limit) {
    if (allowed == share::half) limit /= 2;
    const auto others = usage - target.charged_;
    return others + bytes <= limit || others <= limit / 4;
  };
  const auto found = by_address_.find(target.address_);
  return is_within(found == by_address_.end() ? 0 : found->second, address_bytes_max_) &&
         is_within(total_, total_bytes_max_);
}

void memory_budget::assign(reservation& target, std::size_t bytes) {
  const auto charged = bytes <= small_bytes ? 0 : bytes;
  if (charged == target.charged_) return;
  auto& usage = by_address_[target.address_];
  usage = usage - target.charged_ + charged;
  total_ = total_ - target.charged_ + charged;
  target.charged_ = charged;
  if (usage == 0) by_address_.erase(target.address_);
}

void memory_budget::update(reservation& target, std::size_t bytes) {
  const bool was_waiting = std::exchange(target.is_waiting_, false);
  if (was_waiting) waiters_.remove_if([&](const waiter& entry) { return entry.target == &target; });
  const auto before = target.charged_;
  assign(target, bytes);
  if (was_waiting || target.charged_ < before) grant_waiters();
}

void memory_budget::grant_waiters() {
  std::set<client_address> blocked;
  for (auto next = waiters_.begin(); next != waiters_.end();) {
    auto& target = *next->target;
    if (blocked.contains(target.address_) || !fits(target, next->bytes, share::half)) {
      blocked.insert(target.address_);
      ++next;
      continue;
    }
    target.is_waiting_ = false;
    assign(target, next->bytes);
    next->granted();
    next = waiters_.erase(next);
  }
}

bool reservation::try_resize(std::size_t bytes) {
  const std::lock_guard lock(budget_->mutex_);
  if (!budget_->fits(*this, bytes, memory_budget::share::whole)) return false;
  budget_->update(*this, bytes);
  return true;
}

void reservation::resize(std::size_t bytes) {
  const std::lock_guard lock(budget_->mutex_);
  budget_->update(*this, bytes);
}

void reservation::resize_when_available(std::size_t bytes, std::function<void()> granted) {
  const std::lock_guard lock(budget_->mutex_);
  budget_->update(*this, 0);
  if (bytes <= memory_budget::small_bytes) return granted();
  is_waiting_ = true;
  budget_->waiters_.push_back({this, bytes, std::move(granted)});
  budget_->grant_waiters();
}

}  // namespace troupe::gateway
