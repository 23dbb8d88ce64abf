#include "stats.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>

namespace troupe::load {

namespace {

constexpr std::uint64_t buckets_per_octave = 256;

std::uint64_t bucket_of(duration sample) {
  const auto nanos = static_cast<std::uint64_t>(std::max(sample, 0ns).count());
  const auto shift = static_cast<std::uint64_t>(std::bit_width(nanos / (2 * buckets_per_octave)));
  return shift * buckets_per_octave + (nanos >> shift);
}

duration bucket_upper_bound(std::uint64_t bucket) {
  const auto shift = std::max<std::uint64_t>(bucket / buckets_per_octave, 1) - 1;
  return duration(((bucket - shift * buckets_per_octave + 1) << shift) - 1);
}

}  // namespace

void histogram::add(duration sample) {
  const auto bucket = bucket_of(sample);
  if (bucket >= buckets_.size()) buckets_.resize(bucket + 1);
  ++buckets_[bucket];
  ++count_;
  max_sample_ = std::max(max_sample_, sample);
}

duration histogram::quantile(double q) const {
  const auto rank = static_cast<std::uint64_t>(std::max(1., std::ceil(q * static_cast<double>(count_))));
  std::uint64_t cumulative = 0;
  for (std::size_t i = 0; i < buckets_.size(); ++i)
    if ((cumulative += buckets_[i]) >= rank) return std::min(bucket_upper_bound(i), max_sample_);
  return max_sample_;
}

std::uint64_t histogram::count_below(duration limit) const {
  const auto end = std::min<std::uint64_t>(bucket_of(limit), buckets_.size());
  return std::accumulate(buckets_.data(), buckets_.data() + end, std::uint64_t{0});
}

void call_stats::add(code status, duration latency) {
  ++calls;
  if (status == code::ok || status == code::deadline_exceeded) latencies.add(latency);
  if (status == code::ok) return;
  ++errors;
  ++errors_by_code[status];
}

}  // namespace troupe::load
