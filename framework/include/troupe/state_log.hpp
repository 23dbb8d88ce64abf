// A durable append-only log that belongs to one virtual actor. Unlike the actor's state, it is loaded on
// demand, and a commit writes only the items that were appended.
//
//   room(const troupe::actor_key&, troupe::state<State> state) : posts_(state, "posts", {.max_age = 24h}) {}
//   troupe::state_log<Post> posts_;
//
//   posts_.append({.text = "hello"});
//   for (const auto& post : co_await posts_.read(posts_.first(), 50)) ...
//
// See framework/docs/guides/collections.md.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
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
class state_log : detail::collection {
  static_assert(detail::check_storable<T>());

 public:
  struct item {
    std::uint64_t position;
    T value;
  };

  /// `name` identifies the log within its actor. It can have up to 100 bytes, none of which may be zero.
  template <class State>
  state_log(const state<State>& owner, std::string name, log_retention retention = {})
      : detail::collection(owner, {detail::collection_id::kind::log, std::move(name)}),
        retention_(retention) {}

  /// Returns the position of the oldest item, which equals `end` if the log is empty.
  std::uint64_t first() { return activation_->bounds_of(id_, view::current_turn).first; }
  std::uint64_t first() const { return activation_->bounds_of(id_, view::finished_turns).first; }
  /// Returns the position that the next item will get.
  std::uint64_t end() { return activation_->bounds_of(id_, view::current_turn).end; }
  std::uint64_t end() const { return activation_->bounds_of(id_, view::finished_turns).end; }

  /// Returns the first `limit` items whose position is at least `position`, or all of them if there are
  /// fewer. If the item at `position` has been dropped, the result starts at a later one.
  task<std::vector<item>> read(std::uint64_t position, std::uint32_t limit = 100) {
    return read_from(*this, position, limit, view::current_turn);
  }
  task<std::vector<item>> read(std::uint64_t position, std::uint32_t limit = 100) const {
    return read_from(*this, position, limit, view::finished_turns);
  }
  /// Waits until the item at `position` has been appended, which may already be the case. Like
  /// `state::changed`, it is only for `const` handlers, and throws `operation_cancelled` on a cancellation.
  task<> wait_for(std::uint64_t position) const { return activation_->wait_for_item(id_, position); }

  /// Appends an item, and returns its position. Throws `application_error` if it is too large.
  std::uint64_t append(const T& value) {
    return activation_->append(id_, retention_, [&](auto target) { detail::write_item(target, value); });
  }
  /// Drops the items before `position`. The positions of the others do not change.
  void drop_before(std::uint64_t position) { activation_->truncate(id_, position); }

 private:
  using view = detail::read_view;

  static task<std::vector<item>> read_from(state_log log, std::uint64_t position, std::uint32_t limit,
                                           view seen) {
    auto found =
        co_await log.activation_->read_items(log.id_, {detail::encode_key(position), {}}, limit, false, seen);
    std::vector<item> items;
    for (auto& stored : found)
      items.push_back({detail::decode_key<std::uint64_t>(stored.key), detail::read_item<T>(stored.value)});
    co_return items;
  }

  log_retention retention_;
};

}  // namespace troupe
