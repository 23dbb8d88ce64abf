// A node's member list, together with the reasons why members are not ready. Gossip carries only the state of
// a service, so each reason comes from the node that hosts the service.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <capnp/message.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/node.hpp>

namespace troupe::local {

class member_report {
 public:
  /// Copies `list`, and asks each live member that has an unready service for the reason. Blocks for at most
  /// 2 s. If a member does not respond, its reasons stay empty.
  member_report(const node& observer, admin::Admin::MembersResults::Reader list);

  admin::Admin::MembersResults::Reader list() const { return list_; }

 private:
  capnp::MallocMessageBuilder message_;
  admin::Admin::MembersResults::Reader list_;
};

/// Returns a phrase such as "shop.Cart is not ready (no database)" for each service that is stuck or unready
/// on `member`. If `service` is not empty, other services are left out.
std::vector<std::string> describe_services(admin::Member::Reader member, std::string_view service = {});

/// Returns lines such as "\n  cart-1: shop.Cart is not ready (no database)", to append to an error message.
/// They give the reasons why `member` takes no calls to `service`, or to any of its services if `service` is
/// empty. Returns an empty string if the member is ready.
std::string explain_unready(admin::Member::Reader member, std::string_view service = {});

}  // namespace troupe::local
