// The interface of a protocol that the gateway serves on a port, such as HTTP, TLS or Cap'n Proto RPC.
#pragma once

#include <string>

#include <kj/async-io.h>
#include <kj/async.h>

#include "gateway/client_connection.hpp"

namespace troupe::gateway {

class protocol {
 public:
  protocol() = default;
  protocol(const protocol&) = delete;
  protocol& operator=(const protocol&) = delete;
  virtual ~protocol() noexcept(false) = default;  // KJ's destructors may throw

  /// Serves `connection`, and resolves when it has closed. `certificate_principal` is the principal in the
  /// client's verified certificate, or empty if there is none.
  virtual kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                                  const std::string& certificate_principal) = 0;
  /// Starts a graceful shutdown, and resolves when the requests in flight have completed.
  virtual kj::Promise<void> drain() = 0;
};

}  // namespace troupe::gateway
