// What a call gives whose parameters have a stream: the service reads, and the items may come.
//
//   auto photo = co_await files.upload(ctx, "cat.jpg");               // or .wait() outside of actors
//   while (const auto part = read(64_KiB)) co_await photo.send(part);
//   const auto stored = co_await photo.finish();                      // the answer, as that of any call
//
// A service that is slow makes `send` wait. Whoever drops the upload before `finish` ends it.
#pragma once

#include <concepts>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <utility>

#include <capnp/any.h>

#include <troupe/client.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/router/client_stream_writer.hpp>
#include <troupe/detail/router/incoming_stream.hpp>
#include <troupe/detail/runtime/run_queue.hpp>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/stream.hpp>
#include <troupe/sink.hpp>
#include <troupe/stream_response.hpp>

namespace troupe {

namespace internal {

/// Sends an item once there is room for it.
template <class Fill>
class [[nodiscard("an item is sent by co_await or wait()")]] item_to_send : public seldom_resumable {
 public:
  item_to_send(std::shared_ptr<router::client_stream_writer> by, Fill how)
      : by_(std::move(by)), fill_(std::move(how)) {}

  bool await_ready() const {
    if (by_->is_awaited) throw_concurrent_use();
    return by_->has_room() || by_->is_over();
  }
  void await_suspend(std::coroutine_handle<> handler) {
    const auto& home = runtime::run_queue::require_current("co_await on a stream");
    wait_.begin(by_->is_awaited);
    by_->when_ready([home, resume = suspend(handler)] { home->post(resume); });
  }
  bool await_resume() {
    wait_.end();
    if (by_->is_over()) return false;
    wire::item_envelope item(by_->reader(), by_->usual_words());
    fill_(item.content());
    by_->add(item);
    return true;
  }
  /// For event loops of others: runs `ready` once `await_resume` need not wait, at once or on the node's
  /// event loop.
  void when_ready(std::function<void()> ready) { by_->when_ready(std::move(ready)); }
  /// Blocks until there is room; in an actor's turn and on the event loop it throws, as both would stop.
  bool wait()&& {
    if (!await_ready()) block_until_ready(*by_);
    return await_resume();
  }

 private:
  std::shared_ptr<router::client_stream_writer> by_;
  Fill fill_;
  exclusive_wait wait_;
};

/// The answer behind a stream of parameters. It may be there before that has ended.
template <class Results>
class [[nodiscard("the answer is waited for by co_await or wait()")]] last_answer
    : public message_awaiter<router::incoming_stream> {
 public:
  last_answer(std::shared_ptr<router::incoming_stream> of, router::call_ptr head)
      : message_awaiter(std::move(of)), head_(std::move(head)) {}

  response<Results> await_resume() {
    auto answer = message();
    auto head = take_head();
    // A handler that never looked at the stream has answered as any other.
    if (!answer && !stream_->problem()) return response<Results>(std::move(head));
    auto whole = router::outgoing_call::make();
    if (answer) {
      const auto results = wire::read_reply(*answer).value().results;
      whole->succeed(std::move(answer), results);
    } else {
      whole->fail(*stream_->problem());
    }
    return response<Results>(std::move(whole));
  }
  /// Blocks until it is there; in an actor's turn and on the event loop it throws, as both would stop.
  response<Results> wait()&& {
    block();
    return await_resume();
  }
  /// `next` gets it, where call::then would bring it.
  template <std::invocable<response<Results>> Next>
  void then(Next next)&& {
    const auto self = std::make_shared<last_answer>(stream_, take_head());
    auto told = [self, next = std::move(next)]() mutable {
      (void)self->await_ready();
      next(self->await_resume());
    };
    stream_->when_ready(
        [by = stream_, where = turns_here(), told = std::move(told)] { where.post(*by->port(), told); });
  }

 private:
  router::call_ptr take_head() {
    if (!head_) throw std::logic_error("the answer to an upload was awaited twice; await it once");
    return std::move(head_);
  }

  router::call_ptr head_;
};

/// Sends the items that a function gives, as the stream has room for them.
template <class Item, class Next, class Ended>
class item_feeder : public std::enable_shared_from_this<item_feeder<Item, Next, Ended>> {
 public:
  item_feeder(std::shared_ptr<router::client_stream_writer> by, Next next, Ended ended)
      : by_(std::move(by)), next_(std::move(next)), ended_(std::move(ended)) {}

  void run_later() {
    turns_.post(*by_->port(), [self = this->shared_from_this()] { self->run(); });
  }

