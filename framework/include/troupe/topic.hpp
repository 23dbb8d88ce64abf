// Publish and subscribe. A topic is a durable, ordered log of messages of one type.
//
//   const troupe::topic<Alert> plant(ctx, "plant-7");
//   co_await plant.publish(ctx, alert);  // in a handler
//   send_message(plant.publish(alert));  // atomically with a virtual actor's state
//
//   auto alerts = troupe::topic<Alert>(node, "plant-7").subscribe().wait();
//   while (const auto message = alerts.next().wait()) show(message->value);
//
// Some node must call `host_topics`. See framework/docs/guides/topics.md.
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <troupe/streams.hpp>
#include <troupe/topics.troupe.hpp>

namespace troupe {

template <class T>
struct topic_message {
  T value;
  std::uint64_t position = 0;  // increases with each message, but not by 1
  std::chrono::sys_time<std::chrono::microseconds> published;
};

struct subscribe_options {
  /// The position after which to continue. If it is 0, the subscriber starts with the next message.
  std::uint64_t after = 0;
  /// If `after` is 0, starts with the oldest retained message instead.
  bool from_oldest = false;
};

namespace detail {

/// Returns the id under which a topic knows the type of its messages.
template <class T>
constexpr std::uint64_t topic_type_id() {
  if constexpr (std::same_as<T, std::string>)
    return 0;
  else
    return value_traits<T>::layout.id;
}

/// Passes the struct in `message` to `read`. Throws `call_failed` if it is malformed or has another type.
void read_topic_message(const topics::Message& message, std::uint64_t type_id, read_function read);

inline constexpr const char* start_position_header = "start-position";
/// Returns the position after which a call to `troupe.Topic.subscribe` reads.
std::uint64_t subscribed_after(call_record& call);
/// Throws `call_failed` unless the start marker has the `position` at which the subscription was opened.
void check_start_marker(const topics::Message& marker, std::uint64_t position);

}  // namespace detail

/// An open subscription. If the topic moves to another node, the subscription follows it. Destroying it
/// unsubscribes. Not thread-safe. As the outcome of `result()`, it converts to false if it could not be
/// opened, and `error` has the cause.
template <class T>
class [[nodiscard]] subscription : private stream_response<void, topics::Message> {
  using stream = stream_response<void, topics::Message>;
  using next_message = std::optional<topic_message<T>>;

  struct [[nodiscard("use co_await or wait() to receive the next message")]] awaiter {
    auto operator co_await() const { return self.receive().operator co_await(); }
    next_message wait() const {
      while (auto item = self.stream::next().wait())
        if (auto message = self.accept(*item)) return message;
      return std::nullopt;
    }
    subscription& self;
  };

 public:
  /// For internal use.
  subscription(const detail::call_ptr& call, detail::decoder<void> decode_result)
      : stream(call, decode_result), position_(detail::subscribed_after(*call)) {}

  using stream::operator bool;
  using stream::error;

  /// Receives the next message: use `co_await next()` in a handler, and `next().wait()` elsewhere. Throws as
  /// `stream_response::next` does, for example with OUT_OF_RANGE if the next message is no longer retained.
  /// If a message is not a valid `T`, it throws `call_failed` with DATA_LOSS, and the next call continues
  /// after that message.
  awaiter next() { return {*this}; }
  /// Returns the value for `subscribe_options::after` with which a new subscription continues this one.
  std::uint64_t position() const { return position_; }

 private:
  friend subscription unwrap(subscription&& opened) { return opened.throw_if_failed(), std::move(opened); }

  task<next_message> receive() {
    while (auto item = co_await stream::next())
      if (auto message = accept(*item)) co_return message;
    co_return std::nullopt;
  }
  next_message accept(topics::Message& item) {
    if (item.is_start) return detail::check_start_marker(item, position_), std::nullopt;
    position_ = item.position;
    topic_message<T> message{T(), item.position, {}};
    message.published += std::chrono::microseconds(item.published_micros);
    detail::read_topic_message(item, detail::topic_type_id<T>(), [&](auto source, auto& budget) {
      detail::read_pointer(source, message.value, budget);
    });
    if constexpr (std::same_as<T, std::string>) message.value = std::move(item.text);
    return message;
  }

  std::uint64_t position_;
};

/// A stub for one topic. `T` is a generated struct, or `std::string`.
/// It is cheap to copy and thread-safe. The overloads with a context pass on its deadline, user and trace.
template <class T>
class topic {
  // All instances of a generic struct have the same id, so the topic could not distinguish them.
  static_assert(detail::non_generic_struct<T> || std::same_as<T, std::string>,
                "the messages of a topic must be std::string, or a struct from a schema that is not generic");
  static_assert(
      !requires { detail::value_traits<T>::is_uncommitted; },
      "this type's fields can move whenever its .proto file changes, so stored values would be "
      "misread; run `troupe idl import` on that file, and commit the schema");

 public:
  /// `caller` makes the calls. It is a `node`, a `context` or a `testing::cluster`.
  topic(auto& caller, std::string name)
      : stub_(caller.template client<topics::Topic>()), name_(std::move(name)) {}

  /// Returns an unsent call that appends `value`, and whose result is the message's position. The call fails
  /// with INVALID_ARGUMENT if the message is too large, and with FAILED_PRECONDITION if the topic has
  /// messages of another type, or if `host_topics` does not list `T`.
  call<std::uint64_t> publish(const T& value) const { return make_publish(value); }
  call<std::uint64_t> publish(const context& ctx, const T& value) const { return make_publish(value, ctx); }

  /// Returns an unsent call whose response is a `subscription`.
  call<void, subscription<T>> subscribe(subscribe_options start = {}) const {
    return call<void, subscription<T>>(stub_.subscribe(name_, start.after, start.from_oldest).unsent_);
  }
  call<void, subscription<T>> subscribe(const context& ctx, subscribe_options start = {}) const {
    return call<void, subscription<T>>(stub_.subscribe(ctx, name_, start.after, start.from_oldest).unsent_);
  }

 private:
  call<std::uint64_t> make_publish(const T& value, const auto&... ctx) const {
    if constexpr (std::same_as<T, std::string>)
      return stub_.publish(ctx..., name_, value);
    else
      return stub_.publish(ctx..., name_, "", to_message(value), detail::topic_type_id<T>());
  }

  client<topics::Topic> stub_;
  std::string name_;
};

}  // namespace troupe
