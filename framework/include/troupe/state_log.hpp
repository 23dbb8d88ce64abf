// A durable append-only log that belongs to one virtual actor. Unlike the actor's state, it is loaded on
// demand, and a commit writes only the items that were appended.
//
//   struct State { posts @0 :Troupe.StateLog(Post) $Troupe.retention(maxAge = "24h"); }  # in the interface
//
//   posts_.append({.text = "hello"});
//   auto posts = posts_.scan();
//   while (const auto post = co_await posts.next()) use(post->position, post->value);
//
// See framework/docs/guides/collections.md.
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/detail/api/collection.hpp>
#include <troupe/time.hpp>

namespace troupe {

/// When a `state_log` drops its oldest items. 0 means no limit. Items are dropped by size and age in groups,
/// so a log can exceed those two limits by an eighth, plus the size of one item. A change of the limits takes
/// effect with the next append.
struct log_retention {
  std::uint64_t max_items = 0;
  std::uint64_t max_bytes = 0;  // the total size of the encoded items
  duration max_age{0};          // applies even while the actor is not in memory
};

/// A sequence of values of up to 16 MiB each. Their positions are consecutive and start at 1.
/// Changes and reads behave like those of a `state_map`. The actor's row holds a small index for each log, so
/// an actor should have only a few.
template <class T>
class state_log {
 public:
  struct item {
    std::uint64_t position;
    const T value;
  };
  using cursor = state_cursor<item, std::uint64_t>;

  /// For internal use.
  state_log(activation_context& activation, std::uint16_t slot, log_retention retention = {})
      : collections_(activation.collections()), slot_(slot), retention_(retention) {}
  state_log(const state_log&) = delete;

  /// Replaces the limits of `$Troupe.retention`. They are not stored, so call this in the actor's
  /// constructor.
  void set_retention(const log_retention& retention) { retention_ = retention; }

  /// Returns the position of the oldest item, which equals `end` if the log is empty.
  std::uint64_t first() const { return collections_.bounds_of(slot_).first; }
  /// Returns the position that the next item will get.
  std::uint64_t end() const { return collections_.bounds_of(slot_).end; }

  /// Returns a cursor over the items from `position` on, or from the oldest if it is 0. If the next item has
  /// been dropped, the cursor throws `application_error` with OUT_OF_RANGE.
  cursor scan(std::uint64_t position = 0) const {
    return {collections_, {.collection = slot_, .position = position}};
  }
  /// Like `scan`, but at the end of the log, the cursor waits for the next item as `wait_for` does.
  cursor follow(std::uint64_t position = 0) const {
    return {collections_, {.collection = slot_, .position = position, .waits_at_end = true}};
  }
  /// Yields the first `limit` items that are still retained and whose position is at least `position`.
  task<std::vector<item>> read(std::uint64_t position, std::uint32_t limit) const {
    return detail::collect_items<item, std::uint64_t>(
        collections_, {.collection = slot_, .position = position, .skips_dropped = true}, limit);
  }
  /// Waits until the item at `position` has been appended, which may already be the case. Throws as
  /// `state::changed` does.
  task<> wait_for(std::uint64_t position) const { return collections_.wait_for_item(slot_, position); }

  /// Appends an item, and returns its position. Throws `application_error` if it is too large.
  std::uint64_t append(const T& value) {
    return collections_.append(slot_, retention_, [&](auto target) { detail::write_item(target, value); });
  }
  /// Drops the items before `position`. The positions of the others do not change.
  void drop_before(std::uint64_t position) { collections_.truncate(slot_, position); }

 private:
  detail::collection_context& collections_;
  detail::collection_id slot_;
  log_retention retention_;
};

}  // namespace troupe
