// HTTP at one port.
#pragma once

#include <kj/compat/http.h>

#include "gateway/http/header_scanner.hpp"
#include "gateway/http/http_service.hpp"
#include "gateway/protocol.hpp"

namespace troupe::gateway {

class http_protocol final : public protocol {
 public:
  /// `timer` and `table` must outlive it.
  http_protocol(kj::Timer& timer, const kj::HttpHeaderTable& table, const options& config,
                kj::Own<http_service> service);

  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                          const std::string& certified) override;
  kj::Promise<void> drain() override;

 private:
  kj::Timer& timer_;
  const header_scanner scanner_;  // copied for each connection
  kj::Own<http_service> service_;
  kj::HttpServer server_;
};

}  // namespace troupe::gateway
