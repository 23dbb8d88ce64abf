// The report that a program under `troupe::run` writes to stderr if it crashes.
#pragma once

namespace troupe {

/// Writes the signal, the call that this thread was working on, and a stack trace. For `os::crash_handler`.
void write_crash_report(int signal_number);

}  // namespace troupe
