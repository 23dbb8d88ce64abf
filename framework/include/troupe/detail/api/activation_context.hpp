// The interface through which a virtual actor uses its persistent state, timers, reminders and
// messages. It is implemented by the activation, the framework's record of one in-memory actor. Comparable to
// `IGrainContext` in Orleans.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/any.h>

#include <troupe/actor_key.hpp>
#include <troupe/detail/api/handles.hpp>
#include <troupe/schedule.hpp>
#include <troupe/task.hpp>
#include <troupe/values.hpp>

namespace troupe {

struct log_retention;

namespace detail {

/// Identifies a `state_map` or `state_log` within its actor, by the index of its field among the pointers of
/// the struct `State`. Neither a new name nor a new field changes that index.
using collection_id = std::uint16_t;

/// The keys from `first` up to, but not including, `end`.
struct key_range {
  std::string first;
  std::optional<std::string> end;  // unset if there is no upper bound
};

struct stored_item {
  std::string key;
  std::shared_ptr<const void> owner;  // keeps `value` alive
  capnp::AnyPointer::Reader value;
};

/// The progress of an iteration over a collection.
struct item_scan {
  static constexpr std::uint32_t max_page_items = 1024;

  /// Leaves out `key` and all keys that come before it in the order of the scan.
  void skip_past(const std::string& key) {
    if (!is_descending && keys.first <= key) keys.first = key + '\0';
    if (is_descending && (!keys.end || key < *keys.end)) keys.end = key;
  }

  collection_id collection = 0;
  key_range keys{};  // those after the last item that was yielded
  bool is_descending = false;
  std::optional<std::uint64_t> position{};  // of a log: that of the next page, or 0 for the oldest item
  bool skips_dropped = false;               // of a log: dropped items are not an error
  bool waits_at_end = false;                // of a log
  bool is_exhausted = false;                // no page follows the current one
  std::optional<std::size_t> kept_bytes{};  // the size of the items so far, if the handler keeps all of them
  std::uint32_t page_items = 16;            // grows with each page
  std::vector<stored_item> page{};          // in reverse order
  std::uint64_t page_revision = 0;          // `collection_edits::revision` when the page was read
  std::optional<std::size_t> known_puts{};  // the turn's puts at the previous step
};

struct log_bounds {
  std::uint64_t first = 1, end = 1;
};

/// A decoded copy of an actor's state or of an item. `typed_value` implements it for each type.
class state_value {
 public:
  virtual ~state_value() = default;
  /// Replaces the value. Throws `kj::Exception` if `source` does not match its type.
  virtual void read(capnp::AnyPointer::Reader source) = 0;
  virtual void write(capnp::AnyPointer::Builder target) const = 0;
  virtual bool is_default() const = 0;
};

using value_factory = std::unique_ptr<state_value> (*)();

struct state_copy {
  std::shared_ptr<const state_value> value;
  std::shared_ptr<const void> version;  // null if there is no state
};

/// The framework's implementation of one actor's `state_map`s and `state_log`s.
class collection_context {
 public:
  virtual task<std::optional<stored_item>> next_item(item_scan& scan) = 0;
  virtual task<std::uint64_t> count_items(collection_id map, key_range keys) = 0;
  /// Returns a value that the current turn owns and commits.
  virtual task<std::shared_ptr<state_value>> edit_item(collection_id map, std::string key,
                                                       value_factory make_value) = 0;
  virtual void put_item(collection_id map, std::string_view key, write_function write) = 0;
  virtual void erase_items(collection_id map, const key_range& keys) = 0;
  virtual log_bounds bounds_of(collection_id log) const = 0;
  /// Returns the item's position.
  virtual std::uint64_t append(collection_id log, const log_retention& retention, write_function write) = 0;
  virtual void truncate(collection_id log, std::uint64_t first) = 0;
  virtual task<> wait_for_item(collection_id log, std::uint64_t position) = 0;

 protected:
  ~collection_context() = default;
};

}  // namespace detail

/// The framework's implementation of a virtual actor's state, timers, reminders and messages. The
/// classes `virtual_actor` and `state` forward to the functions here, and document them.
class activation_context {
 public:
  /// Returns the activation whose actor is being constructed. Throws `std::logic_error` outside an actor.
  static activation_context& current();

  virtual const actor_key& key() const = 0;
  /// Returns the value that the turns read and edit. It is always the same object.
  virtual detail::state_value& state() = 0;
  /// Makes the current turn commit `state()`. Returns a pointer to it that the turn owns.
  virtual std::shared_ptr<detail::state_value> edit_state() = 0;
  /// Makes the current turn delete the state, unless `state()` has other than default values by then.
  virtual void mark_cleared() = 0;
  virtual bool has_state() const = 0;
  /// Returns the state that the finished turns have left.
  virtual detail::state_copy snapshot() = 0;
  /// Waits until the version of `snapshot` differs from `seen`.
  virtual task<> changed(std::shared_ptr<const void> seen) = 0;
  virtual task<> commit() = 0;
  virtual detail::collection_context& collections() = 0;

  // An empty `timer_schedule` or `reminder_schedule` cancels the timer or reminder called `name`.
  virtual void set_timer(std::string_view name, std::optional<schedule> timer_schedule) = 0;
  virtual void set_reminder(std::string_view name, std::optional<schedule> reminder_schedule,
                            std::string_view payload = {}) = 0;
  virtual void send_message(detail::call_record& message, duration delay) = 0;
  virtual void set_expiry(std::optional<duration> delay) = 0;
  virtual void delete_actor() = 0;

 protected:
  ~activation_context() = default;
};

}  // namespace troupe
