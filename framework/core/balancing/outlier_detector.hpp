// Outlier detection: temporarily ejects replicas that fail repeatedly, succeed less often than their peers,
// are far slower, or return only application errors. It acts as a circuit breaker for each replica.
//
// The score already steers most calls away from an unhealthy replica; ejection stops the last few. It is
// deliberately cautious. If more than half of the replicas are ejected, the cause is probably the network or
// this node, so all ejections are ignored. An ejected replica returns through a single trial call.
// Unresponsive replicas are excluded by the connection's keepalive, not here.
//
// Source: Envoy's outlier detection, and Envoy issue 26877 on keeping small clusters usable. The base
// ejection time is 1 s instead of Envoy's 10 s, because a trial call is cheap.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include <troupe/time.hpp>

#include "balancing/options.hpp"

namespace troupe::balancing {

enum class health : std::uint8_t {
  healthy,
  ejected,  // receives no new calls
  probing,  // the ejection time is over; one trial call decides whether the replica returns
};

/// Tracks which of a service's replicas are ejected, by replica index. Each method has its own detector (see
/// `replica_set::group_of`).
class outlier_detector {
 public:
  outlier_detector(const options& settings, std::uint64_t salt) : settings_(&settings), salt_(salt) {}

  /// Resets `index` to a healthy replica without history, or marks it as unused if `present` is false. Grows
  /// the table as needed.
  void reset(std::size_t index, bool present);

  /// Records the start of an attempt. If the replica's ejection time is over, this attempt becomes the trial
  /// call that decides whether the replica returns. The functions below use an attempt's start time,
  /// `started`, to distinguish the trial call from older calls that finish late.
  void on_attempt_start(std::size_t index, time_point now);
  /// Records a successful attempt. Returns true if it was the trial call that ends the replica's ejection, in
  /// which case the caller should forget the replica's failures.
  bool on_success(std::size_t index, time_point started, time_point now);
  void on_failure(std::size_t index, time_point started, time_point now);
  /// Returns true if a timeout is the call's fault rather than the replica's, as with an undeclared long
  /// poll: the replica has completed a later call, and another replica has had such a timeout in the
  /// meantime.
  bool excuse_timeout(std::size_t index, time_point started, time_point now);
  /// Records an application error from a replica that has returned improbably many in a row (see
  /// error_streaks.hpp), and ejects the replica. Call it instead of `on_success`.
  void on_error_streak(std::size_t index, time_point started, time_point now);
  /// Records the speed of a response. A replica is ejected after `consecutive_failures` slow responses in a
  /// row, but only if another replica responded at normal speed meanwhile. If all replicas are slow, ejecting
  /// one would not help, because the cause is the overall load, the machine or this node.
  void on_latency(std::size_t index, bool is_slow, time_point now);
  /// Records an attempt that neither succeeded nor failed, for example because a hedged attempt responded
  /// first or the replica was overloaded. If it was the trial call, the replica is ejected again.
  void on_inconclusive(std::size_t index, time_point started, time_point now);
  /// Records an attempt that ended for a reason that concerns only its caller. If it was the trial call, the
  /// next call becomes the trial call instead.
  void repeat_trial(std::size_t index, time_point started);

  /// If the replica's ejection time is over, changes its state from `ejected` to `probing`.
  void expire_ejection(std::size_t index, time_point now);

  /// Returns true if the replica must not be picked.
  bool is_excluded(std::size_t index) const {
    return (state_of(index) == health::ejected || has_trial_in_flight(index)) && !is_in_panic_mode();
  }

  /// Returns true if the replica's ejection time is over, but it has not yet been sent the single trial call
  /// that decides whether it gets traffic again.
  bool needs_trial(std::size_t index) const {
    return entries_[index].state == health::probing && !entries_[index].trial_in_flight;
  }

  bool has_trial_in_flight(std::size_t index) const { return entries_[index].trial_in_flight; }
  bool is_present(std::size_t index) const { return entries_[index].present; }

  health state_of(std::size_t index) const { return entries_[index].state; }
  /// Returns the time at which the replica's latest ejection ends.
  time_point ejected_until(std::size_t index) const { return entries_[index].ejected_until; }
  std::string_view ejection_reason(std::size_t index) const { return entries_[index].reason; }
  /// Returns true if all ejections are ignored (Envoy's panic mode). That is the case if more than half of
  /// the replicas are ejected, or have yet to pass the test call that ends an ejection.
  bool is_in_panic_mode() const { return 2 * unhealthy_count_ > present_count_; }

  std::uint64_t ejection_count() const { return ejection_count_; }

  /// Returns a counter that increases with every state change, that is, whenever the result of `is_excluded`
  /// may have changed.
  std::uint64_t version() const { return version_; }
  /// Returns the earliest time after `now` at which an ejection ends, or `never`. Replicas that are still
  /// ejected although their time is over are skipped, because they are waiting for a connection rather than
  /// for a timer.
  time_point next_expiry(time_point now) const;

 private:
  /// Sliding window over the outcomes of the last 15 to 30 s, kept in two buckets. Bucket 0 is the current
  /// one.
  struct window {
    std::uint32_t total[2] = {0, 0};
    std::uint32_t successes[2] = {0, 0};
    time_point rotated_at{};

    void record(bool success, time_point now);
    void rotate(time_point now);
    std::uint32_t requests() const { return total[0] + total[1]; }
    double success_rate() const { return static_cast<double>(successes[0] + successes[1]) / requests(); }
  };

  struct entry {
    health state = health::healthy;
    bool present = false;
    bool trial_in_flight = false;  // only while `probing`
    std::uint32_t consecutive_failures = 0;
    std::uint32_t consecutive_slow = 0;
    time_point last_success_started{};
    time_point last_overtaken_timeout{};  // see `excuse_timeout`
    time_point slow_since{};              // when the current run of slow responses began
    std::uint32_t backoff_exponent = 0;   // the ejection time is `base_ejection_time` * 2^backoff_exponent
    time_point ejected_until{};
    time_point trial_started{};
    std::string_view reason;
    window outcomes;

    bool is_trial(time_point started) const { return trial_in_flight && started >= trial_started; }
  };

  bool is_outlier(std::size_t index, time_point now);
  void eject(std::size_t index, const char* reason, time_point now);

  const options* settings_;
  std::uint64_t salt_;
  std::vector<entry> entries_;
  std::size_t present_count_ = 0;
  std::size_t unhealthy_count_ = 0;  // replicas that are ejected, or must still pass a test call to return
  std::uint64_t version_ = 0;
  std::uint64_t ejection_count_ = 0;
  time_point last_normal_at_{};  // the latest response, from any replica, that was not slow
  std::size_t last_normal_replica_ = 0;
};

}  // namespace troupe::balancing
