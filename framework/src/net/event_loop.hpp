// The node's network event loop. It wraps CAF's multiplexer, which runs level-triggered epoll on one thread.
//
// Writes are batched. Code on the loop appends frames to connections, and after the current event has been
// handled, `flush` sends them with one system call per connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "net/loop_backend.hpp"

namespace troupe::net {

class network_fault_injector;
class connection;

class event_loop {
 public:
  explicit event_loop(loop_backend& backend);
  ~event_loop();
  event_loop(const event_loop&) = delete;
  event_loop& operator=(const event_loop&) = delete;

  loop_backend& backend() { return backend_; }
  bool is_loop_thread() const { return std::this_thread::get_id() == backend_.thread_id(); }

  /// Runs `callback` on the loop's thread, after the current batch of epoll events. Thread-safe.
  template <class Callback>
  void post(Callback callback) {
    backend_.post(std::move(callback));
  }

  /// Deletes `handler` after the current batch of epoll events, which may still contain events for it.
  template <class Handler>
  void dispose(std::unique_ptr<Handler> handler) {
    if (handler) backend_.post([held = std::shared_ptr<Handler>(std::move(handler))] {});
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

  loop_backend& backend_;
  std::unique_ptr<network_fault_injector> faults_;
  std::vector<connection*> unflushed_;
  std::deque<connection*> deferred_handshakes_;
  traffic total_traffic_;
  std::size_t handshake_steps_ = 0;  // Calls of `connection::establish` in this loop iteration.
};

}  // namespace troupe::net
