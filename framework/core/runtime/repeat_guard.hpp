// Keeps a call that is not idempotent from being repeated when the virtual actor that makes it runs its turn
// again.
#pragma once

#include <memory>
#include <string>

#include <troupe/result.hpp>

#include "runtime/output_gate.hpp"

namespace troupe::runtime {

class repeat_guard {
 public:
  /// Fails if the call to `target`, such as "bank.Account.add", must not be sent. Otherwise returns a gate
  /// for which it must wait, or null. Thread-safe.
  virtual result<std::shared_ptr<output_gate>> admit(const std::string& target) = 0;

 protected:
  ~repeat_guard() = default;
};

}  // namespace troupe::runtime
