// The interface through which a request's context reaches the host of its handler.
#pragma once

#include <troupe/detail/runtime/logger.hpp>
#include <troupe/task.hpp>

#include "server/incoming_request.hpp"

namespace troupe {

class handler_host {
 public:
  /// Of a task that outlives its handler.
  virtual void keep(task<> what) = 0;
  /// Where handlers write.
  virtual spdlog::logger& log() = 0;
  /// Whether its method is declared readOnly.
  virtual bool only_reads(const server::incoming_request& request) const = 0;

 protected:
  ~handler_host() = default;
};

}  // namespace troupe
