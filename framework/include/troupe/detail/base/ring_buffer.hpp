// The last so many of something: a new one takes the place of the oldest, and its storage.
#pragma once

#include <cstddef>
#include <vector>

namespace troupe {

template <class T>
class ring_buffer {
 public:
  /// `most`: at least 1. Storage comes as it is needed.
  explicit ring_buffer(std::size_t most) : most_(most) {}

  /// The place of the next one, to be filled in; what stood there is forgotten.
  T& add() {
    if (kept_.size() < most_) kept_.emplace_back();
    T& place = kept_[next_];
    next_ = (next_ + 1) % most_;
    return place;
  }

  /// Oldest first.
  template <class Visit>
  void for_each(Visit visit) const {
    const std::size_t oldest = kept_.size() < most_ ? 0 : next_;
    for (std::size_t i = 0; i < kept_.size(); ++i) visit(kept_[(oldest + i) % kept_.size()]);
  }

 private:
  std::size_t most_;
  std::vector<T> kept_;
  std::size_t next_ = 0;
};

}  // namespace troupe
