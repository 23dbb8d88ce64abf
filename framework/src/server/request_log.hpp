// The requests that a node remembers, for whoever follows traces: those of sampled traces, and those that its
// handlers answered with an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/base/ring_buffer.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/rpc/trace_context.hpp>

#include "server/incoming_request.hpp"

namespace troupe::server {

/// Sees every request that the node has executed. Tracing and recording implement it.
class request_observer {
 public:
  virtual ~request_observer() = default;

  /// On the event loop, before the answer leaves. It changes nothing of `one`, and does not throw.
  virtual void note(incoming_request& one, std::string_view service, code how) = 0;
};

struct served_request {
  rpc::trace_context trace;  // with the span of the attempt
  std::string service;
  std::uint64_t method = 0;  // as incoming_request::method_number
  std::string caller;
  time_point arrived{};
  time_point completed{};
  rpc::time_spent spent;
  troupe::code code = troupe::code::ok;
  std::uint64_t order = 0;  // ascending from 1, by their ends
};

class request_log final : public request_observer {
 public:
  static constexpr std::size_t kept_max = 2048;

  void note(incoming_request& one, std::string_view service, code how) override;
  /// Those after the one of that order, at most `most`, oldest first.
  std::vector<served_request> since(std::uint64_t order, std::size_t most) const;

 private:
  ring_buffer<served_request> kept_{kept_max};
  std::uint64_t added_ = 0;
};

}  // namespace troupe::server
