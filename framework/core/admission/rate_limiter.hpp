// A rate limiter with one token bucket per caller.
//
// A bucket is stored as the time at which it will be full again, as in the generic cell rate algorithm (GCRA,
// ITU-T I.371). A full bucket equals a new one, so it needs no memory.
//
// The number of stored buckets is limited. At the limit, a new caller replaces the bucket that is closest to
// full. A new caller is therefore never rejected because of other callers. To get its empty bucket replaced,
// a caller would have to empty all the other buckets as well, each under a different identity.
//
// The limiter does no I/O and is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/time.hpp>

namespace troupe::admission {

class rate_limiter {
 public:
  static constexpr std::size_t default_max_buckets = 100'000;

  /// Each bucket gains `per_second` tokens per second and holds at most `burst`. A `burst` of 0 means the
  /// tokens of one second, rounded up. REQUIRES: `per_second` and `max_buckets` are positive.
  rate_limiter(double per_second, std::uint32_t burst, std::size_t max_buckets = default_max_buckets);
  rate_limiter(const rate_limiter&) = delete;
  rate_limiter& operator=(const rate_limiter&) = delete;

  /// Takes `tokens` from the bucket of `caller` and returns 0. One token suffices, so that a large request is
  /// not starved; the caller then owes the rest. If the bucket is empty, changes nothing and returns the time
  /// until it has a token. O(log buckets); allocates only for a caller without a bucket.
  duration try_acquire(std::string_view caller, time_point now, double tokens = 1);

  double per_second() const { return per_second_; }
  std::uint32_t burst() const { return burst_; }
  std::size_t bucket_count() const { return full_at_.size(); }

 private:
  // Keeps all arithmetic on times far from overflow, however low the rate is.
  static constexpr double max_refill_seconds = 1e9;

  void add_bucket(std::string_view caller, time_point now, duration charge);
  void remove_fullest_bucket();

  double per_second_;
  std::uint32_t burst_;
  duration token_interval_;
  std::size_t max_buckets_;
  // Callers choose their names, so these are trees rather than hash tables, which could be flooded.
  std::map<std::string, time_point, std::less<>> full_at_;
  std::set<std::pair<time_point, std::string_view>> fullest_first_;  // refers to the keys of `full_at_`
};

}  // namespace troupe::admission
