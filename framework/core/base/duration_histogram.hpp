// A histogram of durations with fixed buckets, which is cheap enough to update for every call.
#pragma once

#include <array>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include <troupe/time.hpp>

namespace troupe {

/// `Bounds` is an array of the buckets' inclusive upper bounds, each at least twice the previous one. One
/// more bucket counts all longer durations.
template <const auto& Bounds>
struct duration_histogram {
  static constexpr auto bucket_bounds = Bounds;

  std::array<std::uint64_t, Bounds.size() + 1> bucket_counts{};
  /// The sum of all recorded durations. An integer could overflow.
  std::chrono::duration<double, std::nano> total_duration{0};

  /// REQUIRES: `elapsed` is not negative.
  void record_duration(duration elapsed) {
    ++bucket_counts[bucket_of(elapsed)];
    total_duration += elapsed;
  }
  void add(const duration_histogram& other) {
    for (std::size_t i = 0; i < bucket_counts.size(); ++i) bucket_counts[i] += other.bucket_counts[i];
    total_duration += other.total_duration;
  }

 private:
  static std::size_t bucket_of(duration elapsed) {
    const std::size_t lowest =
        lowest_buckets[static_cast<std::size_t>(std::bit_width(static_cast<std::uint64_t>(elapsed.count())))];
    return lowest + (lowest < Bounds.size() && elapsed > Bounds[lowest] ? 1 : 0);
  }
  /// A lookup table that lets `bucket_of` avoid a search. Entry N is the first bucket that can hold a
  /// duration whose nanosecond count has N significant bits. Such a duration belongs to that bucket or the
  /// next.
  static constexpr auto lowest_buckets = [] {
    std::array<std::uint8_t, 65> lowest{};
    for (std::size_t bits = 1; bits < lowest.size(); ++bits)
      for (const auto bound : Bounds)
        if (static_cast<std::uint64_t>(bound.count()) < std::uint64_t{1} << (bits - 1)) ++lowest[bits];
    return lowest;
  }();
};

}  // namespace troupe
