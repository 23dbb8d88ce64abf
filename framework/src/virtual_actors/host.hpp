// The service that hosts virtual actors. It passes each request to an activation manager. To the node it is
// an ordinary service, so admission, interceptors, statistics and placement apply as usual.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "virtual_actors/activation_manager.hpp"

namespace troupe::virtual_actors {

/// A thread-safe handle to a host's activation manager. If the host restarts, it refers to the new manager.
class activation_manager_handle {
 public:
  /// Runs `what` in one of its turns; never, where there is no host now.
  void post(std::function<void(activation_manager&)> what) const;
  totals counted() const;

 private:
  friend class host;

  mutable std::mutex mutex_;
  std::shared_ptr<runtime::run_queue> turns_;  // closed before the manager is destroyed
  activation_manager* manager_ = nullptr;
  totals counted_;
};

class host final : public service {
 public:
  host(const interface_descriptor& of, runtime_context in,
       const std::shared_ptr<activation_manager_handle>& port);

  const interface_descriptor& interface() const override { return interface_; }
  task<> dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                  capnp::AnyPointer::Reader params, capnp::AnyPointer::Builder results) override;

 private:
  task<> serve(context& ctx, const method_descriptor& method);

  const interface_descriptor& interface_;
  std::vector<duration> usual_;  // by method
  activation_manager manager_;
};

}  // namespace troupe::virtual_actors
