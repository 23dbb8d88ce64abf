// What became of calls since the start, method by method: what metrics are made of. It only grows.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

struct method_totals {
  /// Of the buckets that times are counted in; a last one has what took longer.
  static constexpr std::array bounds = {
      duration(50us),  duration(100us), duration(250us),  duration(500us), duration(1ms),   duration(2500us),
      duration(5ms),   duration(10ms),  duration(25ms),   duration(50ms),  duration(100ms), duration(250ms),
      duration(500ms), duration(1s),    duration(2500ms), duration(5s),    duration(10s)};

  std::uint64_t method = 0;               // its number, whatever that is to who counts
  std::string name;                       // empty: nobody has said
  std::array<std::uint64_t, 17> ended{};  // by code
  std::array<std::uint64_t, bounds.size() + 1> took{};
  duration total{0};  // of all that were timed

  void end(code how) { ++ended[static_cast<std::size_t>(how)]; }
  void time(duration one) {
    ++took[bucket_of(one)];
    total += one;
  }

 private:
  static std::size_t bucket_of(duration one) {
    const std::size_t lowest =
        lowest_buckets[static_cast<std::size_t>(std::bit_width(static_cast<std::uint64_t>(one.count())))];
    return lowest + (lowest < bounds.size() && one > bounds[lowest] ? 1 : 0);
  }
  /// By how many bits a time in nanoseconds has: the bucket of the shortest one. Each bound is at least twice
  /// the one before, so the longest has the same or the next.
  static constexpr auto lowest_buckets = [] {
    std::array<std::uint8_t, 65> lowest{};
    for (std::size_t bits = 1; bits < lowest.size(); ++bits)
      for (const auto bound : bounds)
        if (static_cast<std::uint64_t>(bound.count()) < std::uint64_t{1} << (bits - 1)) ++lowest[bits];
    return lowest;
  }();
};

class method_metrics {
 public:
  /// Further ones are counted together: who calls may make up numbers.
  static constexpr std::size_t methods_max = 256;

  /// `name`: taken when the method is counted for the first time. O(1) for the method that was counted last,
  /// else O(methods).
  method_totals& of(std::uint64_t method, std::string_view name = {}) {
    if (last_ < methods_.size() && methods_[last_].method == method) return methods_[last_];
    last_ = 0;
    while (last_ < methods_.size() && methods_[last_].method != method) ++last_;
    if (last_ == methods_.size()) {
      if (last_ == methods_max) return methods_[last_ = methods_max - 1];
      methods_.push_back({.method = method, .name = std::string(name)});
    }
    return methods_[last_];
  }
  const std::vector<method_totals>& methods() const { return methods_; }

 private:
  std::vector<method_totals> methods_;
  std::size_t last_ = 0;
};

}  // namespace troupe
