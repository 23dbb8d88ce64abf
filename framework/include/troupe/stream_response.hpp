// What a call gives whose answer is a stream: its head, as any response, and the items behind it.
//
//   auto events = co_await feed.watch(ctx, "sport");                  // or .wait() outside of actors
//   if (!events) co_return ctx.fail(events.error());
//   while (const auto event = co_await events.next()) use(event->getText());
//
// An item is read where it lies, as long as it lives. Whoever drops the response ends the stream.
#pragma once

#include <concepts>
#include <exception>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include <capnp/any.h>

#include <troupe/application_error.hpp>
#include <troupe/client.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/api/exception_message.hpp>
#include <troupe/detail/router/incoming_stream.hpp>
#include <troupe/detail/runtime/blocking.hpp>
#include <troupe/detail/runtime/run_queue.hpp>
#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/detail/wire/stream.hpp>

namespace troupe {

/// An item of a stream, or none at its end.
template <class Item>
class [[nodiscard]] stream_item {
 public:
  using reader = typename Item::Reader;

  stream_item() = default;
  explicit stream_item(wire::message_ptr message) : message_(std::move(message)) {
    const auto read = wire::catching_kj("an item that cannot be read", [this] {
      const auto content = wire::read_item(*message_).value().content;
      if constexpr (std::is_same_v<Item, capnp::AnyPointer>)
        item_ = content;
      else
        item_ = content.template getAs<Item>();
    });
    if (read) return;
    call_error problem;
    problem.code = code::data_loss;
    problem.message = read.error().message;
    throw call_failed(std::move(problem));
  }

  explicit operator bool() const { return message_ != nullptr; }
  /// The size in bytes of the message that holds the item. 0 at the end of the stream.
  std::size_t message_bytes() const { return message_ ? message_->bytes() : 0; }
  /// The item is read in place, so store this object in a variable first. Throws bad_result_access if empty.
  const reader* operator->() const& { return &**this; }
  const reader& operator*() const& {
    if (!*this) throw bad_result_access("read an item past the end of a stream; check the item first");
    return item_;
  }
  const reader* operator->() const&& = delete;
  const reader& operator*() const&& = delete;

 private:
  wire::message_ptr message_;
  reader item_{};
};

namespace internal {

/// Of either end of a stream, for threads outside of actors.
template <class Stream>
void block_until_ready(Stream& which) {
  refuse_to_block(*which.port(), "co_await it");
  const auto ready = std::make_shared<std::promise<void>>();
  auto told = ready->get_future();
  which.when_ready([ready] { ready->set_value(); });
  runtime::block_on(std::move(told));
}

/// Waits until a reader of a stream has a message, or knows that there are no more.
template <class Reader>
class message_awaiter : public seldom_resumable {
 public:
  explicit message_awaiter(std::shared_ptr<Reader> of) : stream_(std::move(of)) {}

  bool await_ready() {
    if (stream_->is_awaited) throw_concurrent_use();
    message_ = stream_->take();
    return message_ != nullptr || stream_->is_over();
  }
  void await_suspend(std::coroutine_handle<> handler) {
    const auto& home = runtime::run_queue::require_current("co_await on a stream");
    wait_.begin(stream_->is_awaited);
    stream_->when_ready([home, resume = suspend(handler)] { home->post(resume); });
  }
  /// For event loops of others: runs `ready` once `await_resume` has something to give, at once or on the
  /// node's event loop.
  void when_ready(std::function<void()> ready) { stream_->when_ready(std::move(ready)); }

 protected:
  /// For `wait`, by which threads outside of actors wait.
  void block() {
    if (!await_ready()) block_until_ready(*stream_);
  }
  /// Null at the end.
  wire::message_ptr message() {
    wait_.end();
    return message_ ? std::move(message_) : stream_->take();
  }

  std::shared_ptr<Reader> stream_;

