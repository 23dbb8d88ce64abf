// A minimal parallel for loop, used to run independent simulations on several threads.
#pragma once

#include <atomic>
#include <cstddef>
#include <thread>
#include <vector>

namespace troupe::simulator {

/// Calls `work(index)` for every index below `count`, on `threads` threads, and returns when all are done.
template <class Work>
void for_each_in_parallel(std::size_t count, unsigned threads, Work&& work) {
  std::atomic<std::size_t> next{0};
  const auto run_worker = [&] {
    for (std::size_t index = next++; index < count; index = next++) work(index);
  };
  std::vector<std::thread> workers;
  for (unsigned k = 1; k < threads; ++k) workers.emplace_back(run_worker);
  run_worker();
  for (auto& worker : workers) worker.join();
}

}  // namespace troupe::simulator
