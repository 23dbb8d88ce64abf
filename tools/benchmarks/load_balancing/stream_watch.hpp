// Reads streams of numbers while their replicas are in trouble: nothing may be missing, and nothing come
// twice.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/node/node.hpp>

#include "load_balancing.troupe.hpp"

namespace troupe::load_balancing {

class stream_watch {
 public:
  /// `per_second`: numbers of each stream.
  stream_watch(const node& from, unsigned streams, std::uint32_t per_second);
  ~stream_watch() { (void)finish(); }

  struct outcome {
    std::uint64_t items = 0;
    std::uint64_t misplaced = 0;  // that were not the next number
    unsigned broken = 0;          // streams that ended
    duration longest_gap{0};      // between two items of a stream
    std::string first_problem;    // of those that broke
  };
  /// Stops reading.
  const outcome& finish();

 private:
  void read(const client<bench::Work>& from, std::uint32_t per_second);

  std::atomic<bool> over_{false};
  std::mutex mutex_;  // of the outcome
  outcome seen_;
  std::vector<std::thread> readers_;
};

}  // namespace troupe::load_balancing
