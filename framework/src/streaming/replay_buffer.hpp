// What a caller has sent of its stream, on the event loop: gathered for the link, and kept as long as another
// replica may have to read it from the beginning.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include <troupe/detail/streaming/flow_control.hpp>

namespace troupe::streaming {

class replay_buffer {
 public:
  /// What is sent before any credit but the first has come: an upload of so much is repeated as any call.
  static constexpr std::size_t kept_max = stream_window::first;

  /// Whether anything was sent.
  bool is_any() const { return is_any_; }
  /// Whether all that was sent is here.
  bool is_whole() const { return is_whole_; }

  /// One frame, for a reader that is there: `send(frames)` gets what is to leave now.
  template <class Send>
  void add(std::vector<std::byte> frame, Send&& send) {
    if (kept_.size() >= kept_max) forget();
    keep(frame);
    if (leaving_.size() + frame.size() > batch_bytes) flush(send);
    if (leaving_.empty())
      leaving_ = std::move(frame);
    else
      leaving_.insert(leaving_.end(), frame.begin(), frame.end());
    if (leaving_.size() >= batch_bytes) flush(send);
  }
  /// The same for the next reader, whoever that will be.
  void keep(const std::vector<std::byte>& frame) {
    is_any_ = true;
    if (is_whole_) kept_.insert(kept_.end(), frame.begin(), frame.end());
  }
  template <class Send>
  void flush(Send&& send) {
    if (!leaving_.empty()) send(std::exchange(leaving_, {}));
  }
  /// It will not be sent again, whatever comes.
  void forget() {
    is_whole_ = false;
    kept_ = {};
  }
  /// Empties the buffer and returns the frames that were sent, to be added again for another replica.
  /// REQUIRES: is_whole.
  std::vector<std::byte> take_for_replay() {
    leaving_ = {};
    return std::exchange(kept_, {});
  }

 private:
  static constexpr std::size_t batch_bytes = 16u << 10;

  std::vector<std::byte> kept_;
  std::vector<std::byte> leaving_;
  bool is_any_ = false;
  bool is_whole_ = true;
};

}  // namespace troupe::streaming
