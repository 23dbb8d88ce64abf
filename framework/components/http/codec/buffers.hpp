// First-in, first-out buffers of bytes. They hold no memory while they are empty.
#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::http {

/// A buffer that copies the bytes that are added, and keeps them contiguous.
class flat_buffer {
 public:
  /// The view is valid until the buffer is modified.
  std::string_view view() const { return std::string_view(bytes_).substr(consumed_); }
  std::size_t size() const { return bytes_.size() - consumed_; }
  bool empty() const { return size() == 0; }
  std::size_t memory() const { return bytes_.empty() ? 0 : bytes_.capacity(); }

  void append(std::string_view data) {
    // Move the remaining bytes only once as many have been consumed, so that the amortized cost is constant.
    if (consumed_ > 0 && consumed_ >= size()) bytes_.erase(0, std::exchange(consumed_, 0));
    bytes_.append(data);
  }
  /// REQUIRES: `count` is at most `size()`.
  void consume(std::size_t count) {
    consumed_ += count;
    if (empty()) clear();
  }
  void clear() {
    std::string().swap(bytes_);
    consumed_ = 0;
  }

 private:
  std::string bytes_;
  std::size_t consumed_ = 0;
};

/// A buffer that takes ownership of large strings instead of copying them.
class string_queue {
 public:
  std::size_t size() const { return size_; }

  void push(std::string data) {
    auto& last = rest_.empty() ? first_ : rest_.back();
    size_ += data.size();
    if (last.empty())
      last = std::move(data);
    else if (last.size() + data.size() <= max_merged_bytes)
      last += data;
    else if (!data.empty())
      rest_.push_back(std::move(data));
  }

  /// Removes the first `count` bytes, and appends them to `output`. REQUIRES: `count` is at most `size()`.
  void pop(std::size_t count, std::string& output) {
    size_ -= count;
    while (count > 0) {
      const auto part = std::string_view(first_).substr(consumed_, count);
      output.append(part);
      count -= part.size();
      consumed_ += part.size();
      if (consumed_ == first_.size()) drop_first();
    }
  }

 private:
  static constexpr std::size_t max_merged_bytes = 16u << 10;

  void drop_first() {
    std::string().swap(first_);
    consumed_ = 0;
    if (rest_.empty()) return;
    first_ = std::move(rest_.front());
    rest_.pop_front();
  }

  std::string first_;  // separate from `rest_`, so that a queue of one string allocates nothing
  std::list<std::string> rest_;
  std::size_t consumed_ = 0;  // of `first_`
  std::size_t size_ = 0;
};

}  // namespace troupe::http
