// The control messages of the framework's actors. Each is a struct, which is sent as a CAF message. A request
// also has a member type `response`, unless its response is empty. Calls take another way; see inbox.hpp.
//
// Include this header only in source files, because CAF's headers take seconds to compile.
#pragma once

#include <any>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <caf/message.hpp>
#include <caf/response_promise.hpp>

#include "runtime/caf/executor_actor.hpp"

namespace troupe::runtime {

/// The CAF message that carries any response. One type for all keeps the requesting actor out of this header.
struct response_message {
  std::any value;
};

}  // namespace troupe::runtime

CAF_BEGIN_TYPE_ID_BLOCK(troupe_runtime, troupe::caf_adapter::runtime_types)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_runtime, troupe::runtime::response_message)
CAF_END_TYPE_ID_BLOCK(troupe_runtime)

namespace troupe::runtime {

template <class Message>
struct response_of {
  using type = std::monostate;
};
template <class Message>
requires requires { typename Message::response; }
struct response_of<Message> {
  using type = typename Message::response;
};
template <class Message>
using response_t = typename response_of<Message>::type;

// --- Sending. These functions are thread-safe. An actor gets the messages of one thread in order. -------

/// Does nothing if the actor has exited.
template <class Message>
void send(const actor_address& receiver, Message message) {
  if (const auto handle = handle_of(receiver)) caf_adapter::send(handle, std::move(message));
}

/// Implements `request_each`.
void send_requests(const std::vector<actor_address>& receivers, std::vector<caf::message> requests,
                   std::function<void(std::vector<std::any>)> on_responses);

/// Sends `requests[i]` to `receivers[i]`, of which there must be at least one. Passes the responses to
/// `on_responses` in the same order, on the executor of the first receiver. If a receiver exits without
/// responding, destroys `on_responses` instead.
template <class Message, class Callback>
void request_each(const std::vector<actor_address>& receivers, std::vector<Message> requests,
                  Callback on_responses) {
  std::vector<caf::message> messages;
  for (auto& message : requests) messages.push_back(caf::make_message(std::move(message)));
  send_requests(receivers, std::move(messages), [on_responses](std::vector<std::any> values) {
    std::vector<response_t<Message>> responses;
    for (auto& value : values) responses.push_back(std::any_cast<response_t<Message>>(std::move(value)));
    on_responses(std::move(responses));
  });
}

/// Like `request_each`, with the same request for all receivers.
template <class Message, class Callback>
void request_all(const std::vector<actor_address>& receivers, const Message& message, Callback on_responses) {
  request_each(receivers, std::vector(receivers.size(), message), std::move(on_responses));
}

/// Like `request_each`, for one receiver.
template <class Message, class Callback>
void request(const actor_address& receiver, const Message& message, Callback on_response) {
  request_all({receiver}, message, [on_response](std::vector<response_t<Message>> responses) {
    on_response(std::move(responses.front()));
  });
}

// --- Receiving -----------------------------------------------------------------------------------------

/// The function through which a handler responds later. Call it at most once, on the actor.
template <class Message>
using responder = std::function<void(response_t<Message>)>;

/// Wraps a handler that returns its response.
template <class Handler, class Result, class Message>
auto wrap_handler(executor_actor& self, Handler handler, Result (Handler::*)(Message&) const) {
  return [&self, handler](std::remove_const_t<Message>& message) {
    self.acquire_messages();
    response_message response;
    if constexpr (requires { typename Message::response; })
      response.value = response_t<Message>(handler(message));
    else
      handler(message), response.value = std::monostate();
    self.finish_message();
    return response;
  };
}

/// Wraps a handler that takes a `responder`.
template <class Handler, class Message, class Responder>
auto wrap_handler(executor_actor& self, Handler handler, void (Handler::*)(Message&, Responder) const) {
  return [&self, handler](std::remove_const_t<Message>& message) {
    self.acquire_messages();
    handler(message, [promise = self.make_response_promise()](response_t<Message> value) mutable {
      promise.deliver(response_message{std::move(value)});
    });
    self.finish_message();
  };
}

/// Returns a behavior for `pinned_actor::make_behavior`. Each handler takes a reference to a message, and
/// either returns the response or takes a `responder` too. The actor runs a batch after each message.
template <class... Handlers>
caf::behavior behavior_of(caf::event_based_actor& self, Handlers... handlers) {
  return {wrap_handler(static_cast<executor_actor&>(self), handlers, &Handlers::operator())...};
}

/// Sets the handler for the exit of each actor that `self` monitors. `failure` is the message of the
/// exception that stopped the actor, or empty after a normal exit.
void set_down_handler(caf::event_based_actor& self,
                      std::function<void(const caf::actor_addr& actor, const std::string& failure)> on_down);
/// Returns the `failure` in the exit reason of an actor that `actor_system::spawn` has created.
std::string failure_of(const caf::error& reason);

}  // namespace troupe::runtime
