// The handler's side of a streaming call. Outgoing items are sent in batches, subject to flow control and to
// the memory budget for the caller. Incoming items, if the method has any, are read from `params()`.
//
// A stream starts with an initial response, called its head. The head, the items and finally the finished
// request all travel to the server actor through one queue (the outbox), so they arrive in that order. The
// arrival of the request ends the stream. Notifications from the server actor are posted to the run queue of
// the handler's actor, so only the handler's actor changes the stream's state.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include <troupe/metadata.hpp>
#include <troupe/time.hpp>

#include "runtime/budget.hpp"
#include "runtime/run_queue.hpp"
#include "server/param_stream.hpp"
#include "wire/stream.hpp"
#include "wire/streaming/flow_control.hpp"

namespace troupe::runtime {
class output_gate;
}

namespace troupe::server {

class incoming_request;
struct stream_part;

class result_stream final : public std::enable_shared_from_this<result_stream> {
 public:
  /// Must be constructed on the handler's actor. `request` must stay alive until `close` is called.
  explicit result_stream(incoming_request& request);
  ~result_stream();

  /// REQUIRES: `close` has not been called.
  attempt_id attempt() const;
  /// Returns true once the stream has been opened or has finished.
  bool has_started() const { return phase_ != phase::not_started; }
  /// Returns true if an item may be added now.
  bool has_capacity() const { return has_credit() && !is_backlogged(); }
  /// Returns true if the client has cancelled the stream or disconnected, or if the handler has finished.
  bool is_finished() const { return phase_ == phase::finished; }

  // Before calling `open`, call whichever of the next two functions apply to the method's signature.
  /// Declares that the handler reads a stream of items from the caller.
  void enable_params() { params_ = std::make_unique<param_stream>(*request_); }
  /// Declares that the handler sends items.
  void enable_items() { sends_items_ = true; }

  /// Returns true if one of the two functions above has been called.
  bool is_enabled() const { return sends_items_ || params_ != nullptr; }

  /// Opens the stream by sending its initial response, which carries the results that the handler has set so
  /// far. Items can be added once the server actor has sent that response. If only the caller streams items,
  /// the results are sent at the end of the stream instead. Does nothing if the stream has started.
  void open();
  /// Sends the request's headers, which must not change afterwards, and opens the stream if necessary. Does
  /// nothing the second time.
  void send_headers();
  bool has_sent_headers() const { return has_sent_headers_; }
  /// Adds an item to the current batch, which is sent when it is full or when the handler next suspends.
  /// REQUIRES: `has_capacity()` and `has_sent_headers()`.
  void add(wire::item_envelope& item);
  /// The size of the previous item in words, as an allocation hint for the next one.
  std::size_t last_item_words() const { return last_item_words_; }
  /// Sends the current batch, and runs `on_ready` on the handler's actor once another item may be added or
  /// the stream has finished. The callback never runs immediately.
  void when_ready(std::function<void()> on_ready);
  /// Returns true while a `when_ready` callback is pending.
  bool has_waiter() const { return static_cast<bool>(on_ready_); }
  /// Returns the stream of items from the caller, or null if `enable_params` has not been called.
  param_stream* params() const { return params_.get(); }
  /// Makes the initial response and each batch wait for the gate that `current_gate` returns when they are
  /// sent. It returns null if they need not wait.
  void use_gates(std::function<std::shared_ptr<runtime::output_gate>()> current_gate);
  /// Drops the items that have not been sent since `use_gates`, and stops using gates. Call it before
  /// `close`.
  void drop_gated_output();
  /// Sends the current batch, and the batches whose gates have opened.
  void flush();
  /// Sends the items that are still batched and ends the stream. Call it when the handler has finished.
  void close();

  // --- Called by the server, on the event loop -----------------------------------------------------------

  /// Adds flow-control credit from the client. The first call, with 0 bytes, signals that the stream's
  /// initial response has been sent.
  void on_credit(std::size_t bytes);
  /// Ends the stream because the client has cancelled it or disconnected.
  void on_reader_gone();
  /// Returns the time at which the stream was paused because the client has too many unread responses. Valid
  /// after a `stream_part::stalled` event.
  time_point stalled_since() const { return stalled_since_.load(std::memory_order_relaxed); }
  /// Resumes a stalled stream. Call it once the client has caught up.
  void resume();
  /// Returns true if the results are sent at the end of the stream rather than in its initial response.
  bool sends_results_last() const { return !sends_items_; }

 private:
  enum class phase : std::uint8_t { not_started, opening, open, finished };
  struct gated_output;

  bool has_credit() const { return phase_ == phase::open && window_.has_credit(); }
  bool is_backlogged() const;
  /// Asks the server actor to call `resume` later, if the handler has flow-control credit and is waiting only
  /// because the client has too many unread responses.
  void report_stall();
  const metadata_list& headers() const;
  void append(wire::item_envelope& item);
  void send_head();
  void send_frames(std::vector<std::byte> frames);
  void send_released_batches();
  /// Posts `action` to the handler's actor once `gate` is open.
  void when_open(runtime::output_gate& gate, void (result_stream::*action)());
  void wake();

  incoming_request* request_;  // Null after `close`.
  std::shared_ptr<runtime::run_queue> queue_;
  std::function<void()> on_ready_;
  std::vector<std::byte> frames_;  // Encoded stream items waiting to be sent together.
  runtime::permit unsent_;         // Counts `frames_` against the calling peer's memory budget.
  std::atomic<time_point> stalled_since_{never};  // Reset when an item is added.
  std::uint32_t last_item_words_ = 0;
  std::uint16_t last_batch_bytes_ = 0;  // An allocation hint for the next batch.
  phase phase_ = phase::not_started;
  bool flush_scheduled_ : 1 = false;
  bool sends_items_ : 1 = false;
  bool awaits_resume_ : 1 = false;
  bool has_sent_headers_ : 1 = false;
  streaming::stream_window window_;
  std::unique_ptr<param_stream> params_;
  std::unique_ptr<gated_output> gated_;  // Null unless `use_gates` has been called.
};

/// An event that a streaming handler passes to the server actor, which runs on the event loop. Exactly one of
/// `opened`, `frames`, `credit` and `stalled` is set.
struct stream_part {
  /// Always valid, because the server actor frees a request only after handling all events of its stream.
  incoming_request* request;
  /// The stream that has just been opened.
  std::shared_ptr<result_stream> opened = nullptr;
  const metadata_list* headers = nullptr;            // The headers of `opened`, or null if they follow later.
  std::vector<std::byte> frames = {};                // Serialized items.
  std::size_t credit = 0;                            // Flow-control credit for the client's upload, in bytes.
  runtime::permit charge = {};                       // Counts `frames` against the caller's memory budget.
  std::shared_ptr<result_stream> stalled = nullptr;  // A stream that backpressure has paused.
};

}  // namespace troupe::server
