// The send and replay buffer of a client stream. It batches outgoing frames for the connection, and retains a
// copy of the start of the stream so that a retry can replay it to another replica. It is used only on the
// event loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "wire/streaming/flow_control.hpp"

namespace troupe::streaming {

class replay_buffer {
 public:
  /// A client stream can be replayed to another replica, and thus retried like a unary call, until it has
  /// sent about this many bytes. The limit equals the initial flow-control window.
  static constexpr std::size_t max_retained_bytes = stream_window::default_initial_size;

  /// If `may_send_twice` is false, the buffer keeps only frames that have never been sent.
  explicit replay_buffer(bool may_send_twice) : may_send_twice_(may_send_twice) {}

  /// Returns true if any frame has been added.
  bool has_frames() const { return has_frames_; }
  /// Returns true if all frames are still retained, so that the stream can be replayed.
  bool is_replayable() const { return is_replayable_; }

  /// Queues a frame for sending, and keeps a copy for replay if the stream is still within
  /// `max_retained_bytes`. Calls `send(frames)` whenever a batch is full.
  template <class Send>
  void add(std::vector<std::byte> frame, Send&& send) {
    if (!may_send_twice_ || retained_.size() >= max_retained_bytes) {
      is_replayable_ = false;
      retained_ = {};
    }
    retain(frame);
    if (batch_.size() + frame.size() > max_batch_bytes) flush(send);
    if (batch_.empty()) {
      batch_ = std::move(frame);
    } else {
      // With `insert`, GCC 14 wrongly warns of an overflow.
      batch_.resize(batch_.size() + frame.size());
      std::copy_backward(frame.begin(), frame.end(), batch_.end());
    }
    if (batch_.size() >= max_batch_bytes) flush(send);
  }
  /// Retains a frame for replay without sending it. Used while the stream is failing over and has no replica.
  void retain(const std::vector<std::byte>& frame) {
    has_frames_ = true;
    if (is_replayable_) retained_.insert(retained_.end(), frame.begin(), frame.end());
  }
  template <class Send>
  void flush(Send&& send) {
    if (!batch_.empty()) send(std::exchange(batch_, {}));
  }
  /// Empties the buffer and returns the saved copy of the stream's frames. To replay the stream to another
  /// replica, the caller adds them to the buffer again.
  /// REQUIRES: `is_replayable()`.
  std::vector<std::byte> take_for_replay() {
    batch_ = {};
    return std::exchange(retained_, {});
  }

 private:
  static constexpr std::size_t max_batch_bytes = 16u << 10;

  bool may_send_twice_;
  std::vector<std::byte> retained_;
  std::vector<std::byte> batch_;
  bool has_frames_ = false;
  bool is_replayable_ = true;
};

}  // namespace troupe::streaming
