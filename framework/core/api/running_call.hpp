// Records which call the current thread is working on, for crash reports.
#pragma once

#include <cstdint>
#include <string_view>

#include <troupe/ids.hpp>

namespace troupe {

/// It stays valid after the call has ended, because the names are those of the compiled schema.
struct call_label {
  std::string_view service, method;  // empty if there is no call
  identity caller{};
  call_id call{};
};

/// Returns the call whose handler, or whose job of `on_thread` or `on_pool`, this thread is running. Does not
/// allocate or lock.
call_label running_call();

/// Attributes this thread to a call while it runs one of the call's jobs. `label` must outlive this object.
class job_scope {
 public:
  explicit job_scope(const call_label& label);
  job_scope(const job_scope&) = delete;
  ~job_scope();
};

}  // namespace troupe
