// A setting for every program that uses gRPC C++ and whose speed matters.
#pragma once

#include <absl/synchronization/mutex.h>

namespace troupe {

/// Debian builds Abseil with its debug checks, so each of gRPC's locks updates a global graph to detect
/// deadlocks. Release builds of Abseil do not. Call this at the start of `main`.
inline void disable_grpc_deadlock_detection() {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

}  // namespace troupe
