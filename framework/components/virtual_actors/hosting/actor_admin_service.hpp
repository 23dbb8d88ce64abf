// The admin service for virtual actors (`troupe.ActorAdmin`). The methods are documented in
// idl/troupe/actor_admin.capnp. Handlers run on the event loop.
#pragma once

#include <string>
#include <string_view>

#include <troupe/actor_admin.troupe.hpp>

#include "virtual_actors/hosting/actor_registry.hpp"

namespace troupe::virtual_actors {

class actor_admin_service final : public admin::ActorAdminService {
 public:
  explicit actor_admin_service(const actor_registry& registry) : registry_(registry) {}

  task<> actors(context& ctx, ActorsParams::Reader params, ActorsResults::Builder results) override;
  task<> locate(context& ctx, LocateParams::Reader params, LocateResults::Builder results) override;
  task<> inspect(context& ctx, InspectParams::Reader params, InspectResults::Builder results) override;
  task<> listItems(context& ctx, ListItemsParams::Reader params, ListItemsResults::Builder results) override;
  task<> storedSchemas(context& ctx, StoredSchemasParams::Reader params,
                       StoredSchemasResults::Builder results) override;
  task<> listActors(context& ctx, ListActorsParams::Reader params,
                    ListActorsResults::Builder results) override;
  task<> listPending(context& ctx, ListPendingParams::Reader params,
                     ListPendingResults::Builder results) override;
  task<> deactivateActor(context& ctx, DeactivateActorParams::Reader params,
                         DeactivateActorResults::Builder results) override;
  task<> deleteActor(context& ctx, DeleteActorParams::Reader params,
                     DeleteActorResults::Builder results) override;
  task<> cancelPending(context& ctx, CancelPendingParams::Reader params,
                       CancelPendingResults::Builder results) override;
  task<> retryPending(context& ctx, RetryPendingParams::Reader params,
                      RetryPendingResults::Builder results) override;
  task<> wakeActors(context& ctx, WakeActorsParams::Reader params,
                    WakeActorsResults::Builder results) override;
  task<> topics(context& ctx, TopicsParams::Reader params, TopicsResults::Builder results) override;

 private:
  void audit(context& ctx, std::string_view method, const std::string& target = {}) const {
    write_audit_line(*registry_.owner().shared->log, ctx, descriptor().service, method, target);
  }
  /// Awaits `command`, which acts on a virtual actor of the service `target`. Then either fails the request
  /// or records the action, which `verb` describes.
  task<> finish_actor_command(context& ctx, task<result<void>> command, capnp::Text::Reader target,
                              const char* verb);

  const actor_registry& registry_;
};

}  // namespace troupe::virtual_actors
