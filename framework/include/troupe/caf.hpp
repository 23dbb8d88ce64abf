// Connects Troupe with ordinary actors of the C++ Actor Framework (CAF). This is the only public header that
// includes CAF. Link `troupe::caf` to use it.
//
// `troupe_add_idl(... CAF)` generates a typed actor for each interface, in a header such as
// "spelling.caf.hpp":
//
//   troupe::publish(node, system.spawn(dictionary));  // the actor becomes a replica
//
//   const auto checker = troupe::remote_actor<spelling::Dictionary>(node);  // a handle for all replicas
//   self->request(checker, 5s, spelling::dictionary_check_atom_v, "word").then(...);
//
// See framework/docs/guides/caf.md.
#pragma once

#include <memory>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

#include <caf/actor.hpp>
#include <caf/actor_cast.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <troupe/detail/caf_bridge.hpp>
#include <troupe/member.hpp>
#include <troupe/node.hpp>

namespace troupe {

// --- Typed actors. Unless noted otherwise, these functions are thread-safe and do not block. -------------

/// Makes `actor` this node's replica of a service. `actor` has the generated type, such as
/// `spelling::DictionaryActor`. For another handle, name the interface: `publish<spelling::Dictionary>(node,
/// actor)`.
///
/// Each admitted call becomes a CAF request. It counts as load until the actor responds, even if its caller
/// has given up, but for at most 30 s after its deadline. Errors are mapped by `to_call_error`.
///
/// The node keeps the actor reachable until it stops. If the actor exits, the replica becomes not ready.
/// Publishing another actor then makes it ready again, with the first `config`. Requests in flight fail with
/// UNAVAILABLE, but those that a crashed actor had begun fail with INTERNAL, so that they are not retried.
///
/// The first call for a service blocks like `node::host`, so an event-based actor cannot make it. Throws
/// `start_error` if `node::host` would, if the actor is null, has exited or is a `caf::actor_pool`, or if the
/// service's previous actor is still alive.
template <class Interface = void, class Handle>
requires(!std::is_invocable_v<Handle>) void publish(node& host, const Handle& actor,
                                                    const service_config& config = {}) {
  using binding = detail::caf_binding<std::conditional_t<std::is_void_v<Interface>, Handle, Interface>>;
  detail::publish_as<binding>(host, detail::to_checked_actor<typename binding::actor>(actor), nullptr,
                              config);
}

/// Publishes the actor that `spawn` returns, and supervises it. If it exits, the service restarts as with
/// `restart_service`, and calls `spawn` again on one of the node's threads.
template <class Interface = void, std::invocable Spawn>
void publish(node& host, Spawn spawn, const service_config& config = {}) {
  using binding = detail::caf_binding<
      std::conditional_t<std::is_void_v<Interface>, std::invoke_result_t<Spawn>, Interface>>;
  const auto checked_spawn = [spawn] { return detail::to_checked_actor<typename binding::actor>(spawn()); };
  detail::publish_as<binding>(host, checked_spawn(), checked_spawn, config);
}

/// Returns a typed actor in `system` that makes a call through `stub` for each request. Calls have the
/// timeout, retries and load balancing of their method. A shorter timeout of the CAF request does not cancel
/// the call. Use `to_call_error` to read a failure.
///
/// The actor outlives any replica. It exits when its last handle is gone. Once the stub's node has stopped,
/// requests fail with UNAVAILABLE.
template <class Interface>
auto remote_actor(caf::actor_system& system, const client<Interface>& stub) {
  return detail::spawn_proxy(system, stub, node_id());
}

/// Like the function above, in `caller.system()` and for the service that the IDL names.
template <class Interface>
auto remote_actor(node& caller) {
  return remote_actor(caller.system(), caller.client<Interface>());
}

/// Returns a typed actor in `host.system()` that stands for the service that `host` itself hosts. Its
/// requests go to that replica only, and pass through admission control.
///
/// The actor exits when an instance of the service or its published actor does, so monitor it to learn of
/// that. The exit reason is INTERNAL after a crash, and normal if the node has stopped. Call this function
/// again for the restarted service. If the supervisor has not noticed the crash yet, that handle exits too.
/// Throws `start_error` if the node does not host the service, or is stopping.
template <class Interface>
auto hosted_actor(node& host,
                  const std::string& service = std::string(client<Interface>::descriptor().service)) {
  auto& system = host.system();
  const auto spawn = [&] {
    return caf::actor_cast<caf::actor>(
        detail::spawn_proxy(system, host.client<Interface>(service), host.self().node));
  };
  return caf::actor_cast<typename detail::caf_binding<Interface>::actor>(
      detail::find_or_spawn_hosted(host, service, client<Interface>::descriptor().id, spawn));
}

// --- Errors --------------------------------------------------------------------------------------------

/// Returns an error with which a published actor fails a call, as a handler does with `context::fail`. Its
/// `code()` is the number of `status`. `code::ok` becomes UNKNOWN.
caf::error make_error(code status, std::string message, error_details details = {});

/// Returns the failure of the call that produced `failure`, or the arguments of `make_error`. CAF's own
/// errors get these codes:
/// - UNAVAILABLE if the receiver has exited, or has discarded its response promise.
/// - DEADLINE_EXCEEDED if the request has timed out.
/// - UNIMPLEMENTED if the receiver has no handler for the message.
/// - INTERNAL if the receiver has thrown an exception, or its response has other types.
/// - OK if there is no error, and UNKNOWN for any other.
call_error to_call_error(const caf::error& failure);

// --- Cluster events ------------------------------------------------------------------------------------

/// A node has joined the cluster, or is alive after having been declared dead.
struct member_up {
  member_info member;
};
/// A node has left or is dead, as `member.state` shows, or a new run of it has replaced it.
struct member_down {
  member_info member;
};
/// A replica has started to take calls.
struct replica_up {
  std::string service;
  member_info member;
};
/// A replica has stopped taking calls: it is not ready, or its node is draining or down.
struct replica_down {
  std::string service;
  member_info member;
};

/// Sends `subscriber` a `member_up` for each current member, and then a `member_up` or a `member_down` for
/// each change that this node sees. The two alternate for each member. The subscription keeps the actor
/// reachable, and ends when the actor exits or the node stops. Throws `start_error` if the node is stopping.
template <class Handle>
void subscribe_to_members(node& observer, const Handle& subscriber) {
  using required = caf_adapter::typed_actor<caf::result<void>(member_up), caf::result<void>(member_down)>;
  detail::subscribe_to_members(observer, detail::to_checked_actor<required>(subscriber));
}

/// Like `subscribe_to_members`, with `replica_up` and `replica_down` for the replicas of `service`.
template <class Handle>
void subscribe_to_replicas(node& observer, const std::string& service, const Handle& subscriber) {
  using required = caf_adapter::typed_actor<caf::result<void>(replica_up), caf::result<void>(replica_down)>;
  detail::subscribe_to_replicas(observer, service, detail::to_checked_actor<required>(subscriber));
}

// --- Actors inside a service ---------------------------------------------------------------------------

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
/// - The status of an error from `make_error` or `remote_actor`.
/// - UNKNOWN, with CAF's description, for any other `caf::error` that the actor responds with.
///
/// `receiver` may belong to any actor system in the process. REQUIRES: called from a handler.
template <class... Values, class Handle, class... Arguments>
auto request(const context& ctx, const Handle& receiver, Arguments&&... arguments) {
  static_assert(!(std::is_void_v<Values> || ...), "for an empty response, write request() without a type");
  return fallible(detail::await_request<Values...>(
      ctx, receiver, std::tuple<detail::caf_argument<Arguments>...>(std::forward<Arguments>(arguments)...)));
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

CAF_BEGIN_TYPE_ID_BLOCK(troupe_events, troupe::caf_adapter::event_types)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_events, troupe::member_up)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_events, troupe::member_down)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_events, troupe::replica_up)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_events, troupe::replica_down)
CAF_END_TYPE_ID_BLOCK(troupe_events)
