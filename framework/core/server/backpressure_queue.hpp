// Holds the work that backpressure has paused, until the peer's memory budget (peer_budget.hpp) allows it to
// continue. The waiters are producers (requests and streams that would generate more output for the peer) and
// readers (connections that are not being read).
//
// Any thread can free memory, so the queue polls the budgets, but only while it has waiters. Each poll
// resumes a limited number of producers, because the first ones may exhaust the budget again. Performs no I/O
// and is not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "server/peer_budget.hpp"

namespace troupe::server {

class backpressure_queue {
 public:
  using callback = std::function<void()>;

  static constexpr duration poll_interval = std::chrono::milliseconds(2);
  /// The maximum number of deferred requests and stalled streams that one poll resumes for each peer.
  static constexpr std::size_t max_producers_per_poll = 64;

  /// Adds a request or stream that is paused because the peer has too many unread responses (see
  /// `peer_budget::is_backlogged`). `resume` runs once the peer has read enough of them. Entries with the
  /// earliest `since` resume first.
  void add_producer(const std::shared_ptr<peer_budget>& budget, time_point since, callback resume,
                    time_point now) {
    waiters_of(budget, now).producers.emplace(since, std::move(resume));
  }
  /// Adds a connection whose reading is paused. `resume` runs once the peer's memory budget allows reading
  /// again.
  void add_reader(const std::shared_ptr<peer_budget>& budget, callback resume, time_point now) {
    waiters_of(budget, now).readers.push_back(std::move(resume));
  }

  /// Returns the time at which `poll` should next be called, or `never` if the queue is empty.
  time_point next_poll() const { return next_poll_; }
  /// Runs the waiting callbacks of each peer that is within its budget again. The callbacks may add to the
  /// queue. Does nothing if `now` is before `next_poll()`.
  void poll(time_point now) {
    if (peers_.empty() || now < next_poll_) return;
    std::vector<callback> resumed;
    for (auto& peer : peers_) {
      if (peer.budget->may_read())
        for (auto& reader : std::exchange(peer.readers, {})) resumed.push_back(std::move(reader));
      if (peer.budget->is_backlogged()) continue;
      for (std::size_t i = 0; i < max_producers_per_poll && !peer.producers.empty(); ++i)
        resumed.push_back(std::move(peer.producers.extract(peer.producers.begin()).mapped()));
    }
    std::erase_if(peers_, [](const waiters& peer) { return peer.producers.empty() && peer.readers.empty(); });
    next_poll_ = peers_.empty() ? never : now + poll_interval;
    for (const auto& resume : resumed) resume();
  }

 private:
  struct waiters {
    std::shared_ptr<peer_budget> budget;
    std::multimap<time_point, callback> producers;
    std::vector<callback> readers;
  };

  waiters& waiters_of(const std::shared_ptr<peer_budget>& budget, time_point now) {
    next_poll_ = std::min(next_poll_, now + poll_interval);
    for (auto& peer : peers_)
      if (peer.budget == budget) return peer;
    return peers_.emplace_back(waiters{budget, {}, {}});
  }

  /// Not a map keyed by the budget's address, whose order would make simulations nondeterministic.
  std::vector<waiters> peers_;
  time_point next_poll_ = never;
};

}  // namespace troupe::server
