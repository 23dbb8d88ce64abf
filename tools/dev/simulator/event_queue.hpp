// The priority queue of a discrete-event simulation. Events are ordered by time. Ties are broken by insertion
// order, so that a run is deterministic for a given seed.
//
// The queue is a 4-ary heap, which is half as deep as a binary heap and keeps a node's children within one or
// two cache lines. It stops allocating once it has reached its peak size.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <troupe/time.hpp>

namespace troupe::simulator {

/// A queue of timed events, earliest first. `Payload` is copied often, so it should be small.
template <class Payload>
class event_queue {
 public:
  struct event {
    time_point at{};
    std::uint64_t sequence = 0;
    Payload payload{};

    bool is_before(const event& other) const {
      return at != other.at ? at < other.at : sequence < other.sequence;
    }
  };

  bool empty() const { return heap_.empty(); }
  std::size_t size() const { return heap_.size(); }
  /// Returns the time of the earliest event, or `never` if the queue is empty.
  time_point next_time() const { return heap_.empty() ? never : heap_.front().at; }

  void push(time_point at, const Payload& payload) {
    const event added{at, next_sequence_++, payload};
    std::size_t hole = heap_.size();
    heap_.push_back(added);
    while (hole > 0) {
      const std::size_t parent = (hole - 1) / 4;
      if (!added.is_before(heap_[parent])) break;
      heap_[hole] = heap_[parent];
      hole = parent;
    }
    heap_[hole] = added;
  }

  /// Removes and returns the earliest event. REQUIRES: the queue is not empty.
  event pop() {
    const event first = heap_.front();
    const event last = heap_.back();
    heap_.pop_back();
    if (!heap_.empty()) sift_down(last);
    return first;
  }

 private:
  void sift_down(const event& moved) {
    const std::size_t count = heap_.size();
    std::size_t hole = 0;
    for (;;) {
      const std::size_t child = hole * 4 + 1;
      if (child >= count) break;
      std::size_t earliest = child;
      const std::size_t end = std::min(child + 4, count);
      for (std::size_t other = child + 1; other < end; ++other)
        if (heap_[other].is_before(heap_[earliest])) earliest = other;
      if (!heap_[earliest].is_before(moved)) break;
      heap_[hole] = heap_[earliest];
      hole = earliest;
    }
    heap_[hole] = moved;
  }

  std::vector<event> heap_;
  std::uint64_t next_sequence_ = 0;
};

}  // namespace troupe::simulator
