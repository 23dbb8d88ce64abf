// An event loop: one thread at a time handles the sockets and timers that are registered with it, and runs
// posted jobs. A node has one or several.
//
// Writes are batched. Code on the loop appends frames to connections, and after the current event has been
// handled, `flush` sends them with one system call per connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "base/os/executor.hpp"
#include "net/loop_backend.hpp"

namespace troupe::net {

class network_fault_injector;
class connection;
class timer;

/// Unless noted otherwise, the member functions must be called on the loop.
class event_loop final : public os::executor {
 public:
  /// Starts the loop. `index` is its position among the loops of its node. Throws `os::thread_error` if no
  /// thread or no file descriptor is available.
  explicit event_loop(std::size_t index = 0);
  /// Calls `stop`.
  ~event_loop();
  event_loop(const event_loop&) = delete;
  event_loop& operator=(const event_loop&) = delete;

  /// Returns the loop that is running the calling code, or null outside a loop. Thread-safe.
  static event_loop* current() { return current_; }
  bool is_current() const { return current_ == this; }
  std::size_t index() const { return index_; }
  loop_backend& backend() { return *backend_; }

  /// Runs `job` on the loop, after the current batch of socket events. Drops the job in a forked child
  /// process. Thread-safe.
  void post(std::function<void()> job) override { backend_->post(std::move(job)); }
  /// Runs `job` on the loop's thread before it next sleeps, but outside the loop, as a pool thread would. If
  /// the job lasts for more than a few milliseconds, a standby thread runs the loop until the job ends.
  /// Returns false and leaves `job` unchanged if the loop already has such a job, or no standby is ready.
  bool try_lend_thread(std::function<void()>& job) { return backend_->try_lend_thread(job); }
  /// Runs `job` on the loop at `due`, unless the loop stops first. Thread-safe.
  void post_at(time_point due, std::function<void()> job);
  /// Returns for how long the loop has not run out of work. The first call since the loop was last idle
  /// starts the measurement, and returns zero. A pause of the process before that call therefore does not
  /// count.
  duration busy_time(time_point now) { return backend_->busy_time(now); }
  /// Blocks until the loop has run all posted jobs, including those that they post, and then ends it. Jobs
  /// that are posted afterwards never run. Later calls do nothing. Must not be called on the loop.
  /// REQUIRES: the loop watches no file descriptor once its jobs have run.
  void stop();

  /// Makes a loop the `current` one on this thread for the lifetime of this object. For use by backends.
  class scope {
   public:
    explicit scope(event_loop* loop) : previous_(std::exchange(current_, loop)) {}
    scope(const scope&) = delete;
    scope& operator=(const scope&) = delete;
    ~scope() { current_ = previous_; }

   private:
    event_loop* previous_;
  };

  /// Deletes `handler` after the current batch of epoll events, which may still contain events for it.
  template <class Handler>
  void dispose(std::unique_ptr<Handler> handler) {
    if (handler) post([held = std::shared_ptr<Handler>(std::move(handler))] {});
  }

  /// Performs the next step of establishing a connection. A TLS handshake takes about 0.3 ms, so each loop
  /// iteration runs only a few steps; otherwise a burst of handshakes would delay open connections. Returns
  /// false if the step was deferred to a later iteration.
  bool establish(connection& conn);

  /// The cumulative traffic of all connections.
  struct traffic {
    std::uint64_t sent = 0, received = 0;  // In bytes.
  };
  const traffic& total_traffic() const { return total_traffic_; }
  void record_sent(std::size_t bytes) { total_traffic_.sent += bytes; }
  void record_received(std::size_t bytes) { total_traffic_.received += bytes; }

  /// Returns the fault injector. It is created on first use, so that a node without injected faults has no
  /// overhead.
  network_fault_injector& faults();
  bool has_faults() const { return faults_ != nullptr; }

  void flush_later(connection& conn) { unflushed_.push_back(&conn); }
  /// Calls `connection::run_deferred_io` on each connection that was passed to `flush_later`.
  void flush();
  /// Removes all references to a connection. Must be called before the connection is destroyed.
  void forget(connection& conn);

 private:
  void resume_handshakes();
  void run_due_jobs();

  static constinit thread_local event_loop* current_;

  const std::size_t index_;
  std::unique_ptr<network_fault_injector> faults_;
  std::vector<connection*> unflushed_;
  std::deque<connection*> deferred_handshakes_;
  traffic total_traffic_;
  std::size_t handshake_steps_ = 0;  // Calls of `connection::establish` in this loop iteration.
  const std::unique_ptr<timer> timer_;
  std::multimap<time_point, std::function<void()>> delayed_jobs_;
  bool accepts_delayed_jobs_ = true;
  bool was_stopped_ = false;  // Used only by `stop`, outside the loop.
  /// Declared last, because it starts the thread that uses the other members.
  const std::unique_ptr<loop_backend> backend_;
};

}  // namespace troupe::net
