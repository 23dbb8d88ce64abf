// The services of a node that are virtual actors: what each is told of the node, and the way to each.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include <troupe/node/node.hpp>

#include "virtual_actors/host.hpp"

namespace troupe {

/// From any thread.
class virtual_actor_registry {
 public:
  /// Errors: as of node_impl::host.
  result<void> host(node_impl& on, const interface_descriptor& interface, const service_config& wanted,
                    std::shared_ptr<storage::store> store, actor_class actors);
  /// Null where that is no service of virtual actors here.
  std::shared_ptr<virtual_actors::activation_manager_handle> find(std::string_view service) const;
  /// Blocks until other replicas have all of them, and says whether they do within `limit`.
  bool hand_over(duration limit) const;
  /// Blocks for as long as a call may take to come that another replica has sent here before that.
  void linger() const;

 private:
  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<virtual_actors::activation_manager_handle>, std::less<>> ports_;
};

}  // namespace troupe
