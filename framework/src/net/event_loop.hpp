// CAF's event loop, as the rest of the framework uses it: one thread, level-triggered epoll, and a list of
// links that have something to write.
//
// Writes are gathered: whoever runs on the loop appends frames to links, and `flush` at the end of its turn
// sends what has come together, one system call a link.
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
  bool on_this_thread() const { return std::this_thread::get_id() == backend_.thread_id(); }

  /// Runs `what` on the loop's thread, after the current poll round. From any thread.
  template <class What>
  void post(What what) {
    backend_.post(std::move(what));
  }

  /// Deletes a handler once the current poll round, which may still name it, is over.
  template <class Handler>
  void dispose(std::unique_ptr<Handler> handler) {
    if (handler) backend_.post([held = std::shared_ptr<Handler>(std::move(handler))] {});
  }

  /// Goes on establishing a link. A handshake takes some 0.3 ms: where many are due at once, a few have their
  /// turn between what the open links want. False: its turn comes later.
  bool establish(connection& which);

  /// What all links have carried since the start.
  struct traffic {
    std::uint64_t sent = 0, received = 0;  // bytes
  };
  const traffic& carried() const { return carried_; }
  void note_sent(std::size_t bytes) { carried_.sent += bytes; }
  void note_received(std::size_t bytes) { carried_.received += bytes; }

  /// Made at the first use, so that a node without any pays nothing.
  network_fault_injector& faults();
  bool has_faults() const { return faults_ != nullptr; }

  void flush_later(connection& which) { unflushed_.push_back(&which); }
  /// `connection::catch_up` of each that asked for it.
  void flush();
  /// Before a link goes away.
  void forget(connection& which);

 private:
  void next_turns();

  loop_backend& backend_;
  std::unique_ptr<network_fault_injector> faults_;
  std::vector<connection*> unflushed_;
  std::deque<connection*> unestablished_;
  traffic carried_;
  std::size_t turns_ = 0;  // taken in this poll round
};

}  // namespace troupe::net
