// Cap'n Proto's own RPC at one port, for its standard clients: services by name, as capabilities of their own
// interfaces (idl/troupe/gateway.capnp).
#pragma once

#include <memory>

#include <troupe/gateway/interface/options.hpp>

#include "gateway/authenticator.hpp"
#include "gateway/inflight_tracker.hpp"
#include "gateway/node_interface.hpp"
#include "gateway/protocol.hpp"
#include "gateway/schema_cache.hpp"

namespace troupe::gateway {

class rpc_protocol final : public protocol {
 public:
  /// The arguments must outlive the protocol, and the calls that continue after their connection has closed.
  rpc_protocol(const node_interface& node, schema_cache& known, authenticator& callers, const options& config,
               inflight_tracker& unanswered)
      : node_(node),
        known_(known),
        callers_(callers),
        config_(config),
        unanswered_(unanswered),
        state_budget_(std::make_shared<memory_budget>(config.max_buffer_bytes_per_address / 4,
                                                      config.max_buffer_bytes / 4)) {}

  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                          const std::string& certified) override;
  kj::Promise<void> drain() override { return kj::READY_NOW; }

 private:
  const node_interface& node_;
  schema_cache& known_;
  authenticator& callers_;
  const options& config_;
  inflight_tracker& unanswered_;
  const std::shared_ptr<memory_budget> state_budget_;  // see rpc_stream
};

}  // namespace troupe::gateway
