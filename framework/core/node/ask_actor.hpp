// Blocking requests to an actor, for threads outside the actor system. Calling these functions from code that
// runs in an actor can deadlock.
#pragma once

#include <future>
#include <memory>
#include <utility>

#include "runtime/blocking.hpp"

namespace troupe {

/// Calls `send_request` with a callback, and blocks until that callback receives the response. The callback
/// must be called exactly once, from any thread.
template <class Response, class SendRequest>
Response ask_actor(SendRequest send_request) {
  auto promise = std::make_shared<std::promise<Response>>();
  auto future = promise->get_future();
  send_request([promise](Response response) { promise->set_value(std::move(response)); });
  return runtime::block_on(std::move(future));
}

/// Like `ask_actor`, for a callback that only signals completion and takes no argument.
template <class SendRequest>
void wait_for_actor(SendRequest send_request) {
  ask_actor<bool>([&](auto respond) { send_request([respond] { respond(true); }); });
}

}  // namespace troupe
