// The service that hosts virtual actors. It passes each request to the `activation_manager`, which manages
// the actors in memory. The node treats it as an ordinary service, so admission control, interceptors,
// statistics and thread placement all apply.
#pragma once

#include <cstddef>
#include <vector>

#include "virtual_actors/activation/activation_manager.hpp"

namespace troupe::virtual_actors {

/// Returns the instance that runs the actor that `request` calls. If the request is invalid, returns the
/// first instance, which reports the error. Thread-safe.
std::size_t choose_instance(const instance_group& group, const interface_descriptor& interface,
                            const server::incoming_request& request);

class host final : public service {
 public:
  host(const interface_descriptor& descriptor, runtime_context actor_context);

  const interface_descriptor& interface() const override { return interface_; }
  /// Connects the actors' hooks to the service's actor. It does not suspend, so it runs before any turn.
  task<> on_start(context& ctx) override;
  task<> dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                  capnp::AnyPointer::Reader params, capnp::AnyPointer::Builder results) override;

 private:
  task<> serve(context& ctx, const method_descriptor& method);

  const interface_descriptor& interface_;
  std::vector<duration> mean_durations_;  // indexed by method
  activation_manager manager_;
};

}  // namespace troupe::virtual_actors
