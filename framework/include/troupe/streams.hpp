// The ends of a stream, for a handler and for its caller. See framework/docs/guides/streaming.md.
//
//   method             handler               caller
//   server stream      sink                  stream_response
//   client stream      source                upload
//   bidirectional      source and sink       bidi_stream
//
// `Item` is the value type of the stream's items. For a zero-copy handler or stub, it is a Cap'n Proto
// struct, a `capnp::List`, `capnp::Text` or `capnp::Data`. Sending applies backpressure: it waits while the
// reader is behind. None of these classes is thread-safe, and each end serves one `co_await` at a time.
#pragma once

#include <concepts>
#include <memory>
#include <optional>
#include <utility>

#include <troupe/client.hpp>
#include <troupe/detail/api/streams.hpp>

namespace troupe {

/// One item of a zero-copy stream. This object owns the item's memory. An empty `stream_item` marks the end
/// of the stream and converts to false.
template <class Item>
class [[nodiscard]] stream_item : public detail::item_message {
 public:
  using reader = typename Item::Reader;

  stream_item() = default;
  /// For internal use.
  explicit stream_item(detail::item_message message) : item_message(std::move(message)) {
    const auto read = [&](auto source, auto& budget) { detail::decode_whole<Item>(source, item_, budget); };
    if (*this) decode(read, /*is_zero_copy=*/true);
  }

  /// Returns a view of the item, which is valid only as long as this object, so store the object in a
  /// variable first. Throws `bad_result_access` if the item is empty.
  const reader* operator->() const& { return &**this; }
  const reader& operator*() const& {
    if (!*this) throw bad_result_access("cannot read an item past the end of a stream; check the item first");
    return item_;
  }
  void operator->() const&& = delete;
  void operator*() const&& = delete;

 private:
  reader item_{};
};

namespace detail {

/// Returns a `std::optional<Item>`, or a `stream_item<Item>` for a zero-copy stream.
template <class Item>
auto decode_item(item_message message) {
  if constexpr (zero_copy_type<Item>) {
    return stream_item<Item>(std::move(message));
  } else {
    std::optional<Item> item;
    if (message)
      message.decode([&](auto source, auto& budget) { read_pointer(source, item.emplace(), budget); });
    return item;
  }
}

template <class Input, class Item>
class [[nodiscard("use co_await or wait() to receive the next item")]] item_awaiter
    : public input_awaiter<Input> {
 public:
  using input_awaiter<Input>::input_awaiter;

  auto await_resume() { return decode_item<Item>(this->take_item()); }
  /// Blocks until the next item arrives. Throws `call_failed` if called from a handler or on the event loop.
  auto wait() && requires std::same_as<Input, caller_input> {
    if (!this->await_ready()) block_until_ready(*this->stream_);
    return await_resume();
  }
};

template <class T>
class [[nodiscard("use co_await, wait() or then() to receive the response")]] response_awaiter
    : public upload_awaiter {
 public:
  response_awaiter(upload_awaiter upload, decoder<T> decode_result)
      : upload_awaiter(std::move(upload)), decode_result_(decode_result) {}

  [[nodiscard]] response<T> await_resume() { return response<T>(take_response(), decode_result_); }
  /// Blocks until the response arrives. Throws `call_failed` if it would have to block in a handler or on the
  /// event loop.
  [[nodiscard]] response<T> wait()&& {
    if (!await_ready()) block_until_ready(*stream_);
    return await_resume();
  }
  /// Passes the response to `callback`, on the current actor or, outside an actor, on the event loop.
  template <std::invocable<response<T>> Callback>
  void then(Callback callback)&& {
    const auto stream = stream_;
    const auto self = std::make_shared<response_awaiter>(std::move(*this));
    stream_ = stream;
    post_when_ready(*stream, [self, callback = std::move(callback)]() mutable {
      (void)self->await_ready();
      callback(self->await_resume());
    });
  }

 private:
  decoder<T> decode_result_;
};

}  // namespace detail

// --- The handler's ends --------------------------------------------------------------------------------

/// Writes the result stream of a request, like gRPC's `ServerWriter`. Use it only in the request's handler.
///
///   for (const auto& event : history) co_await events.send(event);
///
/// The stream ends when the handler returns. If the reader has gone away, `send` throws
/// `operation_cancelled`, which normally needs no handling. `Head` is the type of the method's other results,
/// if it has any.
template <class Item, class Head = void>
class sink;

template <class Item>
class sink<Item> : public detail::item_sender<sink<Item>, Item> {
 public:
  /// For internal use.
  explicit sink(context& ctx) : stream_(detail::open_output(ctx)) {}
  // No move operations, so that a sink that was "moved from" stays valid.
  sink(const sink&) = default;
  sink& operator=(const sink&) = default;

