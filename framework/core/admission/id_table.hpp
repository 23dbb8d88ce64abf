// A table that stores objects under small, reused numbers. It holds the objects that the ids in a
// `request_queue` stand for.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

namespace troupe::admission {

template <class T>
class id_table {
 public:
  std::uint32_t add(T value) {
    if (free_ids_.empty()) {
      free_ids_.push_back(static_cast<std::uint32_t>(values_.size()));
      values_.emplace_back();
    }
    const auto id = free_ids_.back();
    free_ids_.pop_back();
    values_[id] = std::move(value);
    return id;
  }
  const T& operator[](std::uint32_t id) const { return values_[id]; }
  /// Removes and returns the object with this id.
  T take(std::uint32_t id) {
    free_ids_.push_back(id);
    return std::exchange(values_[id], T());
  }

 private:
  std::vector<T> values_;
  std::vector<std::uint32_t> free_ids_;
};

}  // namespace troupe::admission
