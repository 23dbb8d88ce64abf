// The service that hosts virtual actors. It passes each request to the `activation_manager`, which manages
// the actors in memory. The node treats it as an ordinary service, so admission control, interceptors,
// statistics and thread placement all apply.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "virtual_actors/activation_manager.hpp"

namespace troupe::virtual_actors {

/// A thread-safe handle to the activation manager of a virtual actor service. If the service restarts, the
/// handle refers to the new manager.
class activation_manager_handle {
 public:
  /// Posts `callback` to the service's run queue. The callback is dropped if the service is not running.
  void post(std::function<void(activation_manager&)> callback) const;
  /// Returns the statistics of the service's virtual actors. They are a snapshot that is refreshed
  /// periodically.
  actor_totals counters() const;

 private:
  friend class host;

  mutable std::mutex mutex_;
  /// The service's run queue. It is closed before `manager_` is destroyed.
  std::shared_ptr<runtime::run_queue> run_queue_;
  activation_manager* manager_ = nullptr;
  actor_totals counters_;
};

class host final : public service {
 public:
  host(const interface_descriptor& descriptor, runtime_context actor_context,
       const std::shared_ptr<activation_manager_handle>& handle);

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