  /// Awaiting `open()` completes the caller's call and sends the headers now, instead of with the first item.
  /// Use it if the first item may take longer than the method's timeout.
  [[nodiscard("nothing is sent until you co_await this")]] auto open() { return capacity(); }

 private:
  friend class detail::item_sender<sink, Item>;
  detail::sink_awaiter capacity() const { return detail::sink_awaiter(stream_); }

  std::shared_ptr<detail::handler_stream> stream_;
};

// Doxygen mistakes a specialization as the base class for recursion, so the base is hidden from it.
template <class Item, class Head>
class sink /** @cond */ : public sink<Item> /** @endcond */ {
 public:
  /// For internal use.
  sink(context& ctx, void (*set_head)(context&, Head)) : sink<Item>(ctx), ctx_(&ctx), set_head_(set_head) {}

  using sink<Item>::open;
  /// Like `open()`, and sends `head` as the method's results. Without it, they have their default values.
  /// Throws `std::logic_error` if the stream has already started.
  [[nodiscard("nothing is sent until you co_await this")]] auto open(Head head) {
    set_head_(*ctx_, std::move(head));
    return open();
  }

 private:
  context* ctx_;
  void (*set_head_)(context&, Head);
};

/// Reads the parameter stream of a request, like gRPC's `ServerReader`. Use it only in the request's handler.
///
///   while (const auto chunk = co_await chunks.next()) file.write(*chunk);
template <class Item>
class source {
 public:
  /// For internal use.
  explicit source(context& ctx) : stream_(detail::open_input(ctx)) {}
  // No move operations, so that a source that was "moved from" stays valid.
  source(const source&) = default;
  source& operator=(const source&) = default;

  /// Returns an awaitable that yields the next item as a `std::optional`, which is empty once the caller has
  /// sent all of them. If the caller has gone away, it throws `operation_cancelled`, which normally needs no
  /// handling. A zero-copy stream yields a `stream_item` instead.
  auto next() { return detail::item_awaiter<detail::handler_input, Item>(detail::begin_reading(stream_)); }

 private:
  std::shared_ptr<detail::handler_stream> stream_;
};

// --- The caller's ends ---------------------------------------------------------------------------------

/// The response of a server-streaming call, like gRPC's `ClientReader`. It holds the method's other results,
/// as any `response` does, and yields the items that follow them. Destroying it cancels the stream.
///
///   auto events = co_await feed.watch(ctx, "sport");  // or .wait() outside a handler
///   while (const auto event = co_await events.next()) use(event->text);
template <class T, class Item>
class [[nodiscard]] stream_response : public response<T> {
 public:
  /// For internal use.
  stream_response(const detail::call_ptr& call, detail::decoder<T> decode_result)
      : response<T>(call, decode_result), items_(*call) {}

  /// Reads the next item: use `co_await events.next()` in a handler and `events.next().wait()` elsewhere.
  /// Yields a `std::optional`, or a `stream_item` for a zero-copy stub, which is empty at the end.
  ///
  /// Throws `call_failed` if the stream broke or never started. Throws `std::logic_error` if another task is
  /// already waiting for an item, or if this object was moved from, and `operation_cancelled` if the
  /// handler's request is cancelled during the wait.
  auto next() { return detail::item_awaiter<detail::caller_input, Item>(items_.get()); }

  /// Waits until `headers()` is complete: use `co_await` or `wait()`. That is already so if the handler has
  /// opened the stream with its `sink`. Yields true if the handler has sent its headers before the end of the
  /// stream. `trailers()` is complete once `next` has reported the end or thrown `call_failed`.
  auto wait_for_headers() { return detail::headers_awaiter(items_.get()); }

