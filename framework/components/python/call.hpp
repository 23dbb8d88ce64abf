// A call of any kind, with functions that never block. troupe/_calls.py waits between them.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include <troupe/client.hpp>

#include "python/connection.hpp"

namespace troupe::python {

struct call_options {
  std::optional<duration> timeout;
  metadata_list metadata;
  std::string traceparent;
};

/// Create it with `make_process_local`. Destroying it cancels the call.
///
/// If the call has failed or was cancelled, the functions raise its `StatusError`. Apart from `cancel`, they
/// REQUIRE that `on_response` has been set.
class call {
 public:
  /// Sends the call. Sets `on_response` once it has its response, or its streams are open. Raises as
  /// `write_value` does. `subject` names the method in errors.
  call(std::shared_ptr<connection> caller, std::shared_ptr<schema> types, std::size_t method_index,
       std::string subject, py::handle params, call_options options, wakeup_ptr on_response);

  /// Returns the results, or None if the method has none. For a client stream, use it after
  /// `receive_response`.
  py::object results();
  /// Returns the headers and the trailers.
  py::tuple metadata();

  /// Returns a tuple with the next item, an empty tuple at the end of the stream, or None if it would block.
  py::object receive();
  /// Takes the response to a client stream. Returns false if it would block.
  bool receive_response();
  void when_readable(const wakeup_ptr& on_ready);

  /// Returns false if the service has stopped reading, and nullopt if it would block.
  std::optional<bool> send(py::handle item);
  void when_writable(const wakeup_ptr& on_ready);
  void close_send();

  /// Does nothing if the call has ended. Sets the wakeups of its streams.
  void cancel();

 private:
  struct response_slot;

  template <class Unsent>
  void start(Unsent unsent, call_options options, wakeup_ptr on_response);
  /// The result keeps the response alive while Python code runs, during which another thread may cancel.
  std::shared_ptr<response_slot> require_response();
  [[noreturn]] void raise_failure(const call_error& failure, const response_slot& slot);
  py::object read(const type_entry& type, capnp::AnyPointer::Reader source, std::size_t message_bytes,
                  std::string_view subject);

  const std::shared_ptr<connection> connection_;
  const std::shared_ptr<schema> schema_;
  const reflection::method_view& method_;
  const std::string subject_;
  std::shared_ptr<response_slot> slot_;  // null after `cancel`
  std::optional<pending_call> pending_;
  wakeup_ptr on_readable_, on_writable_;
};

}  // namespace troupe::python
