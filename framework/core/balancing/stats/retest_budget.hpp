// Limits the calls that go to a slow replica to find out whether it is still slow (retests).
//
// A retest that confirms the slowness is followed by about 500 calls without one, so such calls stay out of
// the p99. A retest that is fast costs nothing, so a replica that only looked slow returns at once. The
// replica reports its new times to every caller, so all callers learn from the retest of one.
#pragma once

#include <cstdint>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "balancing/replica.hpp"

namespace troupe::balancing {

class retest_budget {
 public:
  static constexpr std::uint32_t calls_per_retest = 500;

  /// `salt` should differ between routers.
  explicit retest_budget(std::uint64_t salt) : random_(salt) {}

  bool may_retest() const { return remaining_calls_ == 0; }
  /// Counts a call that is not a retest.
  void on_call() { remaining_calls_ -= remaining_calls_ > 0; }
  /// Spends the budget. The pause varies, because routers that retest together would learn nothing more.
  void on_retest(replica_index replica, time_point now) {
    remaining_calls_ = calls_per_retest / 2 + random_.below(calls_per_retest);
    replica_ = replica;
    started_ = now;
  }
  /// Returns true if the attempt that went to `replica` at `started` is the latest retest.
  bool is_retest(replica_index replica, time_point started) const {
    return started == started_ && replica == replica_;
  }
  void refund() { remaining_calls_ = 0; }

 private:
  random_source random_;
  std::uint32_t remaining_calls_ = 0;  // until the next retest
  replica_index replica_ = 0;          // of the latest retest
  time_point started_ = never;
};

}  // namespace troupe::balancing
