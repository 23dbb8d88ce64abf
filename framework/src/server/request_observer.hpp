// What is shown the requests that a node has executed: for traces, for recordings.
#pragma once

#include <string_view>

#include <troupe/base/result.hpp>
#include "server/incoming_request.hpp"

namespace troupe::server {

class request_observer {
 public:
  virtual ~request_observer() = default;

  /// On the event loop, before the answer leaves. It changes nothing of `one`, and does not throw.
  virtual void note(incoming_request& one, std::string_view service, code how) = 0;
};

}  // namespace troupe::server
