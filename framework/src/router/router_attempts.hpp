// The router's attempts and open streams as the links see them, and what happens to them when a link is
// replaced. On the event loop's thread.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "router/connection_pool.hpp"
#include "router/open_streams.hpp"
#include "router/core/router_core.hpp"

namespace troupe::router {

class router_attempts final : public connection_pool::attempt_owner {
 public:
  /// `settle` performs the actions that `core` has appended to `actions`. The references outlive this.
  router_attempts(router::router_core& core, open_streams& streams, router::actions& actions,
                  std::function<void()> run_actions)
      : core_(core), streams_(streams), actions_(actions), settle_(std::move(run_actions)) {}

  std::vector<attempt_id> attempts_on(node_id node) const override;
  bool is_in_flight(attempt_id attempt, node_id node) const override;
  void on_link_replaced(const std::set<attempt_id>& attempts, duration time_left, time_point now) override;
  void on_attempts_lost(node_id node, const std::set<attempt_id>& attempts, const std::string& why,
                        time_point now) override;

 private:
  router::router_core& core_;
  open_streams& streams_;
  router::actions& actions_;
  std::function<void()> settle_;
};

}  // namespace troupe::router
