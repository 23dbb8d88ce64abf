// What is spoken at one port.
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
  virtual ~protocol() noexcept(false) = default;  // as KJ's types may throw there

  /// Until the connection is over. `certified`: the name in the certificate that was shown on it, if any.
  virtual kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                                  const std::string& certified) = 0;
  /// Once what is under way has its answer.
  virtual kj::Promise<void> drain() = 0;
};

}  // namespace troupe::gateway
