// Reads a server stream of numbered messages (ticks) from the `feed.Ticker` example service on a background
// thread, and counts the ticks that are lost or duplicated during the demo.
#pragma once

#include <atomic>
#include <load/sequence.hpp>
#include <mutex>
#include <string>
#include <thread>

#include <troupe/node.hpp>

namespace troupe::demo {

class tick_reader {
 public:
  explicit tick_reader(const node& observer);
  /// Stops the reader thread. Blocks until that thread receives its next tick or the stream ends.
  ~tick_reader();
  tick_reader(const tick_reader&) = delete;
  tick_reader& operator=(const tick_reader&) = delete;

  struct status {
    load::sequence ticks;
    std::string replica;  // the replica that sent the latest tick
    std::string error;    // why the stream ended; empty while it is open
  };
  /// Returns the current status. Thread-safe.
  status snapshot() const;

 private:
  void read_stream(const node& observer);

  std::atomic<bool> stopping_{false};
  mutable std::mutex mutex_;  // guards `status_`
  status status_;

  std::thread reader_;
};

}  // namespace troupe::demo
