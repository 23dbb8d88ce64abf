// The handler's end of a stream. Its results leave in batches, as far as their reader keeps up; what its
// caller sends waits in `params`.
//
// What it sends goes by the outbox, as the answer does, and so before it. What the server says comes by the
// turn queue: all but that happens in turns of the handler's actor.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/detail/runtime/run_queue.hpp>
#include <troupe/detail/server/memory_charge.hpp>
#include <troupe/detail/server/param_stream.hpp>
#include <troupe/detail/streaming/flow_control.hpp>
#include <troupe/detail/wire/stream.hpp>

namespace troupe::server {

class incoming_request;

class result_stream final : public std::enable_shared_from_this<result_stream> {
 public:
  /// Made in a turn. `of` outlives `close`.
  explicit result_stream(incoming_request& of);

  /// REQUIRES: it has not been closed.
  attempt_id attempt() const;
  /// Whether its head has left, or is about to.
  bool has_begun() const { return phase_ != phase::closed; }
  /// An item may be added.
  bool has_room() const { return has_credit() && !is_backlogged(); }
  /// Nobody reads it any more, or its handler has ended.
  bool is_over() const { return phase_ == phase::over; }

  // Before it begins, as the method has it:
  /// The handler reads a stream of parameters.
  void take_params() { params_ = std::make_unique<param_stream>(*of_); }
  /// The handler sends items.
  void give_items() { gives_items_ = true; }

  /// The results as they are now leave as its head, and there is room once that is done. Where it has no
  /// items they are its end. REQUIRES: it has not begun.
  void open();
  /// It leaves at the end of the turn, if not before. REQUIRES: has_room.
  void add(wire::item_envelope& item);
  /// How many words the last one took.
  std::size_t usual_words() const { return usual_words_; }
  /// Runs `ready` once there is room, or never will be.
  void when_ready(std::function<void()> ready);
  /// True while a `ready` callback is pending.
  bool has_waiter() const { return static_cast<bool>(ready_); }
  /// Null where it takes none.
  param_stream* params() const { return params_.get(); }
  /// Its handler has ended.
  void close();

  // --- The server's, from its own thread ---------------------------------------------------------------

  /// Its reader gives credit; first of all, with nothing, its head has left.
  void was_credited(std::size_t bytes);
  /// Nobody reads it any more.
  void was_cut();
  /// After `stream_part::stalled`: when the stream began to wait for its reader's memory budget.
  time_point stalled_since() const { return stalled_since_.load(std::memory_order_relaxed); }
  /// After `stream_part::stalled`: the budget allows sending again.
  void resume();
  /// Its results are not its head, but its end.
  bool answers_last() const { return !gives_items_; }

 private:
  enum class phase : std::uint8_t { closed, opening, open, over };

  bool has_credit() const { return phase_ == phase::open && window_.is_open(); }
  bool is_backlogged() const;
  /// Asks the server for `resume`, if only the reader's memory budget keeps the handler waiting.
  void report_stall();
  void flush();
  void say(std::vector<std::byte> frames);
  void wake();

  incoming_request* of_;  // null once that has ended
  std::shared_ptr<runtime::run_queue> home_;
  std::function<void()> ready_;
  std::vector<std::byte> frames_;                 // that have not left
  memory_charge unsent_;                          // for `frames_`
  std::atomic<time_point> stalled_since_{never};  // `never` once it has sent an item
  std::uint32_t usual_words_ = 0;                 // of an item
  std::uint16_t usual_bytes_ = 0;                 // of such a batch
  phase phase_ = phase::closed;
  bool flushes_later_ : 1 = false;
  bool gives_items_ : 1 = false;
  bool awaits_resume_ : 1 = false;
  streaming::stream_window window_;
  std::unique_ptr<param_stream> params_;
};

/// What a handler says of its stream: that it opens, an item or credit.
struct stream_part {
  incoming_request* of;  // in its handler's hands, or behind this in the outbox
  std::shared_ptr<result_stream> opens = nullptr;
  std::vector<std::byte> frames = {};                // items
  std::size_t credit = 0;                            // for its parameters
  memory_charge charge = {};                         // for `frames`
  std::shared_ptr<result_stream> stalled = nullptr;  // it waits for its reader's memory budget
};

}  // namespace troupe::server
