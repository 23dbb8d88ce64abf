// Scatter-gather: starts one asynchronous operation on each of several actors, and collects the results.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::runtime {

/// Returns a thread-safe function that runs `on_done` once it has been called `count` times (at least 1).
inline std::function<void()> make_countdown(std::size_t count, std::function<void()> on_done) {
  return [remaining = std::make_shared<std::atomic<std::size_t>>(count), on_done = std::move(on_done)] {
    if (--*remaining == 0) on_done();
  };
}

/// Calls `start(actor, on_result)` for each of `actors`, which must not be empty. Once each `on_result` has
/// been called, passes the results to `on_all`, in the order of `actors`. `on_all` runs on the thread that
/// delivered the last result.
template <class Result, class Actor, class Start, class OnAll>
void gather(const std::vector<std::shared_ptr<Actor>>& actors, Start start, OnAll on_all) {
  const auto slots = std::make_shared<std::vector<std::optional<Result>>>(actors.size());
  const auto count_down = make_countdown(actors.size(), [slots, on_all = std::move(on_all)] {
    std::vector<Result> results;
    for (auto& slot : *slots) results.push_back(std::move(*slot));
    on_all(std::move(results));
  });
  for (std::size_t i = 0; i < actors.size(); ++i)
    start(*actors[i], [slots, count_down, i](Result value) {
      (*slots)[i] = std::move(value);
      count_down();
    });
}

}  // namespace troupe::runtime
