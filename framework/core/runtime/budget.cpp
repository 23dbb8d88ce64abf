#include "runtime/budget.hpp"

namespace troupe::runtime {

std::size_t budget::share_of_parent() const {
  const auto available = parent_->limit() + (used() & batch_mask_);
  const auto left_by_others = available - std::min(available, parent_->used());
  return (left_by_others * percent_ + 99) / 100;
}

void budget::add(std::size_t amount) {
  for (auto* level = this; level != nullptr && amount != 0; level = level->parent_.get()) {
    const auto before = level->used_.fetch_add(amount, std::memory_order_relaxed);
    amount = ((before + amount) & level->batch_mask_) - (before & level->batch_mask_);
  }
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

}  // namespace troupe::runtime
