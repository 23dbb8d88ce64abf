// Sizes the HTTP/2 receive window of a request stream. The default window of 64 KiB would limit an upload to
// that much for each round trip. It does no I/O.
//
// The window grows only while the service keeps up with a fast client, so idle streams cost nothing. HTTP/2
// cannot take credit back, so the growth counts against the client's memory until the request ends.
#pragma once

#include <cstddef>
#include <utility>

#include <troupe/time.hpp>

#include "runtime/budget.hpp"

namespace troupe::gateway {

class upload_window {
 public:
  static constexpr std::size_t initial_bytes = 64u << 10, max_bytes = 4u << 20;

  /// `memory` is the budget of the stream's client.
  upload_window(runtime::budget_ptr memory, time_point now)
      : memory_(memory), growth_(std::move(memory)), since_(now) {}

  std::size_t size() const { return initial_bytes + growth_.size(); }

  /// Records that the gateway has taken `bytes` out of the window. Returns true if the window has grown.
  bool on_consumed(std::size_t bytes, time_point now) {
    consumed_ += bytes;
    if (consumed_ < size()) return false;
    consumed_ = 0;
    if (now - std::exchange(since_, now) > max_round_trip || size() == max_bytes) return false;
    // Windows may fill only the first quarter of the budget, and leave space there for smaller windows.
    const auto added = 3 * size();
    return memory_->has_room(memory_->limit() / 4 * 3 + 4 * added) &&
           growth_.try_resize(growth_.size() + added);
  }

 private:
  /// If a window's worth of data takes longer than this, the window is not what limits the stream.
  static constexpr duration max_round_trip = std::chrono::seconds(2);

  runtime::budget_ptr memory_;
  runtime::permit growth_;
  std::size_t consumed_ = 0;  // since `since_`
  time_point since_;
};

}  // namespace troupe::gateway
