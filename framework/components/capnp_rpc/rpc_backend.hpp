// The part of the Cap'n Proto RPC port that runs on the node's first event loop. It authenticates clients,
// looks up schemas and sends calls, with the same objects as the HTTP port. For the other part, see
// rpc_protocol.hpp.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <capnp/message.h>

#include <troupe/task.hpp>

#include "gateway/client_authenticator.hpp"
#include "gateway/executor.hpp"
#include "gateway/message_memory.hpp"
#include "gateway/schema_cache.hpp"

namespace troupe::gateway {

struct rpc_request {
  std::string service;
  std::uint64_t interface_id;
  std::uint16_t ordinal;
  std::shared_ptr<capnp::MallocMessageBuilder> params;
  memory_ptr memory;  // covers the parameters, and then the response
};

/// Any thread may create the tasks, but they must run on `queue`. Each of them first checks the credentials,
/// so that a revoked token stops working. Their errors are ready to be sent to the client.
class rpc_backend {
 public:
  /// The arguments must outlive this object.
  rpc_backend(const options& config, const node_interface& node, executor& tasks,
              client_authenticator& clients, schema_cache& schemas)
      : config_(config),
        node_(node),
        queue_(tasks.queue()),
        clients_(clients),
        schemas_(schemas),
        log_error_(node.make_throttled_log()) {}

  const std::shared_ptr<runtime::run_queue>& queue() const { return queue_; }

  /// Returns the client's principal.
  task<result<std::string>> authenticate(credentials presented);
  task<service_result> find_service(credentials presented, std::string name);
  task<result<std::vector<service_ptr>>> list_services(credentials presented);
  /// Returns the response only if the call succeeded.
  task<result<raw_response>> send(credentials presented, rpc_request request);

 private:
  result<std::string> principal_of(const credentials& presented);
  result<const reflection::method_view*> find_method(const exposed_service& service,
                                                     const rpc_request& request);

  const options& config_;
  const node_interface& node_;
  const std::shared_ptr<runtime::run_queue> queue_;
  client_authenticator& clients_;
  schema_cache& schemas_;
  const log_function log_error_;
};

}  // namespace troupe::gateway
