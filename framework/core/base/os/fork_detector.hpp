// Fork detection. A forked child has copies of its parent's objects and shares its file descriptors, but has
// only the thread that called `fork`. An object that relies on those descriptors or on other threads must do
// nothing in the child.
#pragma once

namespace troupe::os {

/// Remembers the process that constructed it. Thread-safe.
class process_mark {
 public:
  /// Returns false in a child that was forked after this object was constructed. Makes no system call.
  bool is_same_process() const { return fork_depth() == depth_; }

 private:
  static unsigned fork_depth();

  unsigned depth_ = fork_depth();
};

}  // namespace troupe::os
