// The index of one `state_log`, which the actor's head row holds: its bounds, and what retention needs to
// know.
//
// As in Kafka, consecutive items form a segment, and retention by size or age drops whole segments. It
// therefore never reads an item. Times are in Unix microseconds.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include <troupe/state_log.hpp>

namespace troupe::virtual_actors {

struct log_index {
  struct segment {
    std::uint64_t end = 0;
    std::uint64_t bytes = 0;       // includes items that have been dropped by position
    std::uint64_t expires_at = 0;  // 0 if the age is not limited
  };

  /// Adds the item at `position`, which follows those added before, and applies the limits on count and size.
  void add(std::uint64_t position, std::uint64_t bytes, const log_retention& retention, std::uint64_t now) {
    constexpr std::uint64_t segments_per_limit = 8;
    if (position < first) return;
    const auto max_age = to_micros(retention.max_age);
    const auto earliest = max_age != 0 ? now + max_age : 0, latest = earliest + max_age / segments_per_limit;
    if (segments.empty() || segments.back().expires_at < earliest || segments.back().expires_at > latest ||
        (retention.max_bytes != 0 && segments.back().bytes >= retention.max_bytes / segments_per_limit))
      segments.push_back({.expires_at = latest});
    segments.back().end = position + 1;
    segments.back().bytes += bytes;
    if (retention.max_items != 0 && position >= retention.max_items)
      drop_before(position + 1 - retention.max_items);
    std::uint64_t newer_bytes = 0;
    for (auto i = segments.size(); retention.max_bytes != 0 && i > 1; --i)
      if ((newer_bytes += segments[i - 1].bytes) >= retention.max_bytes)
        return drop_before(segments[i - 2].end);
  }

  void drop_before(std::uint64_t position) {
    first = std::clamp(position, first, end);
    std::erase_if(segments, [this](const segment& dropped) { return dropped.end <= first; });
  }

  void drop_expired(std::uint64_t now) {
    auto position = first;
    for (const auto& candidate : segments)
      if (candidate.expires_at != 0 && candidate.expires_at <= now) position = candidate.end;
    drop_before(position);
  }

  detail::collection_id id = 0;
  std::uint64_t first = 1, end = 1;  // REQUIRES: `first <= end`
  std::vector<segment> segments;     // oldest first
};

}  // namespace troupe::virtual_actors
