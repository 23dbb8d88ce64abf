// Sends short streams of numbers, one after the other, while their replicas are in trouble: each is to arrive
// as a whole, once.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <troupe/node/node.hpp>

#include "load_balancing.troupe.hpp"

namespace troupe::load_balancing {

class upload_watch {
 public:
  /// `senders` at once.
  upload_watch(const node& from, unsigned senders);
  ~upload_watch() { (void)finish(); }

  struct outcome {
    std::uint64_t uploads = 0;
    std::uint64_t failed = 0;
    std::uint64_t wrong = 0;    // whose answer tells of other numbers than were sent
    std::string first_problem;  // of those that failed
  };
  /// Ends when the last ones have.
  const outcome& finish();

 private:
  void send(const client<bench::Work>& to);

  std::atomic<bool> over_{false};
  std::mutex mutex_;  // of the outcome
  outcome seen_;
  std::vector<std::thread> senders_;
};

}  // namespace troupe::load_balancing
