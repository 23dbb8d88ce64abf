// Where stubs hand their calls over: the router actor's door, without CAF.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe::router {

class outgoing_call;
using call_ptr = std::shared_ptr<outgoing_call>;

class client_stream_writer;

/// What a caller says of its stream: an item that it sends; that so many bytes more may come; with neither,
/// that it leaves.
struct stream_word {
  attempt_id of;
  std::size_t credit = 0;
  std::shared_ptr<client_stream_writer> by = nullptr;  // who sends `frame`
  std::vector<std::byte> frame = {};
};

class channel {
 public:
  virtual ~channel() = default;

  /// Takes the call over and brings it home exactly once, at its deadline at the latest; at once and
  /// as UNAVAILABLE when the node has stopped. From any thread.
  virtual void submit(call_ptr call) = 0;

  /// Nobody waits any more for a call that was or will be submitted here: it ends as CANCELLED, and what it
  /// has asked is told so. Nothing happens to one that has ended. From any thread.
  virtual void withdraw(call_ptr call) = 0;

  /// Runs `what` in a turn of `home` (null: on the event loop's thread) after `wait`; never if the node
  /// stops first. From any thread. Resolution 1 ms.
  virtual void after(duration wait, std::shared_ptr<runtime::run_queue> home, std::function<void()> what) = 0;

  /// Of a stream. From any thread; nothing once the node has stopped.
  virtual void tell(stream_word what) = 0;

  /// True on the event loop's thread, where nothing may block.
  virtual bool on_event_loop() const = 0;

  /// False in a process that was forked from the node's: none of its threads is there.
  virtual bool is_in_this_process() const = 0;
};

}  // namespace troupe::router
