// The implementation of troupe/caf.hpp, and the classes that generated typed actors use.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <caf/actor.hpp>
#include <caf/actor_cast.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/response_promise.hpp>

#include <troupe/client.hpp>
#include <troupe/combinators.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/caf_adapter.hpp>
#include <troupe/offload.hpp>
#include <troupe/result.hpp>
#include <troupe/task.hpp>
#include <troupe/time.hpp>
#include <troupe/values.hpp>

namespace troupe {
class node;
class virtual_actor;
}  // namespace troupe

namespace troupe::detail {

// --- Message types -------------------------------------------------------------------------------------

/// The base class of the generated type that selects a method.
struct caf_atom {
  using is_troupe_atom = void;
};

/// True for the types in generated interfaces that CAF cannot serialize.
template <class T>
inline constexpr bool is_local_caf_type = generated_type<T> || requires {
  typename T::is_troupe_atom;
}
|| is_instance_of<T, box> || std::is_same_v<T, opaque_value> || std::is_same_v<T, std::monostate> ||
    (TROUPE_CAF_VERSION < 10000 && is_instance_of<T, std::optional>);
template <class T>
inline constexpr bool is_local_caf_type<std::vector<T>> = is_local_caf_type<T>;
template <class Key, class Value>
inline constexpr bool is_local_caf_type<std::map<Key, Value>> =
    is_local_caf_type<Key> || is_local_caf_type<Value>;
#if TROUPE_CAF_VERSION >= 10000
template <class T>
inline constexpr bool is_local_caf_type<std::optional<T>> = is_local_caf_type<T>;
#endif

}  // namespace troupe::detail

/// Troupe's types can be part of a CAF message, but only within their process.
template <class T>
requires troupe::detail::is_local_caf_type<T>
struct caf::allowed_unsafe_message_type<T> : std::true_type {
};

namespace troupe::detail {

// --- Requests from a handler to an actor ---------------------------------------------------------------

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

template <class... Values>
using caf_outcome = std::variant<std::tuple<Values...>, call_error>;

/// CAF removes a monitor in linear time, so the requests to a published actor share an `exit_watch` instead.
enum class monitor_mode : bool { shared, per_request };

/// The part of a `requester` that does not depend on the types of the request.
class requester_base : public caf::event_based_actor {
 protected:
  /// The request fails if `monitored` does. It may be null.
  requester_base(caf::actor_config& config, const caf::actor& monitored,
                 std::function<void(call_error)> on_failure);

  void finish();
  void finish_with(const caf::error& failure);
  void on_exit() override;

