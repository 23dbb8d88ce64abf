// One simulated server: a queue with workers, or processor sharing, at a speed that may change at any time.
//
// Whom it lets in, and what it reports, is the framework's own: admission::admission_controller and
// admission::request_queue. Only the execution of requests is simulated here.
//
// FIFO: a request's service time is fixed when it starts, by the speed of that moment, as in the simulators
// that published figures come from. Processor sharing: each of n requests is served at speed * min(1, k/n);
// "attained service" is one number that grows at that rate for all of them alike, and a request is done when
// it has grown by the request's work. So a change of speed costs O(1) and an arrival O(log n).
#pragma once

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include <troupe/detail/rpc/load_report.hpp>

#include "admission/admission_controller.hpp"
#include "admission/request_queue.hpp"
#include "admission/service_time_estimator.hpp"
#include "event.hpp"
#include "request_table.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

class server {
 public:
  server(const server_model& model, server_index self, std::uint32_t routers, request_table& all,
         balance_event_queue& next);

  // --- Requests, each by its attempt's slot in the request table ---------------------------------------

  /// A request asks to be let in. What is not let in stays the caller's of this. REQUIRES: not frozen.
  admission::admission_decision admit(std::uint32_t slot, time_point now);
  /// The time of `attempt_done` has come: of its work, with FIFO, or of what it awaited. False: the request
  /// stays, as the server is frozen or the request begins to await something.
  bool finish(std::uint32_t slot, time_point now);
  /// The time of `item_due` has come, or of `item_made`, of a stream that began here.
  void item_due(std::uint32_t which, time_point now);
  void item_made(std::uint32_t which, time_point now);
  /// Processor sharing: `sharing_due` of this generation. Appends who is done.
  void collect(std::uint32_t generation, time_point now, std::vector<std::uint32_t>& done);
  /// Nobody waits for it any more: it is not started, or gives way at once under processor sharing.
  void withdraw(std::uint32_t slot, time_point now);
  /// It died: appends what it held, which is the caller's again. Its next life knows nothing of this one.
  void lose_all(std::vector<std::uint32_t>& lost);
  /// Frozen, it reads nothing: what arrives is the caller's again after the thaw, in its order.
  void leave_unread(std::uint32_t slot) { unread_.push_back(slot); }
  std::vector<std::uint32_t> take_unread() { return std::exchange(unread_, {}); }

  // --- State -------------------------------------------------------------------------------------------

  void set_speed(double speed, double capacity, time_point now);
  /// Appends, at the thaw, what was done meanwhile.
  void freeze(bool frozen, time_point now, std::vector<std::uint32_t>& done);
  /// The next request that starts takes this long.
  void stumble(duration takes) { stumble_ = takes; }

  bool frozen() const { return frozen_; }
  double speed() const { return speed_; }
  double workers() const { return workers_ * capacity_; }
  std::uint32_t in_flight() const { return service_.in_flight(); }
  /// Streams that have not ended.
  std::uint32_t streams() const { return open_streams_; }
  /// Of those, who await something else than a worker.
  std::uint32_t awaiting() const { return static_cast<std::uint32_t>(awaiting_.size()); }

  /// As it would write it now.
  rpc::load_report report(std::uint32_t router, time_point now) const;
  /// From now on reports are of the past: `snapshot` is to be called every so often.
  void remember(duration delay) { report_delay_ = delay; }
  void snapshot(time_point now);
  /// The youngest snapshot of `report_delay` ago or earlier, or else the oldest.
  rpc::load_report past_report(std::uint32_t router, time_point now) const;

 private:
  struct memory {
    time_point at{};
    rpc::load_report load;
    std::vector<std::uint32_t> yours;
  };
  struct stream {
    item_model left;  // `count` of them
    time_point turn_began{};
  };
  struct processor_share {
    double done_at = 0;
    std::uint32_t attempt = 0;
    bool operator<(const processor_share& other) const { return done_at > other.done_at; }
  };

  void begin_life();
  admission::queued_request as_queued(std::uint32_t slot) const;
  void start_waiting(time_point now);
  void start(std::uint32_t slot, time_point now);
  void share(std::uint32_t slot, time_point now);
  /// Its work is done. False: now it awaits something.
  bool worked(std::uint32_t slot, time_point now);
  void complete(std::uint32_t slot, time_point turn_began, time_point now);
  void leave(std::uint32_t slot, admission::request_outcome outcome);
  void open_stream(const item_model& items, time_point now);
  void make_item(std::uint32_t which, time_point now);
  bool heeds_deadlines() const { return model_->expired == server_model::overdue::dropped; }
  bool unwanted(const attempt& it, time_point now) const;
  double rate() const;
  void advance(time_point now);
  void schedule(time_point now);

  const server_model* model_;
  server_index self_;
  request_table* all_;
  balance_event_queue* next_;

  std::uint32_t workers_;
  double speed_ = 1, capacity_ = 1;
  bool frozen_ = false;
  duration stumble_{0};
  admission::admission_controller controller_;
  admission::service_admission service_;
  admission::service_time_estimator meter_;
  std::vector<std::uint32_t> by_router_;  // in flight

  admission::request_queue queue_;
  std::vector<admission::request_queue::rejected_request> rejected_;
  std::uint32_t busy_ = 0;
  std::vector<std::uint32_t> running_;  // FIFO, for lose_all only when it matters: small
  std::vector<std::uint32_t> awaiting_;
  std::vector<stream> streams_;  // ended ones, too
  std::uint32_t open_streams_ = 0;
  std::deque<std::uint32_t> due_items_;  // streams whose item waits for a worker, before any request
  std::vector<std::uint32_t> stuck_;     // done while frozen
  std::vector<std::uint32_t> unread_;    // arrived while frozen

  double attained_ = 0;  // seconds of work done for each since the start
  time_point advanced_{};
  std::uint32_t sharing_ = 0;  // of shares_, those that were not withdrawn
  std::vector<processor_share> shares_;
  std::uint32_t generation_ = 0;
  time_point due_ = never;

  duration report_delay_{0};
  std::deque<memory> past_;
};

}  // namespace troupe::simulator
