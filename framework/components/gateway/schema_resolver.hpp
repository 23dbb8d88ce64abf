// Fetches the schema of a service from its replicas, asynchronously. It queries up to three replicas in
// sequence until one responds, starting with those that run the newest version of the service's interface.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <troupe/admin.troupe.hpp>
#include <troupe/ids.hpp>
#include <troupe/result.hpp>

#include "gateway/node_interface.hpp"
#include "membership/gossip_actor.hpp"
#include "membership/swim/swim.hpp"
#include "router/channel.hpp"

namespace troupe {

class schema_resolver : public std::enable_shared_from_this<schema_resolver> {
 public:
  schema_resolver(const std::shared_ptr<router::channel>& channel, std::string service,
                  std::function<void(gateway::interface_result)> on_done)
      : admin_(channel), service_(std::move(service)), on_done_(std::move(on_done)) {}

  /// Starts the lookup. `on_done` is called either immediately or on the node's event loop.
  /// Errors:
  /// - `not_found` if no member has the service.
  /// - `unavailable` if no replica is alive, if none of the queried replicas responds, or if this node knows
  ///   of no replica and has not joined its cluster.
  /// - `permission_denied` for the admin service.
  void start(membership::gossip_actor& gossip);

 private:
  void choose_replicas(const std::vector<membership::member>& members);
  void query_next_replica();

  client<admin::Admin> admin_;
  std::string service_;
  std::function<void(gateway::interface_result)> on_done_;
  std::vector<node_id> replicas_;
  std::size_t next_replica_ = 0;
  error last_error_;
};

}  // namespace troupe
