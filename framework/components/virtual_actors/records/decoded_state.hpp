// The decoded copies of one actor's state.
//
// The turns read and edit one copy in place, so a turn costs no decoding and no copying. If a turn fails,
// that copy is decoded again from the stored state. Handlers that run alongside the turns share a second
// copy.
#pragma once

#include <cstddef>
#include <memory>

#include <troupe/virtual_actor.hpp>

#include "virtual_actors/records/flat_struct.hpp"

namespace troupe::virtual_actors {

/// In each function, `stored` is the state that the finished turns have left. Decoding throws `kj::Exception`
/// if it does not match the state's type.
class decoded_state {
 public:
  detail::state_value& current(const actor_class& actors, const flat_struct& stored) {
    if (!current_) current_ = actors.make_state(), is_stale_ = true;
    if (is_stale_ || source_ != stored.owner()) {
      current_->read(stored.get());
      source_ = stored.owner();
      is_stale_ = false;
    }
    return *current_;
  }
  /// Returns no struct if the copy was cleared and has not been changed since. REQUIRES: `current` has been
  /// called.
  flat_struct encode(bool is_cleared) const {
    if (is_cleared && current_->is_default()) return {};
    return flat_struct::written_by([this](auto target) { current_->write(target); });
  }
  /// Records that `stored` is the encoding of the current copy, or that the state was cleared.
  void on_sealed(const flat_struct& stored) {
    source_ = stored.owner();
    snapshot_ = {};
  }
  /// Records that the current copy has changes that were not committed.
  void discard_edits() { is_stale_ = true; }

  const detail::state_copy& snapshot(const actor_class& actors, const flat_struct& stored) {
    if (snapshot_.value && snapshot_.version == stored.owner()) return snapshot_;
    auto value = actors.make_state();
    value->read(stored.get());
    return snapshot_ = {std::move(value), stored.owner()};
  }

  /// Estimates the heap memory of the copies. A decoded value is typically twice as large as its encoding.
  std::size_t memory_bytes(const flat_struct& stored) const {
    return 2 * stored.bytes().size() * (std::size_t{current_ != nullptr} + (snapshot_.value != nullptr));
  }

 private:
  std::unique_ptr<detail::state_value> current_;
  std::shared_ptr<const void> source_;  // the stored state that `current_` started from
  bool is_stale_ = false;
  detail::state_copy snapshot_;
};

}  // namespace troupe::virtual_actors
