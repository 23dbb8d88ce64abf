#include "actors/budget.hpp"

#include <algorithm>

#include "base/os/resource_limits.hpp"

namespace troupe::runtime {

std::size_t budget::share_of_parent() const {
  const auto available = parent_->limit() + used();
  const auto left_by_others = available - std::min(available, parent_->used());
  return (left_by_others * percent_ + 99) / 100;
}

void budget::add(std::size_t amount) {
  for (auto* level = this; level != nullptr; level = level->parent_.get())
    level->used_.fetch_add(amount, std::memory_order_relaxed);
}

permit& permit::operator=(permit&& other) noexcept {
  if (this == &other) return *this;
  resize(0);
  budget_ = std::move(other.budget_);
  size_ = std::exchange(other.size_, 0);
  return *this;
}

bool permit::try_resize(std::size_t size) {
  if (size > size_ && budget_ != nullptr && !budget_->has_room(size - size_)) return false;
  resize(size);
  return true;
}

permit permit::split() {
  permit part(budget_);
  part.size_ = std::exchange(size_, 0);
  return part;
}

std::uint64_t process_memory_bytes() {
  static const auto bytes = os::usable_memory();
  return bytes;
}

std::size_t default_memory_limit(std::size_t max_bytes, std::uint64_t process_bytes) {
  return static_cast<std::size_t>(std::min<std::uint64_t>(process_bytes / 4, max_bytes));
}

}  // namespace troupe::runtime
