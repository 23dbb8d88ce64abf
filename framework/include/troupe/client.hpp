// The client API. Each method of a generated stub, `client<Interface>`, returns a `call`. Set options on the
// call, and then send it. It yields its value, or throws `call_failed`:
//
//   auto items = co_await cart.get(ctx, "ann");          // in a handler; propagates deadline and trace
//   auto items = cart.get("ann").timeout(250ms).wait();  // blocks; not allowed in a handler
//
// To get the outcome as a `response`, with its error, metadata and replica, add `result()`:
//
//   auto reply = co_await cart.get(ctx, "ann").result();
//   if (!reply) ctx.log().warn("{}", reply.error().explain());
//
// The node's router picks a replica, and retries or hedges the call as far as the method's annotations allow.
// See framework/docs/concepts/life-of-a-call.md.
#pragma once

#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/context.hpp>
#include <troupe/detail/api/calls.hpp>
#include <troupe/fallible.hpp>
#include <troupe/interface.hpp>

namespace troupe {

/// The outcome of a call: either its result or a `call_error`. It converts to true on success. A moved-from
/// response converts to false, and reading it throws `bad_result_access`. In either case, `headers()` and
/// `trailers()` return the metadata that the handler has added.
///
/// `T` is the method's only result, a struct with its several results, or `void`. With a zero-copy stub it is
/// a Cap'n Proto struct, and the result is a `Reader` that is valid only as long as this object.
template <class T>
class response : public detail::finished_call {
 public:
  using value_type = detail::received<T>;

  /// Creates a response that behaves like one that was moved from. CAF requires this of a message type.
  response() = default;
  /// For internal use.
  explicit response(detail::call_ptr call, detail::decoder<T> decode_result = detail::decode_whole<T>)
      : finished_call(std::move(call)) {
    decode([&](auto source, auto& budget) { decode_result(source, value_, budget); },
           detail::zero_copy_type<T>);
  }

  /// If the result is a `bool`, a conversion could be mistaken for it. Use `succeeded` then.
  explicit operator bool() const {
    static_assert(!std::is_same_v<T, bool>,
                  "write reply.succeeded() to test for success, or reply.value() for the result");
    return succeeded();
  }
  bool succeeded() const { return finished_call::operator bool(); }

  /// Returns the node that responded or, if none did, the node of the last attempt. Returns an empty id if no
  /// attempt was sent.
  using finished_call::replica;
  /// Returns the size in bytes of the message that holds the results, or 0 without such a message.
  using finished_call::message_bytes;

  /// Returns the result. Throws `call_failed`, which carries the call's error, if the call failed. A handler
  /// that does not catch it fails with the same error.
  const value_type& value() const& { return throw_if_failed(), value_; }
  value_type& value() & { return throw_if_failed(), value_; }
  value_type value() && requires(!detail::zero_copy_type<T>) { return std::move(value()); }

  /// Returns the result. Throws `bad_result_access` if the call failed.
  const value_type& operator*() const& { return require_results(), value_; }
  value_type& operator*() & { return require_results(), value_; }
  value_type operator*() && requires(!detail::zero_copy_type<T>) { return std::move(**this); }
  const value_type* operator->() const& { return &**this; }
  value_type* operator->() & { return &**this; }

  // These would point into a temporary response. Store the response in a variable first, or use `value()`.
  void value() const&& = delete;
  void operator*() const&& = delete;
  void operator->() const&& = delete;

 private:
  friend auto unwrap(response&& reply) {
    reply.throw_if_failed();
    if constexpr (detail::zero_copy_type<T>)
      return std::move(reply);
    else if constexpr (!std::is_void_v<T>)
      return std::move(reply.value_);
  }

