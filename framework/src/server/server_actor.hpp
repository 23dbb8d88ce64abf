// The serving half of a node: an actor on the event loop that wires its parts together.
//
//   ingress       links: reads what callers say
//   dispatcher    whom the admission core lets in, and what is answered
//   supervisor    services: their actors, and starting them again
//
// Requests go from the link straight to the service's turn queue, and come back through the outbox, whatever
// happened to them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/runtime/inbox.hpp>
#include <troupe/server/server_options.hpp>
#include <troupe/wire/frame.hpp>

#include "admission/injected_fault.hpp"
#include "base/deadline_set.hpp"
#include "net/timer.hpp"
#include "runtime/connection_stats.hpp"
#include "runtime/node_context.hpp"
#include "runtime/pinned_actor.hpp"
#include "server/hosted_service.hpp"
#include "server/ingress.hpp"
#include "server/request_dispatcher.hpp"
#include "server/supervisor.hpp"

namespace troupe::server {

class server_actor final : public runtime::pinned_actor {
 public:
  struct collaborators {
    ingress::collaborators membership;              // its syncs
    std::function<void(wire::frame)> local_answer;  // replies to this very process
    supervisor::stuck_listener on_stuck_changed;    // called on the event loop
  };

  server_actor(caf::actor_config& config, caf::execution_unit* where, const runtime::node_context& shared,
               const server_options& options, net::owned_fd listening, collaborators others);
  ~server_actor() override;

  // From any thread: all of it happens in a later turn of this actor.

  /// Starts the service. `ready` is told: an error names a service that is hosted already or that threw
  /// while it was constructed.
  void host(service_spec what, std::function<void(result<void>)> ready);
  /// Where the router puts requests to this very node.
  const std::shared_ptr<runtime::inbox<wire::frame>>& local_requests() const {
    return ingress_.local_requests();
  }
  void set_fault(std::string service, admission::injected_fault fault,
                 std::function<void(result<void>)> applied);
  /// Refuses new requests and tells every peer; `idle` runs once nothing is in flight and all answers have
  /// left, or at `limit`, and is told how many were: what a link still holds counts as one.
  void drain(std::string why, duration limit, std::function<void(std::size_t)> idle);
  /// Ends services, links and itself; `ended` runs when nothing of it is left but the actor.
  void stop(std::function<void()> ended);
  /// Before `stop`: closes all links, so that what is under way gets no answer.
  void hang_up();

  /// When the event loop counts as stuck, unless it makes progress before then. Thread-safe, and does not
  /// involve the event loop.
  time_point stuck_at() const;

  struct report {
    std::vector<service_report> services;
    std::vector<runtime::connection_stats> links;
    runtime::counters counted;
  };
  void inspect(std::function<void(report)> take);
  /// Every request that is executed from now on, for as long as `to` lives.
  void show_requests(std::weak_ptr<request_observer> to);
  /// Keeps requests for whoever follows traces, from now on; and tells of those since, as request_log
  /// does.
  void remember();
  void recall(std::uint64_t since, std::size_t most, std::function<void(std::vector<served_request>)> take);

 protected:
  void begin() override;
  void turn() override;

 private:
  enum class deadline { check_links, end_drain, count };

  void on_timer();
  void arm();
  void note_drained();
  void finish_stopping();

  net::event_loop& loop_;
  std::unique_ptr<net::timer> timer_;
  supervisor supervisor_;
  request_dispatcher dispatcher_;
  ingress ingress_;
  deadline_set<deadline> due_;
  const duration stuck_after_;
  supervisor::stuck_listener on_stuck_changed_;
  std::atomic<time_point> last_check_;
  std::function<void(std::size_t)> idle_;  // of a drain, until it is over
  std::function<void()> ended_;            // of a stop
};

}  // namespace troupe::server
