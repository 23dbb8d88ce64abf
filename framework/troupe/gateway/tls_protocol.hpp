// Any protocol, spoken over TLS. Its files are read again when they change.
//
// Of a client's certificate KJ tells the common name alone, so that has to say who he is: "client:web".
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <kj/common.h>
#include <kj/compat/tls.h>
#include <kj/timer.h>

#include <troupe/gateway/changing_file.hpp>
#include <troupe/gateway/options.hpp>
#include <troupe/gateway/own_node.hpp>
#include <troupe/gateway/protocol.hpp>

namespace troupe::gateway {

class tls_protocol final : public protocol {
 public:
  /// By the certificate and the client_authority of `how`. `node` and `timer` outlive it. Throws
  /// std::runtime_error where they cannot be used.
  tls_protocol(const options& how, const own_node& node, kj::Timer& timer, kj::Own<protocol> inner);

  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const std::string& certified) override;
  kj::Promise<void> drain() override { return inner_->drain(); }

 private:
  /// Errors: not_found, invalid_argument.
  result<void> read();

  changing_file file_, roots_file_;
  const own_node& node_;
  kj::Timer& timer_;
  kj::Own<protocol> inner_;
  std::optional<kj::TlsKeypair> own_;
  std::vector<kj::TlsCertificate> roots_;
  kj::Own<kj::TlsContext> context_;
};

}  // namespace troupe::gateway
