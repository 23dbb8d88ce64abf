// The actor of one service: takes requests, returned calls and continuations from its turn queue, one turn
// after the other. What has been begun goes on before anything new begins; new requests wait in an
// admission::request_queue.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <troupe/detail/runtime/run_queue.hpp>

#include "admission/request_queue.hpp"
#include "os/process_mark.hpp"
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
  /// `gauges` outlive it; `queue` is new for each life of the service. `loop` is set where this actor runs on
  /// the event loop: then what its turns have sent is flushed at their end.
  service_actor(caf::actor_config& config, caf::execution_unit* where, request_handler_factory make,
                const admission::options& options, service_shared_state& gauges,
                std::shared_ptr<runtime::run_queue> queue, net::event_loop* loop);

 protected:
  void begin() override;
  void turn() override;
  void on_exit() override;

 private:
  /// Called whenever user code has returned to the actor.
  void finish_step();
  /// Shows the handler the requests among what was taken.
  void add_to_queue(request_ptr request, time_point now);
  request_ptr take_waiting(std::uint32_t id);
  // Each gives the time after it.
  /// What has been begun, where it is that.
  time_point resume_item(runtime::run_queue::item& what, time_point now);
  time_point start_next(time_point now);

  request_handler_factory make_;
  service_shared_state& shared_state_;
  std::shared_ptr<runtime::run_queue> queue_;
  net::event_loop* loop_;
  admission::request_queue requests_;
  std::vector<request_ptr> waiting_;  // indexed by their ids in requests_
  std::vector<std::uint32_t> free_ids_;
  std::vector<admission::request_queue::rejected_request> rejected_;
  std::unique_ptr<request_handler> handler_;
  std::vector<runtime::run_queue::item> taken_;
  os::process_mark process_;
  time_point wake_at_{};  // the latest timer for a paced start
};

}  // namespace troupe::server