  value_type value_{};
};

// The value of a successful zero-copy call is a `response` too.
template <class T>
inline constexpr bool detail::holds_outcomes<response<T>> = !detail::zero_copy_type<T>;

/// The outcome of `call::broadcast`. It converts to true if there was at least one replica and all replicas
/// succeeded. `error` returns the error of the first replica that failed, with a message that counts the
/// failures, or UNAVAILABLE if there was no replica. See framework/docs/guides/broadcast.md.
template <class T>
class [[nodiscard]] broadcast_response : public detail::finished_call {
 public:
  /// For internal use.
  broadcast_response(detail::call_ptr call, detail::decoder<T> decode_result)
      : finished_call(std::move(call)) {
    for (const auto& replica_call : replica_calls()) responses_.emplace_back(replica_call, decode_result);
  }

  /// Returns one response for each replica, whether it succeeded or not. `response::replica` identifies the
  /// replica.
  const std::vector<response<T>>& responses() const& { return responses_; }
  void responses() const&& = delete;

 private:
  friend auto unwrap(broadcast_response&& replies) {
    replies.throw_if_failed();
    if constexpr (!std::is_void_v<T>) {
      std::vector<decltype(unwrap(response<T>()))> values;
      for (auto& reply : replies.responses_) values.push_back(unwrap(std::move(reply)));
      return values;
    }
  }

  std::vector<response<T>> responses_;
};

/// A handle to a call in flight, returned by `call::start`. Destroying the handle cancels the call.
class pending_call {
 public:
  /// For internal use.
  explicit pending_call(detail::unsent_call sent) : sent_(std::move(sent)) {}
  pending_call(pending_call&&) = default;
  pending_call& operator=(pending_call&&) = delete;
  ~pending_call() {
    if (sent_.call) detail::cancel(std::move(sent_.call), sent_.channel);
  }
  /// Releases the call, so that destroying this handle no longer cancels it.
  void detach() { sent_.call = nullptr; }

 private:
  detail::unsent_call sent_;
};

/// Decides whether a response or stream item of size `bytes` may be received. If it returns an error, the
/// message is discarded and the call fails with that error. It runs on the event loop, possibly several times
/// for one message, and must not block or throw.
using size_admission = std::function<result<void>(std::size_t bytes)>;

class virtual_actor;

/// An unsent call whose `co_await` and `wait()` yield the `Response`, even if it fails. See `call::result`.
template <class T, class Response = response<T>>
class [[nodiscard("a call is not sent until you use wait() or co_await")]] outcome_call
    : public detail::call_awaiter {
 public:
  /// For internal use.
  outcome_call(detail::unsent_call & unsent, detail::decoder<T> decode_result)
      : call_awaiter(unsent), decode_result_(decode_result) {}

  [[nodiscard]] Response await_resume() { return Response(take_call(), decode_result_); }
  [[nodiscard]] Response wait()&& { return Response(unsent_.wait(), decode_result_); }

 private:
  detail::decoder<T> decode_result_;
};

/// A call that has not been sent yet. `wait`, `then`, `start` or `co_await` sends it. A call can be sent only
/// once; afterwards every member of it and of its copies throws `std::logic_error`. A handler that destroys
/// it unsent fails; see `discard`. Not thread-safe.
///
/// The value of a call is a `T`. With a zero-copy stub, it is the successful `response`, which owns the
/// memory of the `Reader`. The value of a streaming call is the open stream.
template <class T, class Response = response<T>>
class [[nodiscard("a call is not sent until you use wait(), then() or co_await")]] call {
 public:
  /// For internal use.
  explicit call(detail::unsent_call unsent, detail::decoder<T> decode_result = detail::decode_whole<T>)
      : unsent_(std::move(unsent)), decode_result_(decode_result) {}

