// A decaying latency histogram that covers about the last 10 s in 500 bytes. It provides the round-trip
// percentiles.
//
// The buckets are log-linear, four per power of two from 1 us to 137 s, as in HdrHistogram with two
// significant bits. All counts are halved every 10 s, so old samples decay without being stored individually.
#pragma once

#include <array>
#include <cstddef>

#include <troupe/time.hpp>

namespace troupe::balancing {

class latency_histogram {
 public:
  /// Adds a sample in O(1). Negative samples count as 0.
  void record(duration sample, time_point now);

  /// Halves all counts, once for every 10 s that have elapsed since the last halving.
  void decay(time_point now);

  /// Returns the `q` quantile, for `q` in [0, 1], or 0 if the histogram is empty. Between 1 us and 137 s, the
  /// width of the buckets limits the error to 25%. O(buckets).
  duration quantile(double q) const;

  /// Returns the number of samples, in which older samples count only fractionally.
  double count() const { return total_; }

 private:
  static constexpr duration half_life = 10s;
  static constexpr unsigned first_octave = 10;  // 2^10 ns = 1.02 us
  static constexpr unsigned octaves = 27;
  /// Four buckets per power of two, plus bucket 0 for all samples below 1.02 us.
  static constexpr std::size_t buckets = octaves * 4 + 1;

  static std::size_t bucket_of(duration sample);
  static double lower_edge(std::size_t bucket);

  std::array<float, buckets> counts_{};
  double total_ = 0;
  time_point halved_at_{};
};

}  // namespace troupe::balancing
