// Reports a crash before the process ends.
#pragma once

namespace troupe::os {

/// Handles SIGABRT, SIGBUS, SIGFPE, SIGILL and SIGSEGV while any instance exists. After the report, the
/// signal goes to the previous handler, such as that of a sanitizer, or has its default action.
class crash_handler {
 public:
  /// `report` runs once, in the signal handler of the first thread that crashes. If it takes over ten
  /// seconds, the process exits with status 142. Only the latest instance's `report` is used.
  explicit crash_handler(void (*report)(int signal_number));
  crash_handler(const crash_handler&) = delete;
  ~crash_handler();
};

/// Gives this thread a stack for signal handlers unless it has one, so that a stack overflow can be reported.
void ensure_signal_stack();

}  // namespace troupe::os