  /// Sets the timeout for the whole call, including retries, and overrides `$Troupe.timeout` and the
  /// traffic policy. The maximum is 24 hours. A deadline inherited from a handler's context still applies if
  /// it is earlier.
  [[nodiscard]] call&& timeout(saturated_duration limit)&& {
    unsent_.set_timeout(limit);
    return std::move(*this);
  }
  /// Pins the call to one node, bypassing load balancing.
  [[nodiscard]] call&& to_node(node_id node)&& {
    unsent_.set_node(node);
    return std::move(*this);
  }
  /// Makes the call go to every replica that this node knows of, instead of to one. Its value is a vector of
  /// their values, and its outcome a `broadcast_response`. Not available for streams and virtual actors.
  call<T, broadcast_response<T>> broadcast()&& {
    static_assert(std::is_same_v<Response, response<T>>, "only a call without streams can be broadcast");
    unsent_.set_broadcast();
    return call<T, broadcast_response<T>>(std::move(unsent_), decode_result_);
  }
  /// Sets the call's criticality for load shedding. It overrides both `$Troupe.criticality` and the
  /// criticality inherited from a handler's context.
  [[nodiscard]] call&& criticality(rpc::criticality value)&& {
    unsent_.set_criticality(value);
    return std::move(*this);
  }
  /// States that the call is `amount / typical` times as much work as a typical request of the service, as in
  /// `cost(rows, 100)`. The ratio is bounded by 1/64 and 64, and counts as 1 unless both numbers are
  /// positive. It overrides `$Troupe.cost`. Replicas ignore it if this node has a client or operator
  /// certificate. See framework/docs/guides/call-cost.md.
  [[nodiscard]] call&& cost(double amount, double typical)&& {
    unsent_.set_cost(amount, typical);
    return std::move(*this);
  }
  /// Adds a metadata entry, which the handler reads with `context::metadata`. It overrides an entry with the
  /// same key that was set on the stub.
  [[nodiscard]] call&& metadata(std::string key, std::string value)&& {
    unsent_.set_metadata(std::move(key), std::move(value));
    return std::move(*this);
  }
  /// Adds several entries, which may repeat a key. They override all earlier entries with the same keys.
  [[nodiscard]] call&& metadata(metadata_list entries)&& {
    unsent_.set_metadata(std::move(entries));
    return std::move(*this);
  }

  /// Makes the call for `user`, which the handler reads with `context::user`. It replaces the user inherited
  /// from a handler's context. The call fails with INVALID_ARGUMENT if `user` is invalid, and with
  /// PERMISSION_DENIED if this node has a certificate and no `impersonate` rule of the replica allows it.
  [[nodiscard]] call&& as_user(const end_user& user)&& {
    unsent_.set_user(user);
    return std::move(*this);
  }

  /// If the called handler fails with a message of its own, the call throws it as an `application_error`
  /// instead of `call_failed`. Unless it is caught, a gateway's client then sees that message.
  [[nodiscard]] call&& forward_errors()&& {
    unsent_.set_forwards_errors();
    return std::move(*this);
  }

  /// Makes the call part of a trace that started outside Troupe. See `trace_context::parse`.
  [[nodiscard]] call&& parent_trace(const trace_context& parent)&& {
    unsent_.set_parent(parent, 0);
    return std::move(*this);
  }
  /// Makes the call a child of a custom span, instead of the server span of the handler's request.
  [[nodiscard]] call&& parent_span(const trace_span& parent)&& {
    unsent_.set_parent(parent.origin_, parent.id_);
    return std::move(*this);
  }

  /// Sets a callback that is given the size of a large response as it starts to arrive, and can fail the call
  /// to avoid buffering it. Intended for proxies, which must bound the total memory of many calls.
  [[nodiscard]] call&& limit_memory(size_admission admit)&& {
    unsent_.set_memory_limit(std::move(admit));
    return std::move(*this);
  }

  /// Makes the call yield its `Response`, so that it does not throw if it fails. Set all options first.
  outcome_call<T, Response> result()&& { return {unsent_, decode_result_}; }

