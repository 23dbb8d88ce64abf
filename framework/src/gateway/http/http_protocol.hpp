// Serves HTTP/1.1 on the connections of one port. It wraps `kj::HttpServer` and adds a limit on header size,
// write coalescing and support for "Expect: 100-continue". Requests are passed to an `http_service`.
#pragma once

#include <kj/compat/http.h>

#include "gateway/http/header_scanner.hpp"
#include "gateway/http/http_service.hpp"
#include "gateway/protocol.hpp"

namespace troupe::gateway {

class http_protocol final : public protocol {
 public:
  /// `timer` and `table` must outlive this object.
  http_protocol(kj::Timer& timer, const kj::HttpHeaderTable& table, const options& config,
                kj::Own<http_service> service);

  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                          const std::string& certificate_principal) override;
  kj::Promise<void> drain() override;

 private:
  kj::Timer& timer_;
  const header_scanner scanner_;  // a prototype, of which each connection gets its own copy
  kj::Own<http_service> service_;
  kj::HttpServer server_;
};

}  // namespace troupe::gateway
