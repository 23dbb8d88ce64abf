// The lifecycle of one service, with exponential backoff for restarts after a crash.
//
// The restart delay starts at 100 ms and doubles with each consecutive crash, up to 10 s. It is reset if the
// service ran for more than 10 s before crashing. This class only keeps the state. The supervisor starts and
// monitors the service, reports each event here, and restarts the service at `restart_at`.
#pragma once

#include <cstdint>

#include <troupe/time.hpp>

namespace troupe::admission {

class service_lifecycle {
 public:
  enum class phase : std::uint8_t {
    starting,  // first launch: requests are rejected, and a crash removes the service
    serving,   // accepting requests; during a restart, they queue until the service is ready
    waiting_to_restart,
    stopped,
  };

  phase current_phase() const { return phase_; }

  /// Records that the service is being launched, for the first time or after a crash.
  void on_launch(time_point now);
  /// Records that the service has finished starting for the first time.
  void on_ready();
  /// Records a crash and returns the delay until the restart. REQUIRES: the first launch has completed.
  duration on_crash(time_point now);
  /// Records that the service was stopped and must not be restarted.
  void on_stop();

  /// Returns `never` unless the service is waiting to be restarted.
  time_point restart_at() const { return restart_at_; }
  std::uint32_t restarts() const { return restarts_; }

 private:
  phase phase_ = phase::starting;
  time_point launched_at_{};
  time_point restart_at_ = never;
  std::uint32_t restarts_ = 0;
  std::uint32_t consecutive_crashes_ = 0;
};

/// Returns the delay before a restart. It starts at 100 ms and doubles for each of the `previous_crashes`
/// consecutive crashes, up to 10 s.
duration restart_delay(std::uint32_t previous_crashes);

}  // namespace troupe::admission
