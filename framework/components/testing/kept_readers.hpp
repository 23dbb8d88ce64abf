// Use-after-free detection for Cap'n Proto Readers, in the style of Electric Fence.
//
// A node reuses the memory of its messages, so a Reader that outlives its message would silently show another
// message. While detection is on, the application's Readers point to a copy on pages of its own instead.
// Releasing the message makes these pages inaccessible, and their addresses are never used again.
//
// A message is not guarded if 10,000 others are in use, or once the process has guarded about 4 million.
#pragma once

namespace troupe::testing {

/// Turns detection on for all nodes of this process, until each call has been matched by a call of
/// `stop_detecting_kept_readers`. Installs a SIGSEGV handler that explains the crash, and then passes the
/// signal to the previous handler. Both functions are thread-safe.
void start_detecting_kept_readers();
void stop_detecting_kept_readers();

}  // namespace troupe::testing
