// The work that waits until a peer's memory budget allows it (peer_budget.hpp).
//
// Any thread can free memory, so the queue polls the budgets, and only while something waits. It resumes a
// few producers at a time, because the first ones may fill the budget again. Sans-IO; not thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include <troupe/base/time.hpp>

#include "server/peer_budget.hpp"

namespace troupe::server {

class backpressure_queue {
 public:
  using callback = std::function<void()>;

  static constexpr duration poll_interval = std::chrono::milliseconds(2);
  /// For each peer.
  static constexpr std::size_t producers_per_poll = 64;

  /// A handler or a stream. It is resumed when the peer is not backlogged, the earliest `since` first.
  void add_producer(const std::shared_ptr<peer_budget>& budget, time_point since, callback resume,
                    time_point now);
  /// A paused link. It is resumed when the peer may be read.
  void add_reader(const std::shared_ptr<peer_budget>& budget, callback resume, time_point now);

  /// `never` if nothing waits.
  time_point next_poll() const { return next_poll_; }
  /// Runs the callbacks that may resume. They may add to the queue. Does nothing before `next_poll`.
  void poll(time_point now);

 private:
  struct waiters {
    std::shared_ptr<peer_budget> budget;
    std::multimap<time_point, callback> producers;
    std::vector<callback> readers;
  };

  waiters& waiters_of(const std::shared_ptr<peer_budget>& budget, time_point now);

  std::vector<waiters> peers_;  // few; not ordered by address, so that simulations are deterministic
  time_point next_poll_ = never;
};

}  // namespace troupe::server
