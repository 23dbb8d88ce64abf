#include "server/delegation.hpp"

#include <memory>
#include <utility>

namespace troupe::server {

void restore_stored_sender(incoming_request& request, std::string_view cluster) {
  const auto& self = *request.head.caller;
  if (!self.peer.is_local) return;  // No peer may name another as its sender.
  const auto fields = wire::read_deduplication(request.message);
  if (!fields || fields->delivery == 0) return;
  sender stored{.id = self.id, .name = std::string(fields->sender_node), .is_stored = true};
  stored.peer = {security::peer::authentication::shared_key, std::string(fields->sender_principal),
                 stored.name == self.name};
  if (!fields->sender_principal.empty()) {
    stored.peer_identity = principal_from_short_name(cluster, fields->sender_principal);
    stored.peer.authenticated_by = security::peer::authentication::certified;
  }
  request.head.caller = std::make_shared<const sender>(std::move(stored));
}

result<void> authorize_delegated(incoming_request& request, const security::authorizer& authorizer,
                                 std::string_view cluster) {
  const auto& caller = *request.head.caller;
  auto delegate = std::make_shared<sender>(caller);
  if (request.head.has_user) {
    auto user = wire::read_user(request.message);
    if (!user) return user.error();
    delegate->user = *std::move(user);
  }
  const auto principal = request.head.on_behalf_of;
  const auto* const user = delegate->user ? &*delegate->user : nullptr;
  if (auto allowed = authorizer.authorize(*request.head.method, caller.peer, principal, user); !allowed)
    return allowed;
  if (!principal.empty()) {
    delegate->name = principal;
    delegate->peer_identity = principal_from_short_name(cluster, principal);
    delegate->forwarded_by = caller.name;
  }
  request.head.caller = std::move(delegate);
  return {};
}

}  // namespace troupe::server
