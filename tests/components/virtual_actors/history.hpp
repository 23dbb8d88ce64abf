// A linearizability checker for the history of one register. Every write has a unique value, so each read
// identifies the write that it observed and no search is needed (Gibbons and Korach, "Testing shared
// memories", 1997).
//
// Writes are swaps, which return the value that they replaced. The checker groups operations into chains: a
// write, the reads of its value, the swap that replaced the value, the reads of the new value, and so on. A
// chain must take effect in this order, with no other operation in between.
//
// A swap that got no response starts a new chain, because the value that it replaced is unknown. If another
// operation observed its value, the swap took effect at some time after it began.
//
// The history is linearizable if the order within each chain agrees with the operations' start and end times,
// and the chains can be ordered one after another.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/time.hpp>

namespace troupe::test {

/// A read or a swap, as its caller observed it.
struct operation {
  time_point began{};
  time_point ended = never;         // `never` if there was no response
  std::uint64_t value_read = 0;     // the register's initial value is 0
  std::uint64_t value_written = 0;  // 0 for a read
};

namespace history {

/// The operations that saw one register value: the reads that returned it, and the swap that replaced it.
struct observers {
  std::vector<const operation*> reads;
  const operation* swap = nullptr;
};

struct chain {
  std::uint64_t first_value = 0;
  time_point first_end = never, last_begin = time_point::min();

  /// Appends `group` to this sequence of operations. The operations within `group` may take effect in any
  /// order. Returns false if that is impossible, because one of them ended before an operation that is
  /// already in the sequence began.
  bool append(const std::vector<const operation*>& group) {
    const auto not_before = last_begin;
    for (const auto* const op : group) {
      if (op->ended < not_before) return false;
      first_end = std::min(first_end, op->ended);
      last_begin = std::max(last_begin, op->began);
    }
    return true;
  }
};

}  // namespace history

/// Returns a description of a linearizability violation, or an empty string.
inline std::string find_violation(const std::vector<operation>& operations) {
  const operation creation{time_point::min(), time_point::min()};
  std::map<std::uint64_t, history::observers> observers_by_value;
  std::vector<const operation*> chain_starts{&creation};
  for (const auto& op : operations) {
    if (op.ended == never) {
      if (op.value_written != 0) chain_starts.push_back(&op);
    } else if (op.value_written == 0) {
      observers_by_value[op.value_read].reads.push_back(&op);
    } else if (std::exchange(observers_by_value[op.value_read].swap, &op) != nullptr) {
      return "two writes replaced the value " + std::to_string(op.value_read);
    }
  }
  std::vector<history::chain> chains;
  for (const auto* write : chain_starts) {
    history::chain current_chain{write->value_written};
    while (write != nullptr) {
      const auto value = write->value_written;
      const auto value_observers = std::move(observers_by_value[value]);
      observers_by_value.erase(value);
      if (!current_chain.append({write}) || !current_chain.append(value_observers.reads))
        return "the value " + std::to_string(value) +
               " was read before it was written, or the previous value was read after it was replaced";
      write = value_observers.swap;
    }
    if (current_chain.first_end == never) continue;
    for (const auto& other : chains)
      if (current_chain.first_end < other.last_begin && other.first_end < current_chain.last_begin)
        return "the chains that start with the values " + std::to_string(current_chain.first_value) +
               " and " + std::to_string(other.first_value) + " overlap in time";
    chains.push_back(current_chain);
  }
  return observers_by_value.empty()
             ? ""
             : std::to_string(observers_by_value.begin()->first) + " was read but never written";
}

}  // namespace troupe::test
