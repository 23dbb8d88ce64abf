// The gateway's Cap'n Proto RPC endpoint, which lets standard Cap'n Proto clients call the cluster's
// services.
//
// The bootstrap capability of a connection is a `Gateway` (idl/troupe/gateway.capnp). A client looks up a
// service by name and casts the returned capability to the service's interface. The gateway forwards each
// call on that capability to a replica.
//
// This is the part that runs on the KJ thread. For the other part, see rpc_backend.hpp.
#pragma once

#include <kj/async-io.h>
#include <kj/async.h>

#include "capnp_rpc/client_connection.hpp"
#include "capnp_rpc/rpc_backend.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// Must be used only on the KJ thread. It must outlive all calls, which can keep running after their
/// connection has closed.
class rpc_protocol {
 public:
  /// `config` must outlive this object.
  explicit rpc_protocol(const options& config) : config_(config) {}

  /// Serves `connection`, and resolves when it has closed. `backend` must outlive all calls.
  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> connection, const client_connection& client,
                          rpc_backend& backend);
  /// Counts a call as in flight. Returns an error if it must be rejected.
  result<permit> admit_call(const client_account& account) const;
  /// Rejects new calls from now on.
  void drain() { is_draining_ = true; }

 private:
  const options& config_;
  bool is_draining_ = false;
};

}  // namespace troupe::gateway
