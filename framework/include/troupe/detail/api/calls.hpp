// The parts of calls and responses that do not depend on a method's types. The templates in client.hpp wrap
// them, so that the router's classes stay out of the installed headers.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include <troupe/application_error.hpp>
#include <troupe/context.hpp>
#include <troupe/ids.hpp>
#include <troupe/task.hpp>
#include <troupe/values.hpp>

namespace troupe::detail {

template <class T>
struct received_type {
  using type = T;
};
template <>
struct received_type<void> {
  using type = std::monostate;
};
template <zero_copy_type T>
struct received_type<T> {
  using type = typename T::Reader;
};
/// What the application gets for a message of the type `T`: the value itself, or a `Reader`.
template <class T>
using received = typename received_type<T>::type;

/// Reads a received message. Throws `kj::Exception` if it does not match the type.
template <class T>
using decoder = void (*)(capnp::AnyPointer::Reader source, received<T>& value, decode_budget& budget);

/// The decoder for a message that is a `T` as a whole.
template <class T>
void decode_whole(capnp::AnyPointer::Reader source, received<T>& value, decode_budget& budget) {
  if constexpr (std::same_as<T, capnp::AnyPointer>)
    value = source;
  else if constexpr (zero_copy_type<T>)
    value = source.getAs<T>();
  else if constexpr (!std::is_void_v<T>)
    read_pointer(source, value, budget);
}

/// The decoder for a method with one result, which is `Member` of the struct `Results`.
template <class Results, auto Member, class T>
void decode_member(capnp::AnyPointer::Reader source, T& value, decode_budget& budget) {
  Results results;
  read_pointer(source, results, budget);
  value = std::move(results.*Member);
}

/// Throws `std::logic_error` because `object`, such as "a stream", was used after it was moved from.
[[noreturn]] void throw_moved_from(const char* object);

/// A call that has succeeded or failed. If it is null or was moved from, it converts to false, and reading it
/// throws `bad_result_access`.
class finished_call {
 public:
  finished_call() = default;
  explicit finished_call(call_ptr call) : call_(std::move(call)) {}

  /// Returns true if the call succeeded.
  explicit operator bool() const;
  /// Returns the reason for the failure. Throws `bad_result_access` if the call succeeded.
  const call_error& error() const&;
  call_error error() const&& { return error(); }
  /// Return the metadata that the handler has added to its response or error. A list is empty if no handler
  /// has responded, or while that part of a stream has not arrived. It is valid as long as this object.
  const metadata_list& headers() const&;
  const metadata_list& trailers() const&;
  metadata_list headers() const&& { return headers(); }
  metadata_list trailers() const&& { return trailers(); }

 protected:
  node_id replica() const;
  std::size_t message_bytes() const;
  /// Passes the results to `read` if the call succeeded. If that throws, the call fails instead.
  void decode(read_function read, bool is_zero_copy);
  /// Throws `bad_result_access` unless the call succeeded.
  void require_results() const;
  /// Throws `call_failed` if the call failed, and `bad_result_access` if it is null.
  void throw_if_failed() const;
  /// Returns the calls that a broadcast has made.
  const std::vector<call_ptr>& replica_calls() const;

  call_ptr call_;

 private:
  /// The value of a streaming call is its stream.
  template <std::derived_from<finished_call> Stream>
  friend Stream unwrap(Stream&& stream) {
    return static_cast<const finished_call&>(stream).throw_if_failed(), std::forward<Stream>(stream);
  }
};

/// A call that has not been sent. `call` documents the functions. Each throws `std::logic_error` if this
/// object was moved from, or if it or a copy has been sent.
struct unsent_call {
  unsent_call(call_ptr created, channel_ptr destination)
      : call(std::move(created)), channel(std::move(destination)) {}
  unsent_call(const unsent_call&) = default;
  unsent_call(unsent_call&&) noexcept = default;
  unsent_call& operator=(unsent_call other) noexcept {
    call.swap(other.call);
    channel.swap(other.channel);
    return *this;
  }
  ~unsent_call() {
    if (call) report_if_dropped();
  }

  void set_timeout(duration limit);
  void set_node(node_id node);
  void set_broadcast();
  void set_forwards_errors();
  void set_criticality(rpc::criticality value);
  void set_cost(double amount, double typical);
  void set_metadata(std::string key, std::string value);
  void set_metadata(metadata_list entries);
  void set_user(const end_user& user);
  void set_parent(const trace_context& trace, std::uint64_t local_span);
  void set_memory_limit(std::function<result<void>(std::size_t)> admit);

  call_ptr wait();
  void then(std::function<void(call_ptr)> callback);
  /// Returns the call, for a caller that sends or stores it.
  call_record& get() const;

  call_ptr call;
  channel_ptr channel;

 private:
  void report_if_dropped() const noexcept;
};

/// Sends a call, and suspends the awaiting coroutine until it has finished.
class call_awaiter {
 public:
  /// Moves from `unsent`.
  explicit call_awaiter(unsent_call& unsent) : unsent_(std::move(unsent)) {}
  call_awaiter(call_awaiter&&) noexcept = default;
  ~call_awaiter();

  bool await_ready() const noexcept { return false; }
  void await_suspend(awaiting_coroutine handler);

 protected:
  call_ptr take_call() {
    is_suspended_ = false;
    if (is_too_late_) cancel_if_failed();
    return std::move(unsent_.call);
  }

  unsent_call unsent_;

 private:
  /// Throws `operation_cancelled` if the call has failed, so that a loop that retries it ends.
  void cancel_if_failed() const;

  bool is_too_late_ = false;  // the handler had been cancelled, and had no time left
  bool is_suspended_ = false;
  bool is_read_only_ = false;
};

/// Makes `call` fail with CANCELLED, unless it has finished.
void cancel(call_ptr call, const channel_ptr& channel);

}  // namespace troupe::detail
