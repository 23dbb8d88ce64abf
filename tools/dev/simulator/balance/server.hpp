// A simulated server, modeled as a FIFO queue with workers or as processor sharing. Its speed can change at
// any time.
//
// Admission control and load reports use the production code (`admission::admission_controller` and
// `admission::request_queue`). Only the execution of requests is simulated.
//
// With FIFO, a request's service time is fixed by the server's speed when the request starts, as in the
// simulators behind the published results. With processor sharing, n requests on k workers each progress at
// speed * min(1, k/n). A single counter, the attained service, grows at that rate, and a request is done when
// the counter has grown by the request's work. A speed change therefore costs O(1) and an arrival O(log n).
#pragma once

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "admission/admission_controller.hpp"
#include "admission/request_queue.hpp"
#include "base/rpc/load_report.hpp"
#include "event.hpp"
#include "request_table.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

/// Returns a server's number for a method of the scenario; see `rpc::load_report::method`.
constexpr std::uint16_t number_of(std::uint32_t method) { return static_cast<std::uint16_t>(method + 1); }

class server {
 public:
  server(const server_model& model, server_index index, std::uint32_t routers, request_table& requests,
         balance_event_queue& events);

  // --- Requests. `slot` is the index of an attempt in the `request_table`. ---

  /// Runs admission control on the arriving attempt at index `slot` of the `request_table`. If the attempt is
  /// not admitted, the caller keeps ownership of it. REQUIRES: the server is not frozen by an injected fault.
  admission::admission_decision admit(std::uint32_t slot, time_point now);
  /// Called when the attempt at index `slot` has finished its work on a worker, or the wait that follows it
  /// (a simulated `co_await`). Returns true if the response is ready. Returns false if the server is frozen,
  /// or if that wait now begins.
  bool finish(std::uint32_t slot, time_point now);
  /// `on_item_due` queues a stream's next item for a worker, and `on_item_produced` frees that worker.
  void on_item_due(std::uint32_t stream_index, time_point now);
  void on_item_produced(std::uint32_t stream_index, time_point now);
  /// If the server runs all requests at once (processor sharing), appends the attempts that have completed by
  /// `now` to `done`. `generation` identifies the `sharing_due` event that triggered this call. The function
  /// does nothing if a newer such event has been scheduled since.
  void collect_finished(std::uint32_t generation, time_point now, std::vector<std::uint32_t>& done);
  /// Cancels an attempt. With processor sharing, the attempt stops immediately. With FIFO, it is dropped when
  /// it is dequeued. Has no effect if the scenario makes servers execute cancelled requests anyway.
  void cancel(std::uint32_t slot, time_point now);
  /// Simulates a crash, which resets the server's admission control. Appends the attempts in flight to
  /// `lost`. The code that calls this function then owns those attempts.
  void crash(std::vector<std::uint32_t>& lost);
  /// Buffers an attempt that arrives while the server is frozen. `take_unread` returns the buffered attempts
  /// in arrival order.
  void buffer_unread(std::uint32_t slot) { unread_.push_back(slot); }
  std::vector<std::uint32_t> take_unread() { return std::exchange(unread_, {}); }

  // --- State ---

  void set_speed(double speed, double capacity, time_point now);
  /// Freezes or unfreezes the server. Unfreezing appends the attempts that completed in the meantime to
  /// `done`.
  void set_frozen(bool frozen, time_point now, std::vector<std::uint32_t>& done);
  /// Makes the server slow until it has served requests; see `incident_kind::warms_up`.
  void start_cold(double speed, std::uint32_t calls) { cold_ = {speed, calls, calls}; }
  /// Overrides the service time of the next request that starts.
  void inject_latency(duration latency) { injected_latency_ = latency; }

  bool is_frozen() const { return frozen_; }
  double speed() const { return speed_; }
  double workers() const { return workers_ * capacity_; }
  std::uint32_t in_flight() const { return service_.in_flight(); }
  /// Returns the number of open streams.
  std::uint32_t open_stream_count() const { return open_streams_; }
  /// Returns the number of in-flight requests that are suspended and need no worker.
  std::uint32_t suspended_count() const { return static_cast<std::uint32_t>(suspended_.size()); }

