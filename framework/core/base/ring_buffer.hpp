// A ring buffer that holds the most recent values. Once it is full, each new value overwrites the oldest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe {

template <class T>
class ring_buffer {
 public:
  /// `capacity` must be at least 1. Storage is allocated on demand.
  explicit ring_buffer(std::size_t capacity) : capacity_(capacity) {}

  /// Returns the slot for the next value, which the caller must overwrite. If the buffer is full, the slot
  /// still holds the oldest value, so that its allocations can be reused.
  T& add() {
    if (slots_.size() < capacity_) slots_.emplace_back();
    T& slot = slots_[next_];
    next_ = (next_ + 1) % capacity_;
    return slot;
  }

  /// Visits the values from oldest to newest.
  template <class Visitor>
  void for_each(Visitor visit) const {
    const std::size_t oldest = slots_.size() < capacity_ ? 0 : next_;
    for (std::size_t i = 0; i < slots_.size(); ++i) visit(slots_[(oldest + i) % slots_.size()]);
  }

  /// Returns up to `limit` values whose member `sequence` is greater than `sequence`, oldest first.
  std::vector<T> since(std::uint64_t sequence, std::size_t limit) const {
    std::vector<T> found;
    for_each([&](const T& value) {
      if (value.sequence > sequence && found.size() < limit) found.push_back(value);
    });
    return found;
  }

 private:
  std::size_t capacity_;
  std::vector<T> slots_;
  std::size_t next_ = 0;
};

}  // namespace troupe
