// Items of a stream between the event loop, where they arrive, and whoever reads them, on whatever thread.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/detail/runtime/adaptive_mutex.hpp>

namespace troupe::runtime {

template <class Item, class Problem>
class item_queue {
 public:
  // --- On the event loop's thread ----------------------------------------------------------------------

  void add(Item item) {
    call(change([&] { arrived_.push_back(std::move(item)); }));
  }
  /// Nothing comes any more; where it broke, with the reason. The first end counts.
  void end(std::unique_ptr<Problem> why = nullptr) {
    call(change([&] {
      if (!std::exchange(has_ended_, true)) problem_ = std::move(why);
    }));
  }

  // --- The reader's, one thread at a time --------------------------------------------------------------

  /// None: nothing is there, or nothing will be.
  std::optional<Item> take() {
    if (next_ == taken_.size()) {
      taken_.clear();
      next_ = 0;
      const std::lock_guard held(mutex_);
      taken_.swap(arrived_);
      is_over_ = taken_.empty() && has_ended_;
      if (taken_.empty()) return std::nullopt;
    }
    return std::move(taken_[next_++]);
  }
  /// After `take` gave none: whether that was the end.
  bool is_over() const { return is_over_; }
  /// Then: why it broke; null where it did not.
  const Problem* problem() const { return is_over_ ? problem_.get() : nullptr; }
  /// Runs `ready` once there is something to take, or nothing will be: at once, or on the event loop's
  /// thread.
  void when_ready(std::function<void()> ready) {
    {
      const std::lock_guard held(mutex_);
      if (next_ == taken_.size() && arrived_.empty() && !has_ended_) {
        ready_ = std::move(ready);
        return;
      }
    }
    ready();
  }
  /// The reader goes. Whether more could have come.
  bool leave() {
    const std::lock_guard held(mutex_);
    ready_ = nullptr;
    return !has_ended_;
  }

 private:
  template <class Change>
  std::function<void()> change(Change&& make) {
    const std::lock_guard held(mutex_);
    make();
    return std::exchange(ready_, nullptr);
  }
  static void call(const std::function<void()>& ready) {
    if (ready) ready();
  }

  adaptive_mutex mutex_;
  bool has_ended_ = false;
  bool is_over_ = false;  // the reader's alone, as `taken_`
  std::vector<Item> arrived_;
  std::function<void()> ready_;
  std::unique_ptr<Problem> problem_;  // not changed after the end

  // The reader's alone:
  std::vector<Item> taken_;
  std::size_t next_ = 0;  // of these
};

}  // namespace troupe::runtime