  /// Returns the current load report for `router`.
  rpc::load_report report(std::uint32_t router, time_point now, std::uint16_t method = number_of(0)) const;
  /// Sets how stale the load reports from `delayed_report` are. The caller must then call `take_snapshot`
  /// periodically.
  void set_report_delay(duration delay) { report_delay_ = delay; }
  void take_snapshot(time_point now);
  /// Returns a stale load report for `router`: the newest snapshot that is at least as old as the report
  /// delay, or the oldest snapshot if none is old enough.
  rpc::load_report delayed_report(std::uint32_t router, time_point now) const;

 private:
  struct load_snapshot {
    time_point taken_at{};
    rpc::load_report load;
    std::vector<std::uint32_t> in_flight_by_router;
  };
  struct stream {
    item_model remaining;  // `count` is the number of items left
    time_point item_started_at{};
  };
  struct processor_share {
    double done_at = 0;
    std::uint32_t attempt = 0;
    bool operator<(const processor_share& other) const { return done_at > other.done_at; }
  };
  struct cold_state {
    double speed = 1;
    std::uint32_t calls = 1, remaining_calls = 0;
  };

  void reset_admission();
  /// Counts one request toward the warm-up, and returns its work in seconds at the speed factor 1.
  double take_work(const request& call);
  admission::queued_request as_queued(std::uint32_t slot) const;
  void dispatch(time_point now);
  void start(std::uint32_t slot, time_point now);
  void start_sharing(std::uint32_t slot, time_point now);
  /// Called when an attempt no longer needs a worker. Returns true if the attempt is complete, or false if
  /// its handler first has to wait for the request's `await_time`.
  bool finish_work(std::uint32_t slot, time_point now);
  void complete(std::uint32_t slot, time_point now);
  void release(std::uint32_t slot, admission::request_outcome outcome);
  void open_stream(const item_model& items, time_point now);
  void produce_item(std::uint32_t stream_index, time_point now);
  bool drops_expired(const attempt& entry) const;
  bool should_drop(const attempt& entry, time_point now) const;
  void drop(std::uint32_t slot);
  double service_rate() const;
  void advance(time_point now);
  void schedule_completion(time_point now);

  const server_model* model_;
  server_index index_;
  request_table* requests_;
  balance_event_queue* events_;

  std::uint32_t workers_;
  double speed_ = 1, capacity_ = 1;
  cold_state cold_;
  bool frozen_ = false;
  duration injected_latency_{0};
  admission::admission_controller controller_;
  admission::service_admission service_;
  std::vector<std::uint32_t> in_flight_by_router_;  // indexed by router

  admission::request_queue queue_;
  std::vector<admission::request_queue::rejected_request> rejected_;
  std::uint32_t busy_workers_ = 0;
  /// The attempts that occupy a worker on a FIFO server. There are few, so a linear search is cheap.
  std::vector<std::uint32_t> running_;
  std::vector<std::uint32_t> suspended_;
  std::vector<stream> streams_;  // includes finished streams, so that indices stay stable
  std::uint32_t open_streams_ = 0;
  /// Streams whose next item is waiting for a worker. They take priority over queued requests.
  std::deque<std::uint32_t> due_items_;
  std::vector<std::uint32_t> finished_while_frozen_;  // attempts that completed while the server was frozen
  std::vector<std::uint32_t> unread_;                 // attempts that arrived while the server was frozen

  /// Under processor sharing, the seconds of work that a request would have done if it had always been
  /// running.
  double attained_service_ = 0;
  time_point advanced_at_{};
  std::uint32_t active_shares_ = 0;  // entries of `shares_` that have not been cancelled
  std::vector<processor_share> shares_;
  std::uint32_t generation_ = 0;
  time_point next_completion_ = never;

  duration report_delay_{0};
  std::deque<load_snapshot> snapshots_;
};

}  // namespace troupe::simulator
