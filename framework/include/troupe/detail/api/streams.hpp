// The parts of streams that do not depend on the type of their items, and the awaiters that streams.hpp
// returns.
#pragma once

#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include <troupe/client.hpp>
#include <troupe/detail/api/await_state.hpp>

namespace troupe::detail {

// --- Receiving -----------------------------------------------------------------------------------------

/// The message that holds one item of a stream, or nothing at the end of the stream.
class item_message {
 public:
  explicit operator bool() const { return message_ != nullptr; }
  /// Returns the size in bytes of the message that holds the item, or 0 at the end of the stream.
  std::size_t message_bytes() const;
  /// For internal use. Passes the item to `read`, and throws `call_failed` if that fails.
  void decode(read_function read, bool is_zero_copy = false) const;

 private:
  template <class>
  friend class input_awaiter;
  friend class upload_awaiter;

  std::unique_ptr<void, void (*)(void*)> message_{nullptr, nullptr};
  handler_input* upload_ = nullptr;  // the stream, if a handler has received the item
};

/// Waits until a stream has a message or has ended. `Input` is `caller_input` or `handler_input`.
template <class Input>
class input_awaiter : public lazy_resumable {
 public:
  explicit input_awaiter(std::shared_ptr<Input> stream) : stream_(std::move(stream)) {}

  bool await_ready();
  void await_suspend(awaiting_coroutine handler);

 protected:
  /// Returns the next message, or an empty one if the stream has ended.
  item_message take_message();
  /// Like `take_message`, but throws if the stream has failed.
  item_message take_item();

  std::shared_ptr<Input> stream_;

 private:
  item_message take_queued();

  item_message message_;
  exclusive_wait wait_;
};
extern template class input_awaiter<caller_input>;
extern template class input_awaiter<handler_input>;

/// Blocks until the stream is ready. Throws `call_failed` if the current thread must not block.
void block_until_ready(caller_input& stream);
void block_until_ready(caller_output& stream);
/// Runs `callback` once the stream is ready: on the current actor or, outside an actor, on the first event
/// loop.
void post_when_ready(caller_input& stream, std::function<void()> callback);

/// Waits until the headers of a caller's stream have arrived, or the stream has ended.
class [[nodiscard("use co_await or wait() to receive the headers")]] headers_awaiter : public lazy_resumable {
 public:
  explicit headers_awaiter(std::shared_ptr<caller_input> stream) : stream_(std::move(stream)) {}

  bool await_ready() const;
  void await_suspend(awaiting_coroutine handler);
  bool await_resume();
  /// Blocks instead. Throws `call_failed` if it would have to block in a handler or on the event loop.
  bool wait()&&;

 private:
  std::shared_ptr<caller_input> stream_;
  exclusive_wait wait_;
};

/// The stream from which a caller reads. Destroying it cancels the call.
class input_owner {
 public:
  explicit input_owner(const call_record& call);
  input_owner(input_owner&&) noexcept = default;
  input_owner& operator=(input_owner&& other) noexcept { return stream_.swap(other.stream_), *this; }
  ~input_owner();

  /// Throws `std::logic_error` if this object was moved from.
  const std::shared_ptr<caller_input>& get() const;

 private:
  std::shared_ptr<caller_input> stream_;
};

/// Implements `stream_response::for_each`.
void for_each_item(input_owner stream, std::function<void(item_message)> on_item,
                   std::function<void(const call_error*)> on_end);

/// Starts the handler's side of a client stream. The result keeps the stream alive.
std::shared_ptr<handler_stream> open_input(context& ctx);
/// Notifies the caller, once, that the handler is reading.
std::shared_ptr<handler_input> begin_reading(const std::shared_ptr<handler_stream>& stream);

/// Waits for the response to a client stream, which may arrive before the service has read all items.
class upload_awaiter : public input_awaiter<caller_input> {
 public:
  upload_awaiter(std::shared_ptr<caller_input> stream, call_ptr opening_call)
      : input_awaiter(std::move(stream)), opening_call_(std::move(opening_call)) {}

 protected:
  /// Returns a finished call with the response. Throws `std::logic_error` if called twice.
  call_ptr take_response();

