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

  // Once the actor has started, only the commands that are posted to it may use its components.
  supervisor& services() { return supervisor_; }
  request_dispatcher& dispatcher() { return dispatcher_; }
  ingress& connections() { return ingress_; }

  // The functions below are thread-safe. Those that start an operation post it to this actor, and their
  // callbacks run on the event loop.

  std::size_t loop_index() const { return loop_.index(); }
  /// The inbox into which this loop's router puts requests for this node.
  const std::shared_ptr<runtime::inbox<wire::frame>>& local_requests() const {
    return ingress_.local_requests();
  }
  /// Starts a graceful shutdown: rejects new requests and notifies every connected peer. Calls `on_drained`
  /// once nothing is in flight and all responses have been written, or after `timeout`. `on_drained` receives
  /// the number of unfinished requests and streams, plus the number of connections with unsent output.
  void drain(std::string reason, duration timeout, std::function<void(std::size_t)> on_drained);
  /// Rejects new connections and requests, and stops the services that this loop supervises.
  void stop_services(std::function<void()> on_stopped);
  /// Closes all connections and terminates this actor.
  /// REQUIRES: `stop_services` has completed on all loops.
  void stop();

  /// Returns the time after which the event loop is considered stuck. A healthy loop keeps moving this time
  /// forward. The function reads an atomic, so it works even while the loop is blocked.
  time_point stuck_at() const;

  struct report {
    std::vector<service_report> services;
    std::vector<runtime::connection_stats> connections;
    runtime::counters counters;
    net::event_loop::traffic traffic;  // Includes outbound connections.
  };
  /// Passes a snapshot of all services, inbound connections and counters to `on_result`.
  void inspect(std::function<void(report)> on_result);
  /// Passes `on_result` up to `max_count` logged requests whose sequence number is above `since`, oldest
  /// first. The list is empty unless `server_group::enable_request_log` has been called.
  void read_request_log(std::uint64_t since, std::size_t max_count,
                        std::function<void(std::vector<served_request>)> on_result);

 protected:
  void begin() override;
  void run_batch() override;

 private:
  static constexpr duration check_interval = admission::stuck_detector::interval;
  enum class deadline { periodic_check, end_drain, count };

  void on_timer();
  void arm_timer();
  void check_drained();
  void check_services_stopped();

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
