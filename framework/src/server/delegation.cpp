#include "server/delegation.hpp"

#include <memory>
#include <utility>

namespace troupe::server {

result<void> authorize_delegated(incoming_request& request, const sender& caller,
                                 const security::authorizer& authorizer,
                                 const security::authorizer::method& target, std::string_view cluster) {
  auto delegate = std::make_shared<sender>(caller);
  if (request.claims_user()) {
    auto user = wire::read_user(request.message());
    if (!user) return user.error();
    delegate->user = *std::move(user);
  }
  const auto principal = request.on_behalf_of();
  const auto* const user = delegate->user ? &*delegate->user : nullptr;
  if (auto allowed = authorizer.authorize(target, caller.peer, principal, user); !allowed) return allowed;
  if (!principal.empty()) {
    delegate->name = principal;
    delegate->peer_identity = principal_from_short_name(cluster, principal);
    delegate->forwarded_by = caller.name;
  }
  request.set_sender(std::move(delegate));
  return {};
}

}  // namespace troupe::server
