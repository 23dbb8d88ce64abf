// Fork detection. A forked child has copies of its parent's objects and shares its descriptors, but has none
// of its other threads. An object that uses either must stay passive in the child.
#pragma once

namespace troupe::os {

/// Remembers the process that constructed it. Thread-safe.
class process_mark {
 public:
  /// False in a child that was created by fork() after the construction. Makes no system call.
  bool is_here() const { return fork_depth() == depth_; }

 private:
  static unsigned fork_depth();

  unsigned depth_ = fork_depth();
};

}  // namespace troupe::os
