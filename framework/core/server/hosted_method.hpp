// The server's record of one method of a hosted service.
//
// The dispatcher looks up this record once for each request. The authorization rule, the metrics, the queue's
// estimates and the handler all follow from it, so a request cannot be authorized as one method and executed
// as another.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string_view>

#include <capnp/any.h>

#include "server/authorization/authorizer.hpp"
#include "wire/message_builder.hpp"

namespace troupe::server {

/// What the server needs to read a method's requests. See the same members of `method_descriptor`.
struct request_format {
  std::function<double(capnp::AnyPointer::Reader params)> cost{};
  std::string_view layout{};
};

/// Immutable, except for the hints. Thread-safe.
struct hosted_method : security::authorizer::method, request_format {
  std::string_view service;
  /// The 1-based position in `interface_descriptor::methods`. Statistics count unknown methods as number 0.
  std::uint32_t number = 0;
  std::uint64_t hash = 0;  // of the interface id and the ordinal
  mutable wire::size_hint results_size;
  /// Set once a handler has decoded the parameters into values, which shows that it keeps no Reader.
  mutable std::atomic<bool> has_value_handler = false;
};

}  // namespace troupe::server