  /// Sends the call, blocks until it completes, and returns its value. Throws `call_failed` if it fails. It
  /// fails immediately with FAILED_PRECONDITION in a handler or on the event loop, where blocking would stall
  /// other work.
  auto wait()&& { return unwrap(std::move(*this).result().wait()); }

  /// Sends the call and passes the response to `callback`. If `then` is called from a handler, the callback
  /// runs on that handler's actor. Otherwise it runs on the node's first event loop, where it must not block;
  /// in that case it never runs if the node has already stopped.
  template <std::invocable<Response> Callback>
  void then(Callback callback)&& {
    unsent_.then([callback = std::move(callback), decode = decode_result_](detail::call_ptr sent) mutable {
      callback(Response(std::move(sent), decode));
    });
  }

  /// Like `then`, but returns a handle that cancels the call when it is destroyed. After a cancellation,
  /// `callback` is invoked asynchronously with CANCELLED.
  template <std::invocable<Response> Callback>
  [[nodiscard("destroying the returned handle cancels the call")]] pending_call start(Callback callback)&& {
    (void)unsent_.get();
    pending_call handle(unsent_);
    std::move(*this).then(std::move(callback));
    return handle;
  }

  /// Sends the call and suspends the handler until its value arrives. Throws `call_failed` if it fails. If
  /// the handler stops waiting, as with `when_any`, a `readOnly` call is cancelled and any other call runs to
  /// its end.
  auto operator co_await()&& {
    return detail::unwrapping_awaiter<outcome_call<T, Response>>(unsent_, decode_result_);
  }

 private:
  template <class>
  friend class topic;
  friend class virtual_actor;  // takes an unsent call in order to store it as a message

  detail::unsent_call unsent_;
  detail::decoder<T> decode_result_;
};

/// A callable that fills in a Cap'n Proto struct in place, for a zero-copy stub or stream:
///
///   cart.add([&](auto params) { params.setUser("ann"); })
template <class Build, class Struct>
concept builder_of = detail::zero_copy_type<Struct> && std::invocable<Build, typename Struct::Builder>;

namespace detail {

/// Creates a `Struct` in `target` and lets `build` fill it in.
template <class Struct, class Build>
void build_in(capnp::AnyPointer::Builder target, Build& build) {
  if constexpr (std::is_same_v<Struct, capnp::AnyPointer>)
    build(target);
  else
    build(target.initAs<Struct>());
}

}  // namespace detail

/// The base class of all generated stubs. Stubs are cheap to copy, and several threads may make calls through
/// the same stub.
class client_base {
 public:
  /// For internal use. If `service` is empty, the stub calls the service that the IDL names.
  explicit client_base(detail::channel_ptr channel, std::string service = {});

  /// Adds a metadata entry to all later calls made through this stub. Not thread-safe; see also
  /// `with_metadata`.
  void add_metadata(std::string key, std::string value);

 protected:
  /// Creates a call whose parameters `write_params` fills in. `ctx` may be null.
  detail::unsent_call make_call(const interface_descriptor& interface, std::size_t method_index,
                                const context* ctx, detail::write_function write_params) const;

 private:
  friend const detail::channel_ptr& channel_of(const client_base& stub) { return stub.channel_; }

  detail::channel_ptr channel_;
  std::shared_ptr<const std::string> service_;  // shared with the calls, which may outlive the stub
  metadata_list metadata_;
};

/// Returns a copy of `stub` that adds a metadata entry to every call.
///
///   auto cart = troupe::with_metadata(node.client<shop::Cart>(), "tenant", "acme");
template <std::derived_from<client_base> Client>
Client with_metadata(Client stub, std::string key, std::string value) {
  stub.add_metadata(std::move(key), std::move(value));
  return stub;
}

/// The generated stub for an interface, such as `troupe::client<shop::Cart>`. Get one from `node::client`.
/// `troupe::client<shop::zero_copy::Cart>` is the stub for the same service that uses Readers and Builders.
template <class Interface>
class client;

}  // namespace troupe
