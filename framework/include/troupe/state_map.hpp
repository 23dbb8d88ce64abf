// A durable ordered map that belongs to one virtual actor. Unlike the actor's state, it is loaded on demand,
// and a commit writes only the items that have changed.
//
//   room(const troupe::actor_key&, troupe::state<State> state) : members_(state, "members") {}
//   troupe::state_map<std::string, Member> members_;
//
//   members_.put("ann", {.is_active = true});
//   const auto member = co_await members_.get("bob");
//   if (member && member->is_active) ...
//
// See framework/docs/guides/collections.md.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/detail/api/collection.hpp>

namespace troupe {

/// A map from strings or integers to a value type, such as a generated struct. Strings are ordered by their
/// bytes. A key can have 1,024 bytes, and a value 16 MiB.
///
/// Changes commit with the turn, and throw `application_error` wherever `state::edit` does. A read sees the
/// changes of its own turn. On a `const` map, as in a streaming handler, it sees only those of finished
/// turns. A read that misses the cache waits for the store. If the store fails, the read throws
/// `application_error` and the call is retried.
template <class Key, class T>
requires std::same_as<Key, std::string> || std::integral<Key>
class state_map : detail::collection {
  static_assert(detail::check_storable<T>());

 public:
  struct item {
    Key key;
    T value;
  };
  /// Selects items for `list`. To get the next page, set `after` to the last key of the previous one.
  struct range {
    std::optional<Key> first;  // the lowest key to include
    std::optional<Key> end;    // only lower keys are included
    std::optional<Key> after;  // only keys that follow this one in the order of the list are included
    std::uint32_t limit = 100;
    bool is_descending = false;
  };

  /// `name` identifies the map within its actor. It can have up to 100 bytes, none of which may be zero.
  template <class State>
  state_map(const state<State>& owner, std::string name)
      : detail::collection(owner, {detail::collection_id::kind::map, std::move(name)}) {}

  /// Returns a copy of the value of `key`, or nothing. To change the value, `put` the copy back.
  task<std::optional<T>> get(Key key) { return find(*this, std::move(key), view::current_turn); }
  task<std::optional<T>> get(Key key) const { return find(*this, std::move(key), view::finished_turns); }
  /// Returns the first `selected.limit` items of the range, or all of them if there are fewer.
  task<std::vector<item>> list(const range& selected = range()) {
    return read(*this, selected, view::current_turn);
  }
  task<std::vector<item>> list(const range& selected = range()) const {
    return read(*this, selected, view::finished_turns);
  }

  /// Adds or replaces the value of `key`. Throws `application_error` if the key or the value is too large.
  void put(Key key, const T& value) {
    activation_->put_item(id_, encode(std::move(key)),
                          [&](auto target) { detail::write_item(target, value); });
  }
  /// Removes `key`. Does nothing if it does not exist.
  void erase(Key key) { activation_->erase_items(id_, only(std::move(key))); }
  /// Removes the keys that are at least `first` and lower than `end`.
  void erase(Key first, Key end) {
    activation_->erase_items(id_, {encode(std::move(first)), encode(std::move(end))});
  }
  void clear() { activation_->erase_items(id_, {}); }

 private:
  using view = detail::read_view;

  static std::string encode(Key key) { return detail::encode_key(std::move(key)); }
  static detail::key_range only(Key key) {
    const auto encoded = encode(std::move(key));
    return {encoded, encoded + '\0'};
  }
  static detail::key_range keys_of(const range& selected) {
    detail::key_range keys;
    if (selected.first) keys.first = encode(*selected.first);
    if (selected.end) keys.end = encode(*selected.end);
    if (!selected.after) return keys;
    const auto after = encode(*selected.after);
    if (!selected.is_descending && keys.first <= after) keys.first = after + '\0';
    if (selected.is_descending && (!keys.end || after < *keys.end)) keys.end = after;
    return keys;
  }

  // The coroutines take a copy of the map, which is only a handle, so that a temporary map can be used.

  static task<std::optional<T>> find(state_map map, Key key, view seen) {
    auto found = co_await map.activation_->read_items(map.id_, only(std::move(key)), 1, false, seen);
    if (found.empty()) co_return std::nullopt;
    co_return detail::read_item<T>(found.front().value);
  }
  static task<std::vector<item>> read(state_map map, range selected, view seen) {
    auto found = co_await map.activation_->read_items(map.id_, keys_of(selected), selected.limit,
                                                      selected.is_descending, seen);
    std::vector<item> items;
    for (auto& stored : found)
      items.push_back({detail::decode_key<Key>(stored.key), detail::read_item<T>(stored.value)});
    co_return items;
  }
};

}  // namespace troupe
