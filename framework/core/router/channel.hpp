// The interface through which client stubs submit calls to the router, comparable to a gRPC channel. It
// keeps CAF out of the headers that stubs include.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <troupe/detail/logger.hpp>
#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "router/policy_directory.hpp"
#include "runtime/run_queue.hpp"
#include "wire/message_builder.hpp"

namespace troupe::router {

class outgoing_call;
using call_ptr = std::shared_ptr<outgoing_call>;

class client_stream_writer;

/// A command from the caller's end of a stream to the router. It means one of three things:
/// - If `writer` is set, send `frame` to the replica.
/// - Otherwise, if `credit` is positive, allow the replica to send that many more bytes.
/// - Otherwise, cancel the stream.
struct stream_command {
  attempt_id attempt;
  std::size_t credit = 0;
  std::shared_ptr<client_stream_writer> writer = nullptr;  // the writer that produced `frame`
  std::vector<std::byte> frame = {};
};

class channel {
 public:
  virtual ~channel() = default;

  /// Takes ownership of `call` and completes it exactly once, no later than its deadline. If the node has
  /// stopped, the call fails immediately with UNAVAILABLE. Thread-safe.
  virtual void submit(call_ptr call) = 0;

  /// Cancels a call that has been or will be submitted. The call fails with CANCELLED, and its attempts in
  /// flight are cancelled at their replicas. Does nothing if the call has already completed. Thread-safe.
  virtual void cancel(call_ptr call) = 0;

  /// Runs `callback` on the first event loop, and logs an exception that it throws. The callback is dropped
  /// if the node stops first. Thread-safe.
  virtual void post(std::function<void()> callback) = 0;

  /// Passes `command` to the router. Does nothing if the node has stopped. Thread-safe.
  virtual void post_stream_command(stream_command command) = 0;

  /// Returns true on the node's event loops, which must never block.
  virtual bool is_on_event_loop() const = 0;

  /// Returns false in a forked child process, where the node's threads do not exist.
  virtual bool is_in_this_process() const = 0;

  /// The node's name and its option `inherited_metadata`. They are set before the first call and never
  /// change.
  std::string node_name;
  std::shared_ptr<spdlog::logger> log;
  std::vector<std::string> inherited_metadata;
  policy_directory policies;

  /// Returns the size hint for the parameters of `method`. A few methods may share one. Thread-safe.
  wire::size_hint& params_size_of(method_id method) {
    return params_sizes_[(method.interface_id + method.ordinal) % params_sizes_.size()];
  }

 private:
  std::array<wire::size_hint, 512> params_sizes_;
};

}  // namespace troupe::router
