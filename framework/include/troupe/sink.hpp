// What a handler sends a stream of results with.
//
//   results.setFirst(first_);  // the head, which leaves with the first item
//   for (const auto& each : log_) co_await events.send([&](auto event) { event.setText(each); });
//
// A reader that is slow makes `send` wait, and other turns go on meanwhile. Where it has gone, `send` throws,
// which ends the handler as it should: nobody waits for an answer.
#pragma once

#include <concepts>
#include <coroutine>
#include <memory>
#include <type_traits>
#include <utility>

#include <troupe/application_error.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/server/result_stream.hpp>
#include <troupe/detail/wire/stream.hpp>

namespace troupe {

namespace internal {

/// Goes on once a stream has room for an item.
class capacity_awaiter {
 public:
  explicit capacity_awaiter(std::shared_ptr<server::result_stream> in) : stream_(std::move(in)) {}
  capacity_awaiter(capacity_awaiter&&) = delete;
  ~capacity_awaiter() {
    if (waits_) stream_->when_ready({});
  }

  bool await_ready() const { return stream_->has_room() || stream_->is_over(); }
  void await_suspend(std::coroutine_handle<> handler) {
    if (stream_->has_waiter()) throw_concurrent_use();
    waits_ = true;
    // As little as std::function keeps in itself: most streams wait here for most of their time.
    stream_->when_ready([this, handler] {
      waits_ = false;
      handler.resume();
    });
    if (!stream_->has_begun()) stream_->open();
  }
  void await_resume() const {
    if (stream_->is_over()) throw application_error(code::cancelled, "nobody reads the stream any more");
  }

 protected:
  std::shared_ptr<server::result_stream> stream_;

 private:
  bool waits_ = false;
};

/// Who sends items: `send_with(fill)` of Derived sends the one that `fill` makes. Cap'n Proto's AnyPointer is
/// an item whose type is known at run time.
template <class Derived, class Item>
class item_sender {
 public:
  /// `build` gets the item's Builder. Of what it captures by value nothing may need a destructor.
  template <std::invocable<typename Item::Builder> Build>
  auto send(Build build) {
    return self().send_with([build = std::move(build)](capnp::AnyPointer::Builder to) mutable {
      if constexpr (std::is_same_v<Item, capnp::AnyPointer>)
        build(to);
      else
        build(to.initAs<Item>());
    });
  }
  /// Copies the item: a text, bytes, or what was read elsewhere. It must live until it is sent.
  auto send(typename Item::Reader item) {
    return self().send_with([item](capnp::AnyPointer::Builder to) {
      if constexpr (std::is_same_v<Item, capnp::AnyPointer>)
        to.set(item);
      else
        to.setAs<Item>(item);
    });
  }

 private:
  Derived& self() { return static_cast<Derived&>(*this); }
};

}  // namespace internal

/// Item: a struct of Cap'n Proto's, capnp::Text, capnp::Data or a list.
template <class Item>
class sink : public internal::item_sender<sink<Item>, Item> {
 public:
  explicit sink(context& ctx) : stream_(internal::context_access::stream(ctx)), attempt_(stream_->attempt()) {
    stream_->give_items();
  }
  // No move operations, so that a sink that was "moved from" stays valid.
  sink(const sink&) = default;
  sink& operator=(const sink&) = default;

  /// Sends the head now, for a reader that may wait long for the first item. Only in the handler, as `send`.
  auto open() { return internal::capacity_awaiter(stream_); }

 private:
  friend class internal::item_sender<sink<Item>, Item>;

  template <class Fill>
  auto send_with(Fill fill) {
    struct awaiter : internal::capacity_awaiter {
      awaiter(std::shared_ptr<server::result_stream> in, attempt_id of, Fill how)
          : capacity_awaiter(std::move(in)), attempt(of), fill(std::move(how)) {}
      void await_resume() {
        capacity_awaiter::await_resume();
        wire::item_envelope item(attempt, stream_->usual_words());
        fill(item.content());
        stream_->add(item);
      }

      attempt_id attempt;
      Fill fill;
    };
    return awaiter(stream_, attempt_, std::move(fill));
  }

  std::shared_ptr<server::result_stream> stream_;
  attempt_id attempt_;
};

}  // namespace troupe
