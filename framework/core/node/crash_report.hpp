// The report that a program under `troupe::run` writes to stderr if it crashes.
#pragma once

namespace troupe {

/// Writes the signal, the call that this thread was working on, and a stack trace. For `os::crash_handler`.
/// If the thread was working for a virtual actor, also records the crash in the actor store.
void write_crash_report(int signal_number);

}  // namespace troupe
