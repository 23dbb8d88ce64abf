// Reads one stream for as long as the demo lasts.
#pragma once

#include <atomic>
#include <load_generator/sequence.hpp>
#include <mutex>
#include <string>
#include <thread>

#include <troupe/node/node.hpp>

namespace troupe::demo {

class tick_reader {
 public:
  explicit tick_reader(const node& by);
  /// Once the next tick is there.
  ~tick_reader();
  tick_reader(const tick_reader&) = delete;
  tick_reader& operator=(const tick_reader&) = delete;

  struct seen {
    load::sequence ticks;
    std::string from;     // the replica that sent the last one
    std::string problem;  // why it ended, if so
  };
  /// Until now.
  seen look() const;

 private:
  void read(const node& by);

  std::atomic<bool> over_{false};
  mutable std::mutex mutex_;  // guards what follows
  seen seen_;

  std::thread reader_;
};

}  // namespace troupe::demo
