// A priority queue for entries that usually arrive in the order in which they leave.
//
// It is a binary heap. While the entries are sorted, as they are if each one is added after those that
// precede it, adding and removing take O(1) instead of O(log n).
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

namespace troupe::admission {

/// `Precedes` is a strict total order. After a change to the order of existing entries, call `sort`.
template <class Entry, class Precedes>
class fifo_heap {
 public:
  auto begin() { return entries_.begin() + static_cast<std::ptrdiff_t>(removed_); }
  auto begin() const { return entries_.begin() + static_cast<std::ptrdiff_t>(removed_); }
  auto end() { return entries_.end(); }
  auto end() const { return entries_.end(); }
  bool empty() const { return entries_.empty(); }
  std::size_t size() const { return entries_.size() - removed_; }
  /// Returns the entry that precedes all others.
  const Entry& front() const { return entries_[removed_]; }
  Entry& operator[](std::size_t index) { return entries_[removed_ + index]; }

  void push(const Entry& added) {
    is_sorted_ = empty() || (is_sorted_ && Precedes{}(entries_.back(), added));
    entries_.push_back(added);
    if (!is_sorted_) std::push_heap(begin(), end(), follows);
  }
  /// Removes the `front`.
  void pop() {
    if (is_sorted_) {
      ++removed_;
    } else {
      std::pop_heap(begin(), end(), follows);
      entries_.pop_back();
    }
    if (removed_ >= 4 * size()) compact();
  }
  /// Calls `should_erase` once for each entry. O(n).
  void erase_if(const auto& should_erase) {
    compact();
    std::erase_if(entries_, should_erase);
    if (!is_sorted_) std::make_heap(begin(), end(), follows);
  }
  void sort() {
    std::sort(begin(), end(), Precedes{});  // a sorted range is also a heap
    is_sorted_ = true;
  }

 private:
  static constexpr auto follows = [](const Entry& a, const Entry& b) { return Precedes{}(b, a); };

  void compact() {
    entries_.erase(entries_.begin(), begin());
    removed_ = 0;
  }

  std::vector<Entry> entries_;
  std::size_t removed_ = 0;  // the leading elements of `entries_` that have been popped
  bool is_sorted_ = true;
};

}  // namespace troupe::admission