 private:
  caf::actor_addr monitored_;
  std::function<void(call_error)> on_failure_;  // null once the request has an outcome
};

/// The temporary CAF actor that sends one request, and passes the outcome to a handler.
template <class... Values>
class requester final : public requester_base {
 public:
  /// Sends the request from the handler's thread, so that a service's requests arrive in order.
  template <class Handle, class... Arguments>
  requester(caf::actor_config& config, const oneshot<caf_outcome<Values...>>& outcome, const Handle& receiver,
            std::tuple<Arguments...> message, monitor_mode mode)
      : requester_base(
            config, mode == monitor_mode::per_request ? caf::actor_cast<caf::actor>(receiver) : caf::actor(),
            [outcome](call_error failure) { outcome.set(std::move(failure)); }) {
    const auto on_response = [this, outcome](Values... values) {
      outcome.set(std::tuple<Values...>(std::move(values)...));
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
call_error caf_timeout_error(duration limit);

template <class... Values, class Handle, class Message>
task<caf_outcome<Values...>> await_outcome(Handle receiver, Message message, duration limit,
                                           monitor_mode mode) {
  if (limit <= duration::zero()) co_return caf_timeout_error(duration::zero());
  const oneshot<caf_outcome<Values...>> done;
  caf::actor_system& system = receiver->home_system();
  const requester_guard guard(system.spawn<requester<Values...>>(done, receiver, std::move(message), mode));
  auto outcome = co_await with_timeout(limit, done).result();
  if (!outcome) co_return caf_timeout_error(limit);
  co_return std::move(*outcome);
}

template <class... Values, class Handle, class Message>
task<caf_result<Values...>> await_request(const context& ctx, Handle receiver, Message message) {
  if (!receiver) co_return error{code::invalid_argument, "the CAF actor handle passed to request() is null"};
  auto outcome = co_await await_outcome<Values...>(receiver, std::move(message), caf_request_timeout(ctx),
                                                   monitor_mode::per_request);
  if (const auto* const failure = std::get_if<call_error>(&outcome)) co_return error(*failure);
  if constexpr (sizeof...(Values) == 0)
    co_return {};
  else
    co_return std::make_from_tuple<typename caf_response<Values...>::type>(std::get<0>(std::move(outcome)));
}

// --- Generated typed actors ----------------------------------------------------------------------------

/// Generated code specializes this for an interface, and for its typed actor, with these members:
/// - `actor`, the typed actor;
/// - `published_<>`, the service that passes its calls to such an actor;
/// - `make_behavior(proxy, stub)`, the handlers that pass an actor's requests to the stub.
template <class Interface>
struct caf_binding {
  static_assert(sizeof(Interface) == 0,
                "this is not an interface with unary methods, or its typed actor; add the option CAF to "
                "troupe_add_idl and include the schema's .caf.hpp header. To publish another type of handle, "
                "write publish<Interface>(...)");
};

/// Converts between a method's `Result` and the values in a CAF response, which are the listed `Members`.
template <class Result, auto... Members>
struct caf_results {
  using type = Result;

  static auto request(caf::actor receiver, auto message, duration limit) {
    return await_outcome<std::remove_cvref_t<decltype(std::declval<Result>().*Members)>...>(
        std::move(receiver), std::move(message), limit, monitor_mode::shared);
  }
  static Result from_values(auto&&... values) {
    Result results;
    ((results.*Members = std::move(values)), ...);
    return results;
  }
  static caf::message to_message(response<Result>& reply) {
    return caf::make_message(std::move((*reply).*Members)...);
  }
};
/// Without members, the response is the result itself.
template <class Result>
struct caf_results<Result> {
  using type = Result;

  static auto request(caf::actor receiver, auto message, duration limit) {
    if constexpr (std::is_void_v<Result>)
      return await_outcome<>(std::move(receiver), std::move(message), limit, monitor_mode::shared);
    else
      return await_outcome<Result>(std::move(receiver), std::move(message), limit, monitor_mode::shared);
  }
  static Result from_values(auto&&... value) { return Result(std::move(value)...); }
  static caf::message to_message(auto& reply) {
    if constexpr (std::is_void_v<Result>)
      return caf::make_message();
    else
      return caf::make_message(std::move(*reply));
  }
};

/// The actor that is currently published for a service.
class publication;
using publication_ptr = std::shared_ptr<publication>;

using actor_factory = std::function<caf::actor()>;
/// Notifies the handlers of one service instance that the published actor has exited, and why.
struct exit_watch;
using exit_watch_ptr = std::shared_ptr<exit_watch>;

/// `respawn` may be null.
void publish_actor(node& host, const std::string& service, std::uint64_t interface_id,
                   const caf::actor& actor, actor_factory respawn,
                   const std::function<void(const publication_ptr&)>& host_service);
/// Makes the service instance restart, or become not ready, when the published actor exits.
void follow_publication(context& ctx, const publication_ptr& source);
/// Returns the published actor, and makes `watch` refer to it. If it has exited, rejects the request and
/// returns null.
caf::actor actor_or_reject(context& ctx, const publication& source, exit_watch_ptr& watch);
/// Finishes when the actor has exited, and its last responses have had time to arrive.
task<> outlast_actor(exit_watch_ptr watch);
duration published_request_timeout(const context& ctx);
/// `failure` is empty if the actor has exited without a response.
task<> fail_request(context& ctx, exit_watch_ptr watch, std::optional<call_error> failure);

template <class Service>
class published_service : public Service {
  static_assert(!std::is_base_of_v<virtual_actor, Service>,
                "a CAF actor cannot implement a virtual actor; use troupe::host_virtual()");

 public:
  explicit published_service(publication_ptr source) : publication_(std::move(source)) {}

  task<> on_start(context& ctx) override { co_return follow_publication(ctx, publication_); }

 protected:
  template <class Results, class... Arguments>
  // NOLINTNEXTLINE(readability-identifier-naming): the suffix keeps the name apart from those of handlers
  task<typename Results::type> pass_to_actor_(context& ctx, Arguments... arguments) {
    using result_type = typename Results::type;
    const auto actor = actor_or_reject(ctx, *publication_, watch_);
    if (!actor) co_return result_type();
    const auto watch = watch_;
    auto requesting = Results::request(actor, std::tuple<Arguments...>(std::move(arguments)...),
                                       published_request_timeout(ctx));
    // CAF cannot cancel a message. If the handler ended earlier, admission control would refill the mailbox.
    auto first = co_await uninterruptible(when_any(std::move(requesting), outlast_actor(watch)));
    auto* const outcome = std::get_if<0>(&first);
    if (outcome != nullptr && outcome->index() == 0)
      co_return std::apply([](auto&... values) { return Results::from_values(values...); },
                           std::get<0>(*outcome));
    std::optional<call_error> failure;
    if (outcome != nullptr) failure = std::get<call_error>(std::move(*outcome));
    co_await fail_request(ctx, watch, std::move(failure));
    co_return result_type();
  }

 private:
  const publication_ptr publication_;
  exit_watch_ptr watch_;
};

/// Does not compile if `Handle` is a typed actor that lacks a handler of `Required`.
template <class Required, class Handle>
caf::actor to_checked_actor(const Handle& handle) {
  if constexpr (is_instance_of<Handle, caf::typed_actor>)
    return caf::actor_cast<caf::actor>(Required(handle));
  else
    return caf::actor_cast<caf::actor>(handle);
}

template <class Binding>
void publish_as(auto& host, const caf::actor& actor, actor_factory respawn, const auto& config) {
  using service_type = typename Binding::template published_<>;
  const auto& descriptor = descriptor_of<service_type>();
  publish_actor(host, config.name_for(descriptor.service), descriptor.id, actor, std::move(respawn),
                [&](const auto& publication) { host.template host<service_type>(config, publication); });
}

/// The actor behind `remote_actor` and `hosted_actor`, which turns each request into a call.
class proxy_actor final : public caf::event_based_actor {
 public:
  using behavior_factory = std::function<caf::behavior(proxy_actor&)>;

  /// If `target` is not empty, all calls go to that node.
  proxy_actor(caf::actor_config& config, behavior_factory make_handlers, node_id target,
              const channel_ptr& channel);

  /// Responds to the current request with the outcome of `outgoing`.
  template <class Results, class T>
  void respond_with(call<T>&& outgoing) {
    if (target_ != node_id()) (void)std::move(outgoing).to_node(target_);
    // NOLINTNEXTLINE(bugprone-use-after-move): the setter changes the call in place
    std::move(outgoing).then([pending = defer_response()](troupe::response<T> reply) {
      reply.succeeded() ? pending->succeed(Results::to_message(reply)) : pending->fail(reply.error());
    });
  }

 private:
  /// Brings the outcome of a call from the event loop to the actor. A node that has stopped drops the call's
  /// callback, so the destructor then reports a failure.
  class pending_response {
   public:
    pending_response(caf::actor proxy, std::uint64_t id) : proxy_(std::move(proxy)), id_(id) {}
    pending_response(const pending_response&) = delete;
    ~pending_response();

    void succeed(caf::message values);
    void fail(const call_error& failure);

   private:
    caf::actor proxy_;  // null once the outcome has been sent
    std::uint64_t id_;
  };

  std::shared_ptr<pending_response> defer_response();
  caf::behavior make_behavior() override;
  void on_exit() override;

  behavior_factory make_handlers_;
  const node_id target_;
  const std::function<void(const std::string&)> log_error_;
  std::map<std::uint64_t, caf::response_promise> promises_;
  std::uint64_t next_id_ = 0;
  std::vector<caf::actor_addr> monitored_;  // the instances of the service, for `hosted_actor`
};

template <class Interface>
auto spawn_proxy(caf::actor_system& system, const client<Interface>& stub, node_id target) {
  using binding = caf_binding<Interface>;
  proxy_actor::behavior_factory make_handlers = [stub](proxy_actor& proxy) {
    return binding::make_behavior(&proxy, stub);
  };
  return caf::actor_cast<typename binding::actor>(
      system.spawn<proxy_actor>(std::move(make_handlers), target, channel_of(stub)));
}

/// Returns the node's `proxy_actor` for its own `service`, which exits when an instance of that service does.
caf::actor find_or_spawn_hosted(node& host, const std::string& service, std::uint64_t interface_id,
                                const std::function<caf::actor()>& spawn);

void subscribe_to_members(node& observer, const caf::actor& subscriber);
void subscribe_to_replicas(node& observer, const std::string& service, const caf::actor& subscriber);

}  // namespace troupe::detail
