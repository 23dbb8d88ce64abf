// The RPC server of one event loop: an actor that owns and connects three components.
//
//   ingress              accepts connections and reads their frames
//   request_dispatcher   authorizes and admits requests, and sends responses
//   supervisor           starts the services' actors and restarts them after a crash
//
// A request goes from its connection directly to the service's run queue, and returns through the outbox
// whatever its outcome. See framework/docs/concepts/life-of-a-call.md.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "base/deadline_set.hpp"
#include "net/timer.hpp"
#include "runtime/connection_stats.hpp"
#include "runtime/inbox.hpp"
#include "runtime/node_context.hpp"
#include "runtime/pinned_actor.hpp"
#include "server/hosted_service.hpp"
#include "server/ingress.hpp"
#include "server/options.hpp"
#include "server/request_dispatcher.hpp"
#include "server/supervisor.hpp"
#include "wire/frame.hpp"

namespace troupe::server {

class server_actor final : public runtime::pinned_actor {
 public:
  struct collaborators {
    ingress::collaborators connections;
    std::function<void(wire::frame)> send_local;    // Receives the frames for callers in this process.
    supervisor::health_listener on_health_changed;  // Called on the event loop.
    std::function<void(time_point now)> on_periodic_check;  // Called about once a second. May be null.
  };

  /// `registry` and `usage` are shared by all loops, and must outlive the actor's exit.
  server_actor(const runtime::node_context& shared, net::event_loop& loop, const server::options& options,
               connection_registry& registry, node_usage& usage, collaborators callbacks);

  /// Gives this actor the node's listening socket. Call it before starting the actor.
  void listen(net::owned_fd socket) { ingress_.listen(std::move(socket)); }

  // The functions below are thread-safe.

  std::size_t loop_index() const { return loop_.index(); }
  /// The inbox into which this loop's router puts requests for this node.
  const std::shared_ptr<runtime::inbox<wire::frame>>& local_requests() const {
    return ingress_.local_requests();
  }
  /// Returns the time after which the event loop is considered stuck. A healthy loop keeps moving this time
  /// forward. The function reads an atomic, so it works even while the loop is blocked.
  time_point stuck_at() const;

  struct report {
    std::vector<service_report> services;
    std::vector<runtime::connection_stats> connections;
    runtime::counters counters;
    net::event_loop::traffic traffic;  // Includes outbound connections.
  };

 protected:
  caf::behavior make_behavior(caf::event_based_actor& self) override;
  void begin() override;
  void run_batch() override;

 private:
  static constexpr duration check_interval = admission::stuck_detector::interval;
  enum class deadline { periodic_check, end_drain, count };

  void on_timer();
  void arm_timer();
  void drain(const std::string& reason, duration timeout, std::function<void(std::size_t)> on_drained);
  void check_drained();
  void stop_services(std::function<void()> on_stopped);
  void check_services_stopped();
  void stop();
  report inspect();

  net::event_loop& loop_;
  std::unique_ptr<net::timer> timer_;
  supervisor supervisor_;
  request_dispatcher dispatcher_;
  ingress ingress_;
  deadline_set<deadline> deadlines_;
  const std::function<void(time_point)> on_periodic_check_;
  const duration stuck_timeout_;
  std::atomic<time_point> last_check_;
  std::function<void(std::size_t)> on_drained_;  // Set while a drain is in progress.
  std::function<void()> on_stopped_;             // Set while the services are stopping.
};

}  // namespace troupe::server