 private:
  void run() {
    for (int i = 0; i < items_a_turn; ++i) {
      if (by_->is_over()) return ended_(nullptr);
      if (!by_->has_room()) return by_->when_ready([self = this->shared_from_this()] { self->run_later(); });
      try {
        if (send_next()) continue;
      } catch (...) {
        const auto problem = thrown_by("the writer");
        return ended_(&problem);
      }
      return ended_(nullptr);
    }
    run_later();
  }
  /// Returns false if there are no more items.
  bool send_next() {
    wire::item_envelope item(by_->reader(), by_->usual_words());
    if (!fill(item.content())) return false;
    by_->add(item);
    return true;
  }
  bool fill(capnp::AnyPointer::Builder item) {
    if constexpr (std::invocable<Next&, typename Item::Builder>) {
      return next_(item.initAs<Item>());
    } else {
      const std::optional<typename Item::Reader> given = next_();
      if (given) item.setAs<Item>(*given);
      return given.has_value();
    }
  }

  std::shared_ptr<router::client_stream_writer> by_;
  Next next_;
  Ended ended_;
  turns_here turns_;
};

}  // namespace internal

/// The caller's end of a stream of parameters. What `send` gives is false where the service reads no more,
/// and has answered, or failed. One at a time. Item: as of a sink. `send` throws std::logic_error after the
/// stream was ended or moved from, and while another task waits to send.
template <class Item>
class outgoing_stream : public internal::item_sender<outgoing_stream<Item>, Item> {
 protected:
  explicit outgoing_stream(std::shared_ptr<router::client_stream_writer> by) : by_(std::move(by)) {}

  void require_open() const {
    if (!by_) internal::throw_moved_from("a stream");
    if (has_ended_)
      throw std::logic_error("a stream was used after finish() or close_send(); start a new call");
  }
  void end_items() {
    if (by_ && !std::exchange(has_ended_, true) && !by_->is_over()) by_->end();
  }

 private:
  friend class internal::item_sender<outgoing_stream<Item>, Item>;

  template <class Fill>
  auto send_with(Fill fill) {
    require_open();
    return internal::item_to_send<Fill>(by_, std::move(fill));
  }

  std::shared_ptr<router::client_stream_writer> by_;
  bool has_ended_ = false;
};

template <class Results, class Sent>
class [[nodiscard]] upload : public outgoing_stream<Sent> {
 public:
  explicit upload(const router::call_ptr& call)
      : outgoing_stream<Sent>(call->items->sends), call_(call), answer_(call->items) {}
  upload(upload&&) noexcept = default;
  upload& operator=(upload&& other) noexcept {
    std::swap(call_, other.call_);
    std::swap(answer_, other.answer_);
    outgoing_stream<Sent>::operator=(std::move(other));
    return *this;
  }
  ~upload() {
    if (answer_) answer_->leave();
  }

  /// Whether the service reads, or has answered already.
  explicit operator bool() const { return call_ && !call_->problem(); }
  /// Why the call failed. Throws bad_result_access if it has not.
  const call_error& error() const& { return internal::error_of(call_); }

  /// There are no more items: the service's answer, by co_await or wait(). A second call throws
  /// std::logic_error.
  auto finish() {
    this->require_open();
    this->end_items();
    return internal::last_answer<Results>(answer_, call_);
  }

  /// Without waiting: `next` is asked for items as there is room for them, where call::then would run, and
  /// `answered` gets the response behind them. `next` fills a struct's Builder and gives true, or takes
  /// nothing and gives an optional Reader, of what lives until it is asked again; false or none: there are no
  /// more.
  template <class Next, std::invocable<response<Results>> Answered>
  void send_all(Next next, Answered answered) && {
    this->require_open();
    const auto self = std::make_shared<upload>(std::move(*this));
    auto ended = [self, answered = std::move(answered)](const call_error* thrown) mutable {
      if (thrown == nullptr)
        return self->finish().then([self, answered = std::move(answered)](response<Results> answer) mutable {
          answered(std::move(answer));
        });
      auto failed = router::outgoing_call::make();
      failed->fail(self->call_->failure(thrown->code, thrown->message));
      answered(response<Results>(std::move(failed)));
    };
    using feeder = internal::item_feeder<Sent, Next, decltype(ended)>;
    std::make_shared<feeder>(self->call_->items->sends, std::move(next), std::move(ended))->run_later();
  }

 private:
  router::call_ptr call_;
  std::shared_ptr<router::incoming_stream> answer_;
};

/// Both ways at once: what comes is read as from any stream of results.
template <class Results, class Item, class Sent>
class [[nodiscard]] bidi_stream : public stream_response<Results, Item>, public outgoing_stream<Sent> {
 public:
  explicit bidi_stream(const router::call_ptr& call)
      : stream_response<Results, Item>(call), outgoing_stream<Sent>(call->items->sends) {}

  /// There are no more items from here. What the service sends goes on.
  void close_send() { this->end_items(); }
};

}  // namespace troupe
