// What a service offers, as the nodes that serve it tell: they are asked one after the other, without
// waiting.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <troupe/admin.troupe.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/detail/router/channel.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "membership/gossip_actor.hpp"
#include "membership/swim/swim.hpp"

namespace troupe {

/// What members that are there serve, each name once, in order; without what every node does.
std::vector<std::string> services_of(const std::vector<membership::member>& members);

class schema_resolver : public std::enable_shared_from_this<schema_resolver> {
 public:
  using found = result<std::shared_ptr<const reflection::interface_view>>;

  schema_resolver(const std::shared_ptr<router::channel>& port, std::string service,
                  std::function<void(found)> told)
      : admin_(port), service_(std::move(service)), told_(std::move(told)) {}

  /// Tells at once or on the event loop's thread. Errors: not_found where nobody serves it, naming what is
  /// served; unavailable where none of those who do answers; permission_denied for the admin service.
  void begin(membership::gossip_actor& members);

 private:
  void choose(const std::vector<membership::member>& all);
  void ask();

  client<admin::Admin> admin_;
  std::string service_;
  std::function<void(found)> told_;
  std::vector<node_id> serving_;
  std::size_t asked_ = 0;
  error problem_;
};

}  // namespace troupe
