// What a `context` and the stubs need from the virtual actor whose handler uses them.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <troupe/context.hpp>
#include <troupe/detail/api/activation_context.hpp>
#include <troupe/timer.hpp>

#include "api/running_call.hpp"
#include "server/incoming_request.hpp"
#include "wire/call.hpp"

namespace troupe {

class activation_interface : public activation_context {
 public:
  /// Returns the gate that opens when all finished turns are durable, or null if they already are.
  virtual std::shared_ptr<runtime::output_gate> gate() = 0;
  virtual std::shared_ptr<runtime::gate_source> gates() = 0;
  /// Returns null unless the running turn may be run again, or is being run again.
  virtual std::shared_ptr<runtime::repeat_guard> repeat_guard() = 0;
  /// Identifies the durable message or the firing of a reminder that is running, if any, across its attempts.
  virtual std::string name_stored_work() = 0;
  /// Returns the recorder for the handler or hook that runs with `ctx`.
  virtual crash_recorder make_crash_recorder(const context& ctx, bool is_for_callback) = 0;
  virtual void spawn(task_function background_task) = 0;
  /// Identifies the running handler or hook in the calls that it makes, so that a call cycle is detected.
  virtual wire::waiting_turn identify_turn() = 0;

 protected:
  ~activation_interface() = default;
};

/// Returns the turns that are waiting for the request of `ctx`, outermost first. Only a node or a caller
/// without a certificate can name any. They travel with nested calls, so that an actor can detect a call
/// cycle.
inline std::vector<wire::waiting_turn> waiting_turns_of(const context& ctx) {
  if (!detail::context_access::has_request(ctx)) return {};
  const auto& request = detail::context_access::request(ctx);
  if (!request.head.caller->is_node()) return {};
  return wire::read_waiting_turns(request.message);
}

}  // namespace troupe
