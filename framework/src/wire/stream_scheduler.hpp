// What streams send on a link: each in its own order, and all of them in turn, a chunk at a time at most. So
// a fast one delays nobody, and a long item neither.
//
// Short frames travel as they are, long ones in chunks (chunks.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <vector>

#include "wire/chunks.hpp"
#include "wire/write_batch.hpp"

namespace troupe::wire {

class stream_scheduler {
 public:
  /// Whole frames, behind those that the stream has added before. REQUIRES: together they are no longer than
  /// a chunk, or there is one alone.
  void add(std::uint64_t stream, std::vector<std::byte> frames);
  /// What is left of the stream does not leave; `out` gets what the peer must be told.
  void drop(std::uint64_t stream, std::vector<std::byte>& out);

  bool empty() const { return turns_.empty(); }
  /// That have not left.
  std::size_t bytes() const { return bytes_; }
  /// Bytes in memory: those that have not been sent, and the sent part of an item that is being sent.
  std::size_t held_bytes() const { return bytes_ + (is_cutting_ ? lanes_.at(cut_).gone : 0); }

  /// What is next of the stream whose turn it is: one chunk, and more where no other stream waits. REQUIRES:
  /// not empty; `pass` is called next.
  void fill(write_batch& offer);
  /// What is still of that offer has left, and its bytes lie there no more.
  void pass(const write_batch& offer);

 private:
  using part = std::vector<std::byte>;
  struct lane {
    std::deque<part> waiting;
    std::size_t gone = 0;                     // bytes of the first one, where that goes in chunks
    std::list<std::uint64_t>::iterator turn;  // in `turns_`
  };

  /// Of the first part of that lane, which is a long one.
  void cut(std::uint64_t stream, lane& of, write_batch& offer);
  bool goes_on(const write_batch& offer) const;
  bool is_blocked(std::uint64_t stream) const;

  // Not a hash table, because the peer chooses the keys.
  std::map<std::uint64_t, lane> lanes_;  // that have something to send
  std::list<std::uint64_t> turns_;       // of these, in their order
  std::uint64_t cut_ = 0;                // whose item is going in chunks: one at a time
  bool is_cutting_ = false;
  std::uint32_t last_number_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::wire
