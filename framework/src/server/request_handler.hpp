// What a service actor hosts. The api module implements it with coroutines; the actor only knows turns.
#pragma once

#include <functional>
#include <memory>
#include <span>

#include <troupe/base/time.hpp>

#include "server/incoming_request.hpp"

namespace troupe::server {

class request_handler {
 public:
  virtual ~request_handler() = default;

  /// Gives the service's actor a turn after `wait`.
  virtual void wake_after(duration wait) = 0;

  /// Starts a request whose turn it is: runs its handler up to the first suspension. Gives the time after
  /// that: the clock is read once a request, as one reading costs as much as a small allocation.
  virtual time_point start(request_ptr request) = 0;

  /// Called after every resumption, which lasted from `began` until `now`: lets go of what has ended. False:
  /// that was nothing.
  virtual bool reap(time_point began, time_point now) = 0;

  /// Called in the `catch` of what left a continuation, or something else that was posted to this actor: its
  /// requests go on. What it throws itself ends the actor, which is started again.
  virtual void caught() = 0;
};

/// Makes a handler, in the actor's own context, at its start and after each of its deaths.
using request_handler_factory = std::function<std::unique_ptr<request_handler>()>;

}  // namespace troupe::server