  /// Consumes the stream asynchronously, calling `on_item` for each item and then `on_end` once. `on_end`
  /// receives null at a normal end, or the error if the stream broke or `on_item` threw. If `for_each` is
  /// called from a handler, the callbacks run on the same actor. Otherwise they run on the first event loop
  /// and must not block.
  template <std::invocable<const detail::received<Item>&> OnItem, std::invocable<const call_error*> OnEnd>
  void for_each(OnItem on_item, OnEnd on_end) && {
    const auto callbacks = std::make_shared<std::pair<OnItem, OnEnd>>(std::move(on_item), std::move(on_end));
    const auto deliver = [callbacks](detail::item_message message) {
      const auto item = detail::decode_item<Item>(std::move(message));
      callbacks->first(*item);
    };
    detail::for_each_item(std::move(items_), deliver,
                          [callbacks](auto failure) { callbacks->second(failure); });
  }

 private:
  detail::input_owner items_;
};

/// The sending side of an `upload` or a `bidi_stream`.
///
/// Send one item at a time, with `co_await send(item)` or `send(item).wait()`. It throws `call_failed` if
/// the call has failed, and yields false if the service has succeeded without reading all items. In both
/// cases, `send(item).result()` yields an error instead. `send` throws `std::logic_error` if the stream was
/// closed or moved from, or if another task is waiting to send.
template <class Item>
class outgoing_stream : public detail::item_sender<outgoing_stream<Item>, Item> {
 public:
  /// Half-closes the stream: notifies the service that no more items follow.
  void close_send() { output_.close(); }

 protected:
  explicit outgoing_stream(const detail::call_record& call) : output_(call) {}

  detail::output_owner output_;

 private:
  friend class detail::item_sender<outgoing_stream, Item>;
  detail::output_awaiter capacity() const { return detail::output_awaiter(output_.get()); }
};

/// A client-streaming call in progress, like gRPC's `ClientWriter`. Destroying an upload before `finish`
/// cancels the call.
///
///   auto photo = co_await files.upload(ctx, "cat.jpg");  // or .wait() outside a handler
///   for (const auto& chunk : chunks) co_await photo.send(chunk);
///   const auto url = co_await photo.finish();
template <class T, class Sent>
class [[nodiscard]] upload : public detail::finished_call, public outgoing_stream<Sent> {
 public:
  /// For internal use.
  upload(const detail::call_ptr& call, detail::decoder<T> decode_result)
      : finished_call(call), outgoing_stream<Sent>(*call), input_(*call), decode_result_(decode_result) {}

  /// Closes the stream, and returns a `fallible` operation that yields the method's value as a call does. Its
  /// `result()` also has `then()`. Throws `std::logic_error` if called twice.
  auto finish() {
    (void)this->output_.get();
    this->close_send();
    return receive_response();
  }
  /// With `close_send`, the two halves of `finish`. Await it while another task sends, to notice at once if
  /// the service responds early or the call fails. Call it at most once, and not together with `finish`.
  auto receive_response() {
    return fallible(detail::response_awaiter<T>({input_.get(), call_}, decode_result_));
  }
  /// Waits until the handler has called `context::send_headers` and yields true, or until the call has ended.
  /// The final response has the headers in any case.
  auto wait_for_headers() { return detail::headers_awaiter(input_.get()); }

 private:
  detail::input_owner input_;
  detail::decoder<T> decode_result_;
};

/// A bidirectional streaming call in progress, like gRPC's `ClientReaderWriter`. Read from it as from a
/// `stream_response`, also after `close_send`, and write to it with `send`.
template <class T, class Item, class Sent>
class [[nodiscard]] bidi_stream : public stream_response<T, Item>, public outgoing_stream<Sent> {
 public:
  /// For internal use.
  bidi_stream(const detail::call_ptr& call, detail::decoder<T> decode_result)
      : stream_response<T, Item>(call, decode_result), outgoing_stream<Sent>(*call) {}
};

/// The unsent calls that the streaming methods of a stub return.
template <class T, class Item>
using stream_call = call<T, stream_response<T, Item>>;
template <class T, class Sent>
using upload_call = call<T, upload<T, Sent>>;
template <class T, class Item, class Sent>
using bidi_call = call<T, bidi_stream<T, Item, Sent>>;

}  // namespace troupe
