#include "server/backpressure_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::server {

backpressure_queue::waiters& backpressure_queue::waiters_of(const std::shared_ptr<peer_budget>& budget,
                                                            time_point now) {
  next_poll_ = std::min(next_poll_, now + poll_interval);
  for (auto& peer : peers_)
    if (peer.budget == budget) return peer;
  return peers_.emplace_back(waiters{budget, {}, {}});
}

void backpressure_queue::add_producer(const std::shared_ptr<peer_budget>& budget, time_point since,
                                      callback resume, time_point now) {
  waiters_of(budget, now).producers.emplace(since, std::move(resume));
}

void backpressure_queue::add_reader(const std::shared_ptr<peer_budget>& budget, callback resume,
                                    time_point now) {
  waiters_of(budget, now).readers.push_back(std::move(resume));
}

void backpressure_queue::poll(time_point now) {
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

}  // namespace troupe::server
