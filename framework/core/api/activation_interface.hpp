// What a `context` and the stubs need from the virtual actor whose handler uses them.
#pragma once

#include <memory>

#include <troupe/detail/api/activation_context.hpp>
#include <troupe/timer.hpp>

#include "wire/call.hpp"

namespace troupe {

namespace runtime {
class output_gate;
}

class activation_interface : public activation_context {
 public:
  /// Returns the gate that opens when all finished turns are durable, or null if they already are.
  virtual std::shared_ptr<runtime::output_gate> gate() const = 0;
  virtual void spawn(task<> background_task) = 0;
  virtual void spawn(task_function background_task) = 0;
  /// Identifies the running handler or hook in the calls that it makes, so that a call cycle is detected.
  virtual wire::waiting_turn identify_turn() = 0;

 protected:
  ~activation_interface() = default;
};

}  // namespace troupe
