// Connects Troupe services with ordinary actors of the C++ Actor Framework (CAF). This is the only public
// header that includes CAF. Link `troupe::caf` to use it. It works with CAF 0.17.6 to 1.x.
//
//   const caf::actor adder = node.system().spawn(behavior);
//
//   const auto sum = co_await troupe::request<int>(ctx, adder, 1, 2);  // in a handler: ask a CAF actor
//   troupe::send_response(self, cart.get("ann"));                      // in a CAF actor: call a service
//
// See framework/docs/guides/caf.md.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

#include <caf/actor.hpp>
#include <caf/actor_cast.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/event_based_actor.hpp>

#include <troupe/client.hpp>
#include <troupe/combinators.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/caf_adapter.hpp>
#include <troupe/offload.hpp>
#include <troupe/result.hpp>
#include <troupe/task.hpp>
#include <troupe/time.hpp>

/// A response can be part of a CAF message, but only within its process. Since CAF 0.18, each type of
/// response also needs a type ID.
template <class... Types>
struct caf::allowed_unsafe_message_type<troupe::response<Types...>> : std::true_type {};

namespace troupe {

namespace detail {

/// Maps the types in a CAF response to one value: void, the only type, or a tuple.
template <class... Values>
struct caf_response {
  using type = std::tuple<Values...>;
};
template <class Value>
struct caf_response<Value> {
  using type = Value;
};
template <>
struct caf_response<> {
  using type = void;
};
template <class... Values>
using caf_result = result<typename caf_response<Values...>::type>;

/// The type in which an argument is kept until it is sent. C strings are copied.
template <class Argument>
using caf_argument = std::conditional_t<std::is_convertible_v<std::decay_t<Argument>, const char*>,
                                        std::string, std::decay_t<Argument>>;

/// The part of a `requester` that does not depend on the types of the request.
class requester_base : public caf::event_based_actor {
 protected:
  requester_base(caf::actor_config& config, const caf::actor& receiver,
                 std::function<void(troupe::error)> on_failure);

  void finish();
  void finish_with(const caf::error& failure);
  void on_exit() override;

 private:
  caf::actor_addr receiver_;
  std::function<void(troupe::error)> on_failure_;  // null once the request has an outcome
};

/// The temporary CAF actor that sends one request, and passes the outcome to a handler.
template <class... Values>
class requester final : public requester_base {
 public:
  /// Sends the request from the handler's thread, so that a service's requests arrive in order.
  template <class Handle, class... Arguments>
  requester(caf::actor_config& config, const oneshot<caf_result<Values...>>& outcome, const Handle& receiver,
            std::tuple<Arguments...> message)
      : requester_base(config, caf::actor_cast<caf::actor>(receiver),
                       [outcome](troupe::error failure) { outcome.set(std::move(failure)); }) {
    const auto on_response = [this, outcome](Values... values) {
      if constexpr (sizeof...(Values) == 0)
        outcome.set({});
      else
        outcome.set(typename caf_response<Values...>::type(std::move(values)...));
      finish();
    };
    // The handler enforces the time limit, because CAF's request timeouts are several times slower.
    const auto send_request = [&](Arguments&... arguments) {
      caf_adapter::request(*this, receiver, std::move(arguments)...)
          .then(on_response, [this](caf::error& failure) { finish_with(failure); });
    };
    std::apply(send_request, message);
  }
};

/// Stops a `requester` when its handler no longer waits. It holds only a weak reference, so that the
/// requester notices if the receiver discards the request.
class requester_guard {
 public:
  explicit requester_guard(const caf::actor& helper);
  requester_guard(const requester_guard&) = delete;
  ~requester_guard();

 private:
  caf::actor_addr helper_;
};

/// Returns how long a request to a CAF actor may take, which is negative if the deadline has passed.
duration caf_request_timeout(const context& ctx);
error caf_timeout_error(duration limit);

template <class... Values, class Handle, class Message>
task<caf_result<Values...>> await_request(const context& ctx, Handle receiver, Message message) {
  if (!receiver) co_return error{code::invalid_argument, "the CAF actor handle passed to request() is null"};
  const auto limit = caf_request_timeout(ctx);
  if (limit <= duration::zero()) co_return caf_timeout_error(duration::zero());
  const oneshot<caf_result<Values...>> done;
  caf::actor_system& system = receiver->home_system();
  const requester_guard guard(system.spawn<requester<Values...>>(done, receiver, std::move(message)));
  auto outcome = co_await with_timeout(limit, done).result();
  if (!outcome) co_return caf_timeout_error(limit);
  co_return std::move(*outcome);
}

/// Runs `action` on this thread as if no service were running.
void run_outside_service(function_ref<void()> action);

/// Returns a call that has failed because its node has stopped.
call_ptr make_stopped_call();

/// Passes the outcome of a call to `deliver` exactly once. A node that has stopped drops the call's callback,
/// so the destructor then delivers a failure.
template <class Response, class Deliver>
class response_delivery {
 public:
  explicit response_delivery(Deliver deliver) : deliver_(std::move(deliver)) {}
  response_delivery(const response_delivery&) = delete;
  ~response_delivery() {
    if (!is_delivered_) deliver_(Response(make_stopped_call(), nullptr));
  }
  void deliver(Response reply) {
    is_delivered_ = true;
    deliver_(std::move(reply));
  }

