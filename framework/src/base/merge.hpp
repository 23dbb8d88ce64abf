// Helpers that add up the statistics of several event loops.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <vector>

#include "base/event_counts.hpp"
#include "base/method_metrics.hpp"

namespace troupe {

/// Calls `merge(existing, entry)` for each entry of `part` that has the same `key` member as an entry of
/// `total`. Appends the other entries.
template <class Entry, class Key, class Merge>
void merge_by(Key Entry::*key, std::vector<Entry>& total, const std::vector<Entry>& part, Merge merge) {
  std::map<Key, std::size_t> positions;
  for (std::size_t i = 0; i < total.size(); ++i) positions.emplace(total[i].*key, i);
  for (const auto& entry : part) {
    if (const auto found = positions.find(entry.*key); found != positions.end())
      merge(total[found->second], entry);
    else
      total.push_back(entry);
  }
}

template <class Number, std::size_t Size>
void add_elements(std::array<Number, Size>& total, const std::array<Number, Size>& part) {
  for (std::size_t i = 0; i < Size; ++i) total[i] += part[i];
}

inline void add_method_totals(method_totals& total, const method_totals& part) {
  add_elements(total.counts_by_code, part.counts_by_code);
  add_elements(total.bucket_counts, part.bucket_counts);
  total.total_duration += part.total_duration;
}

inline void add_counts(event_counts& total, const event_counts& part) {
  merge_by(&event_counts::value_type::first, total, part,
           [](auto& sum, const auto& count) { sum.second += count.second; });
}

}  // namespace troupe
