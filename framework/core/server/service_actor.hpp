// The actor that runs one instance of a service. It takes results of outgoing calls and continuations
// from its run queue, and runs them one at a time. Such work takes priority over new requests, which wait in
// a `service_queue`.
#pragma once

#include <memory>
#include <vector>

#include "base/os/fork_detector.hpp"
#include "runtime/pinned_actor.hpp"
#include "runtime/run_queue.hpp"
#include "server/incoming_request.hpp"
#include "server/request_handler.hpp"
#include "server/service_queue.hpp"

namespace troupe::net {
class event_loop;
}

namespace troupe::server {

class service_actor final : public runtime::pinned_actor, private runtime::run_queue::observer {
 public:
  using handler_factory = std::function<std::unique_ptr<request_handler>()>;

  /// Creates the actor for one instance of a service. The queue of `requests` must outlive the actor, and
  /// each restart of the instance needs a new `queue`. `loop` is the event loop if the actor runs on it, and
  /// null otherwise. If it is set, the actor flushes the loop's pending output each time it has run.
  service_actor(handler_factory make_handler, queue_consumer requests,
                std::shared_ptr<runtime::run_queue> queue, net::event_loop* loop);

 protected:
  void begin() override;
  void run_batch() override;
  void on_exit() override;

 private:
  /// Records progress for stuck detection, and exits the process if it is a forked child. Called whenever
  /// user code returns to the actor.
  void finish_step();
  void on_batch() override { requests_.set_busy(index_); }
  void on_exception() override { handler_->caught(); }
  void on_step() override;
  void on_request(std::unique_ptr<runtime::queued_request, runtime::request_returner> queued) override;
  /// Starts requests until none can start or the batch has used its time. Returns false in the first case.
  bool start_requests();

  handler_factory make_handler_;
  service_queue& requests_;
  std::size_t index_;  // of this instance in `requests_`
  std::shared_ptr<runtime::run_queue> queue_;
  net::event_loop* loop_;
  std::vector<request_ptr> dropped_;
  std::unique_ptr<request_handler> handler_;
  time_point now_{};  // The time at which the latest step ended, which saves clock reads.
  os::process_mark process_;
  time_point wake_at_{};  // The last time for which a wake-up was scheduled.
};

}  // namespace troupe::server