 private:
  call_ptr opening_call_;
};

// --- Sending -------------------------------------------------------------------------------------------

/// Starts the handler's side of a server stream.
std::shared_ptr<handler_stream> open_output(context& ctx);

/// Sends the headers of a handler's stream, and waits until it has capacity for another item. Throws if the
/// stream has ended.
class sink_awaiter {
 public:
  explicit sink_awaiter(std::shared_ptr<handler_stream> stream) : stream_(std::move(stream)) {}
  sink_awaiter(sink_awaiter&&) noexcept = default;
  ~sink_awaiter();

  bool await_ready() const;
  void await_suspend(awaiting_coroutine handler);
  void await_resume() const;

 protected:
  void send(write_function write) const;

 private:
  std::shared_ptr<handler_stream> stream_;
  bool is_waiting_ = false;
  awaiting_coroutine handler_;
};

/// Waits until a caller's stream has capacity for another item, or has ended.
class output_awaiter : public lazy_resumable {
 public:
  explicit output_awaiter(std::shared_ptr<caller_output> stream) : stream_(std::move(stream)) {}

  bool await_ready() const;
  void await_suspend(awaiting_coroutine handler);

 protected:
  /// Returns false if the stream has ended. Throws `call_failed` if it has failed.
  bool send(write_function write);
  /// Returns an error in both cases.
  result<void> try_send(write_function write);

  std::shared_ptr<caller_output> stream_;

 private:
  exclusive_wait wait_;
};

struct output_outcome_awaiter : output_awaiter {
  explicit output_outcome_awaiter(output_awaiter capacity) : output_awaiter(std::move(capacity)) {}

 protected:
  result<void> send(write_function write) { return try_send(write); }
};

/// The stream to which a caller writes.
class output_owner {
 public:
  explicit output_owner(const call_record& call);

  /// Throws `std::logic_error` if the stream was closed, or if this object was moved from.
  const std::shared_ptr<caller_output>& get() const;
  /// Notifies the service that no more items follow. Does nothing the second time.
  void close();

 private:
  std::shared_ptr<caller_output> stream_;
  bool is_closed_ = false;
};

/// Sends one item, which `Write` encodes, once `Awaiter` has waited for capacity.
template <class Awaiter, class Write>
class [[nodiscard("an item is not sent until you use co_await or wait()")]] send_awaiter : public Awaiter {
 public:
  send_awaiter(Awaiter capacity, Write write) : Awaiter(std::move(capacity)), write_(std::move(write)) {}

  auto await_resume() {
    return this->send([this](capnp::AnyPointer::Builder target) { write_(target); });
  }
  /// Blocks until the stream has capacity, then sends the item. Throws `call_failed` if it would have to
  /// block in a handler or on the event loop.
  auto wait() && requires std::derived_from<Awaiter, output_awaiter> {
    if (!this->await_ready()) block_until_ready(*this->stream_);
    return await_resume();
  }
  auto result() && requires std::same_as<Awaiter, output_awaiter> {
    return send_awaiter<output_outcome_awaiter, Write>(output_outcome_awaiter(static_cast<Awaiter&&>(*this)),
                                                       std::move(write_));
  }

 private:
  Write write_;
};

/// A CRTP base that provides the `send` overloads. `Derived::capacity()` must return the awaiter that waits
/// for the stream.
template <class Derived, class Item>
class item_sender {
 public:
  /// Sends `item`, which must stay valid until the send completes.
  auto send(const received<Item>& item) requires(!zero_copy_type<Item>) {
    return send_with([&item](auto target) { write_pointer(target, item); });
  }
  auto send(received<Item>&& item) requires(!zero_copy_type<Item>) {
    return send_with([item = std::move(item)](auto target) { write_pointer(target, item); });
  }

  /// For a zero-copy stream. Sends a copy of `item`, whose data must stay valid until the send completes.
  auto send(received<Item> item) requires zero_copy_type<Item> {
    return send_with([item](capnp::AnyPointer::Builder target) {
      if constexpr (std::is_same_v<Item, capnp::AnyPointer>)
        target.set(item);
      else
        target.setAs<Item>(item);
    });
  }
  /// For a zero-copy stream. Sends an item that `build` fills in place.
  template <builder_of<Item> Build>
  auto send(Build&& build) {
    return send_with(
        [build = std::forward<Build>(build)](auto target) mutable { build_in<Item>(target, build); });
  }

 private:
  template <class Write>
  auto send_with(Write write) {
    return send_awaiter(static_cast<Derived&>(*this).capacity(), std::move(write));
  }
};

}  // namespace troupe::detail
