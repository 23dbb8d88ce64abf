// The gateway's Cap'n Proto RPC endpoint, which lets standard Cap'n Proto clients call the cluster's
// services.
//
// The bootstrap capability of a connection is a `Gateway` (idl/troupe/gateway.capnp). A client looks up a
// service by name and casts the returned capability to the service's interface. The gateway forwards each
// call on that capability to a replica.
#pragma once

#include <memory>

#include <troupe/gateway/interface/options.hpp>

#include "gateway/client_authenticator.hpp"
#include "gateway/inflight_tracker.hpp"
#include "gateway/node_interface.hpp"
#include "gateway/protocol.hpp"
#include "gateway/schema_cache.hpp"

namespace troupe::gateway {

class rpc_protocol final : public protocol {
 public:
  /// The arguments must outlive this object. They must also outlive all calls, which can keep running after
  /// their connection has closed.
  rpc_protocol(const node_interface& node, schema_cache& schemas, client_authenticator& auth,
               const options& config, inflight_tracker& inflight)
      : node_(node),
        schemas_(schemas),
        authenticator_(auth),
        config_(config),
        inflight_(inflight),
        state_budget_(std::make_shared<memory_budget>(config.max_buffer_bytes_per_address / 4,
                                                      config.max_buffer_bytes / 4)) {}

  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                          const std::string& certificate_identity) override;
  kj::Promise<void> drain() override { return kj::READY_NOW; }

 private:
  const node_interface& node_;
  schema_cache& schemas_;
  client_authenticator& authenticator_;
  const options& config_;
  inflight_tracker& inflight_;
  /// Limits the memory that Cap'n Proto uses to track unfinished calls and capabilities, across all
  /// connections. See `rpc_stream`.
  const std::shared_ptr<memory_budget> state_budget_;
};

}  // namespace troupe::gateway
