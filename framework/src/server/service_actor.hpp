// The actor that runs one instance of a service. It takes new requests, results of outgoing calls and
// continuations from its run queue, and runs them one at a time. Work that has already started takes priority
// over new requests, which wait in an `admission::request_queue`.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <troupe/detail/runtime/run_queue.hpp>

#include "admission/request_queue.hpp"
#include "os/fork_detector.hpp"
#include "runtime/pinned_actor.hpp"
#include "server/incoming_request.hpp"
#include "server/request_handler.hpp"
#include "server/service_shared_state.hpp"

namespace troupe::net {
class event_loop;
}

namespace troupe::server {

class service_actor final : public runtime::pinned_actor {
 public:
  using handler_factory = std::function<std::unique_ptr<request_handler>()>;

  /// Creates the actor for one instance of a service. `shared_state` must outlive the actor, and each restart
  /// of the instance needs a new `queue`. `loop` is the event loop if the actor runs on it, and null
  /// otherwise. If it is set, the actor flushes the loop's pending output each time it has run.
  service_actor(handler_factory make_handler, const admission::options& options,
                service_shared_state& shared_state, std::shared_ptr<runtime::run_queue> queue,
                net::event_loop* loop);

 protected:
  void begin() override;
  void turn() override;
  void on_exit() override;

 private:
  /// Records progress for stuck detection, and exits the process if it is a forked child. Called whenever
  /// user code returns to the actor.
  void finish_step();
  /// Assigns an id to `request` and adds it to the request queue.
  void add_to_queue(request_ptr request, time_point now);
  request_ptr take_waiting(std::uint32_t id);
  // The next two functions return the time at which they finished, which saves the caller a clock read.
  /// Runs `item` if it resumes earlier work, such as a suspended handler. Does nothing for a new request.
  time_point resume_item(runtime::run_queue::item& item, time_point now);
  /// Dequeues and starts the next request, and fails the requests that the queue sheds.
  time_point start_next(time_point now);

  handler_factory make_handler_;
  service_shared_state& shared_state_;
  std::shared_ptr<runtime::run_queue> queue_;
  net::event_loop* loop_;
  admission::request_queue requests_;
  /// The requests that are waiting to start, indexed by their ids in `requests_`.
  std::vector<request_ptr> waiting_;
  std::vector<std::uint32_t> free_ids_;
  std::vector<admission::request_queue::rejected_request> rejected_;
  std::unique_ptr<request_handler> handler_;
  std::vector<runtime::run_queue::item> batch_;
  os::process_mark process_;
  time_point wake_at_{};  // The last `requests_.next_start()` for which a wake-up was scheduled.
};

}  // namespace troupe::server