 private:
  Deliver deliver_;
  bool is_delivered_ = false;
};

}  // namespace detail

/// Returns a `fallible` operation that sends `arguments` to the CAF actor `receiver` as a request, and yields
/// its response. `Values` are the types in the response; several become a `std::tuple`. For a statically
/// typed actor, the compiler checks the types.
///
/// It waits until the deadline of `ctx`, or for 30 s if it has none. It throws `operation_cancelled` if the
/// handler's request is cancelled. CAF cannot cancel a message, so the actor still handles it. These errors
/// are thrown as `application_error`, or yielded by `result()`:
/// - UNAVAILABLE if the actor has exited, or discards its response promise.
/// - UNIMPLEMENTED if the actor has no handler for the message.
/// - INTERNAL if the response has other types, or the actor throws an exception.
/// - DEADLINE_EXCEEDED if no response arrives in time.
/// - INVALID_ARGUMENT if `receiver` is null.
/// - UNKNOWN, with CAF's description, for any other `caf::error` that the actor responds with.
///
/// `receiver` may belong to any actor system in the process. REQUIRES: called from a handler.
template <class... Values, class Handle, class... Arguments>
auto request(const context& ctx, const Handle& receiver, Arguments&&... arguments) {
  static_assert(!(std::is_void_v<Values> || ...), "for an empty response, write request() without a type");
  return fallible(detail::await_request<Values...>(
      ctx, receiver, std::tuple<detail::caf_argument<Arguments>...>(std::forward<Arguments>(arguments)...)));
}

/// Sends the call `outgoing`, and later sends its `response`, followed by copies of `tags`, to `receiver` as
/// an asynchronous CAF message. `receiver` is an actor handle or `self`. The tags can identify the call.
///
/// Exactly one message is sent, also if the call fails or the node has stopped. The call keeps `receiver`
/// reachable until then, but not its actor system, which must outlive the call. Does not block, and may be
/// called from any thread.
template <class Receiver, class Results, class Response, class... Tags>
void send_response(const Receiver& receiver, call<Results, Response>&& outgoing, Tags... tags) {
  auto send = [handle = caf::actor_cast<caf::actor>(receiver),
               ... tags = detail::caf_argument<Tags>(std::move(tags))](Response reply) {
    caf_adapter::send(handle, std::move(reply), tags...);
  };
  const auto delivery =
      std::make_shared<detail::response_delivery<Response, decltype(send)>>(std::move(send));
  // Even in a handler, complete the call on the event loop, so that the message does not need the service.
  detail::run_outside_service(
      [&] { std::move(outgoing).then([delivery](Response reply) { delivery->deliver(std::move(reply)); }); });
}

/// Links a service to a CAF actor, like a link between two CAF actors. Make it a member of a service that
/// spawns the actor in its constructor.
///
/// If the actor exits for any reason, the service restarts as with `restart_service`, and so spawns a new
/// actor. Requests whose handlers have not started fail over to other replicas. Destroying the link sends the
/// actor an exit message with the reason `user_shutdown`, so the actor's system must outlive the link.
class actor_link {
 public:
  /// Throws `std::logic_error` if `actor` is null, or if called outside a service.
  template <class Handle>
  explicit actor_link(const Handle& actor)
      : actor_(std::make_shared<caf::actor>(caf::actor_cast<caf::actor>(actor))) {
    restart_on_exit();
  }
  actor_link(const actor_link&) = delete;
  actor_link& operator=(const actor_link&) = delete;
  ~actor_link();

 private:
  void restart_on_exit();

  std::shared_ptr<caf::actor> actor_;  // the exit notification uses it to check that this link still exists
};

}  // namespace troupe
