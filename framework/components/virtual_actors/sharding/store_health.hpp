// Store health is one replica's verdict on whether it can write to the actor store. The evidence is a
// heartbeat: a small write that the replica makes once per second. This class does no I/O. See
// guides/store-health.md.
#pragma once

#include <optional>

#include <troupe/time.hpp>

namespace troupe::sharding {

/// The facts about the store on which shard ownership depends.
struct store_status {
  /// The latest heartbeat succeeded, and the next one is not overdue. Otherwise the replica starts no calls.
  bool can_write = true;
  /// Heartbeats have succeeded without interruption for a few seconds. If the store was down for all
  /// replicas, the others have by then had time to notice its recovery too.
  bool is_stable = true;
  time_point last_heartbeat_started = never;  // of the latest successful heartbeat
};

class store_health {
 public:
  static constexpr duration heartbeat_interval = 1s;

  /// A replica stays ready for 3 s after a successful heartbeat, or for three times `lease` if that is
  /// longer.
  explicit store_health(duration lease);

  bool is_heartbeat_due(time_point now) const { return now >= next_heartbeat_; }
  /// Makes the next heartbeat due immediately, because another store operation has failed. Does nothing if
  /// heartbeats are already being retried.
  void request_heartbeat();
  void record_success(time_point started, time_point now);
  void record_failure(time_point now);

  /// Returns true if a heartbeat has succeeded recently. A short outage does not change the result.
  bool is_ready(time_point now) const { return last_success_ && now < *last_success_ + timeout_; }
  /// Returns true until the first heartbeat has succeeded or failed.
  bool is_unknown() const { return !last_success_ && !has_failed_; }
  store_status status(time_point now) const;
  /// Returns when `store_status::can_write` turns false unless another heartbeat succeeds. Returns the zero
  /// time if it already is false.
  time_point writable_until(time_point now) const;

 private:
  duration timeout_;
  time_point next_heartbeat_{};
  time_point last_started_{};
  std::optional<time_point> last_success_;
  time_point uninterrupted_since_{};
  bool has_failed_ = false;  // since `last_success_`
};

}  // namespace troupe::sharding