 private:
  wire::message_ptr message_;
  exclusive_wait wait_;
};

/// The next item of a stream, for whoever waits for it.
template <class Item>
class [[nodiscard("the next item is waited for by co_await or wait()")]] next_item
    : public message_awaiter<router::incoming_stream> {
 public:
  using message_awaiter::message_awaiter;

  /// Blocks until it is there; in an actor's turn and on the event loop it throws, as the stream would stop.
  stream_item<Item> wait()&& {
    block();
    return await_resume();
  }
  stream_item<Item> await_resume() {
    if (auto next = message()) return stream_item<Item>(std::move(next));
    if (const auto* const problem = stream_->problem()) throw call_failed(*problem);
    return {};
  }
};

/// Turns where this was made: of its actor, or of the event loop when that was outside of actors.
class turns_here {
 public:
  void post(router::channel& port, std::function<void()> run) const {
    if (home_) return home_->post(std::move(run));
    port.after(duration{0}, nullptr, std::move(run));
  }

 private:
  std::shared_ptr<runtime::run_queue> home_ = runtime::run_queue::current();
};

/// So many items of a stream may be handled in one of them.
inline constexpr int items_a_turn = 100;

/// In a `catch` block: the error that ends a stream because the caller's `callback` ("the reader") threw.
inline call_error thrown_by(const char* callback) {
  call_error problem;
  problem.code = code::internal;
  problem.message = std::string(callback) + " " + threw();
  return problem;
}

/// Hands the items of a stream to a function, some at a time, so that others have their turns between.
template <class Response, class Each, class Ended>
class item_pump : public std::enable_shared_from_this<item_pump<Response, Each, Ended>> {
 public:
  item_pump(Response from, Each each, Ended ended)
      : from_(std::move(from)), each_(std::move(each)), ended_(std::move(ended)) {}

  void run_later() {
    turns_.post(*from_.items_->port(), [self = this->shared_from_this()] { self->run(); });
  }

 private:
  void run() {
    auto& items = *from_.items_;
    for (int i = 0; i < items_a_turn; ++i) {
      auto message = items.take();
      if (!message) {
        if (items.is_over()) return ended_(items.problem());
        return items.when_ready([self = this->shared_from_this()] { self->run_later(); });
      }
      try {
        const typename Response::item item(std::move(message));
        each_(*item);
      } catch (const call_failed& broke) {
        return ended_(&broke.error());
      } catch (...) {
        const auto problem = thrown_by("the reader");
        return ended_(&problem);
      }
    }
    run_later();
  }

  Response from_;
  Each each_;
  Ended ended_;
  turns_here turns_;
};

}  // namespace internal

template <class Results, class Item>
class [[nodiscard]] stream_response : public response<Results> {
 public:
  using item = stream_item<Item>;

  explicit stream_response(const router::call_ptr& call) : response<Results>(call), items_(call->items) {}
  stream_response(stream_response&&) noexcept = default;
  stream_response& operator=(stream_response&& other) noexcept {
    std::swap(items_, other.items_);
    response<Results>::operator=(std::move(other));
    return *this;
  }
  ~stream_response() {
    if (items_) items_->leave();
  }

  /// `co_await events.next()` in a handler, `events.next().wait()` outside of actors. One at a time. None:
  /// the stream has ended. Where it broke, or never began, call_failed is thrown. Throws std::logic_error if
  /// another task waits for an item, or if this object was moved from.
  auto next() {
    require_stream();
    return internal::next_item<Item>(items_);
  }

  /// Without waiting: `each` gets the items as they come, in turns of the calling actor, or on the event
  /// loop's thread (where it must not block) when called from outside of actors. `ended` gets a null at the
  /// stream's end, else why there are no more: it broke, or `each` threw.
  template <std::invocable<const typename item::reader&> Each, std::invocable<const call_error*> Ended>
  void for_each(Each each, Ended ended) && {
    require_stream();
    using pump = internal::item_pump<stream_response, Each, Ended>;
    std::make_shared<pump>(std::move(*this), std::move(each), std::move(ended))->run_later();
  }

 private:
  template <class Response, class Each, class Ended>
  friend class internal::item_pump;

  void require_stream() const {
    if (!items_) internal::throw_moved_from("a stream");
  }

  std::shared_ptr<router::incoming_stream> items_;
};

}  // namespace troupe
