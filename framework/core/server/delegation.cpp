#include "server/delegation.hpp"

#include <memory>
#include <utility>

namespace troupe::server {

std::shared_ptr<const sender> find_stored_sender(const incoming_request& request, const sender& self,
                                                 std::string_view cluster) {
  const auto fields = wire::read_deduplication(request.message());
  if (!fields || fields->delivery == 0) return nullptr;
  sender stored{.id = self.id, .name = std::string(fields->sender_node), .is_stored = true};
  stored.peer = {security::peer::authentication::shared_key, std::string(fields->sender_principal),
                 stored.name == self.name};
  if (!fields->sender_principal.empty()) {
    stored.peer_identity = principal_from_short_name(cluster, fields->sender_principal);
    stored.peer.authenticated_by = security::peer::authentication::certified;
  }
  return std::make_shared<const sender>(std::move(stored));
}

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
