// The actor that runs one instance of a service. It takes results of outgoing calls and continuations
// from its run queue, and runs them one at a time. Such work takes priority over new requests, which wait in
// a `service_queue`.
#pragma once

#include <memory>
#include <vector>

#include <troupe/detail/runtime/run_queue.hpp>

#include "os/fork_detector.hpp"
#include "runtime/pinned_actor.hpp"
#include "server/incoming_request.hpp"
#include "server/request_handler.hpp"
#include "server/service_queue.hpp"

namespace troupe::net {
class event_loop;
}

namespace troupe::server {

class service_actor final : public runtime::pinned_actor {
 public:
  using handler_factory = std::function<std::unique_ptr<request_handler>()>;

  /// Creates the actor for one instance of a service. The queue of `requests` must outlive the actor, and
  /// each restart of the instance needs a new `queue`. `loop` is the event loop if the actor runs on it, and
  /// null otherwise. If it is set, the actor flushes the loop's pending output each time it has run.
  service_actor(handler_factory make_handler, queue_consumer requests,
                std::shared_ptr<runtime::run_queue> queue, net::event_loop* loop);

 protected:
  void begin() override;
  void turn() override;
  void on_exit() override;

 private:
  /// Records progress for stuck detection, and exits the process if it is a forked child. Called whenever
  /// user code returns to the actor.
  void finish_step();
  /// Runs the items in the run queue, and moves new requests from there to the service's queue. Returns the
  /// time at which it finished, which saves the caller a clock read.
  time_point run_batch();
  time_point resume(runtime::run_queue::item& item, time_point now);
  /// Starts requests until none can start or the turn is over. Returns false in the first case.
  bool start_requests(time_point now);

  handler_factory make_handler_;
  service_queue& requests_;
  std::size_t index_;  // of this instance in `requests_`
  std::shared_ptr<runtime::run_queue> queue_;
  net::event_loop* loop_;
  std::vector<request_ptr> dropped_;
  std::unique_ptr<request_handler> handler_;
  std::vector<runtime::run_queue::item> batch_;
  os::process_mark process_;
  time_point wake_at_{};  // The last time for which a wake-up was scheduled.
};

}  // namespace troupe::server
