// The methods of the admin service that inspect virtual actors.
#include <algorithm>

#include <troupe/offload.hpp>
#include <troupe/reflection/json.hpp>

#include "admin/admin_service.hpp"
#include "virtual_actors/activation_stats.hpp"
#include "wire/text.hpp"

namespace troupe {

namespace {

using virtual_actors::activation_manager;

template <class Result, class Callback>
task<> deliver_result(task<Result> pending, Callback on_result) {
  on_result(co_await std::move(pending));
}

/// Runs `query` on the `activation_manager` that holds the in-memory virtual actors of `service`, and returns
/// the result. Throws `application_error` if this node does not host `service` as virtual actors.
template <class Result>
task<Result> query_activation_manager(managed_node& node, capnp::Text::Reader service,
                                      const std::function<task<Result>(activation_manager&)>& query) {
  const auto handle = node.find_virtual_actors(wire::view_of(service));
  if (!handle)
    throw application_error(
        code::not_found,
        "node " + node.shared->name + " hosts no virtual actors of service " + wire::text_of(service));
  co_return co_await await_callback<Result>([&](auto on_result) {
    handle->post([query, on_result](activation_manager& manager) {
      manager.start_background_task(deliver_result(query(manager), on_result));
    });
  });
}

/// Finds the actor with the given key. Throws `application_error` if the lookup fails.
task<virtual_actors::actor_location> locate_actor(managed_node& node, capnp::Text::Reader service,
                                                  capnp::Text::Reader key) {
  const std::function query = [interface = node.interface_of(wire::view_of(service)),
                               key = wire::text_of(key)](activation_manager& manager) {
    return locate(manager, *interface, key);
  };
  auto location = co_await query_activation_manager(node, service, query);
  if (!location) throw application_error(location.error().code, location.error().message);
  co_return std::move(*location);
}

void write_actors(capnp::List<admin::LiveActor>::Builder list,
                  const std::vector<virtual_actors::activation_stats::entry>& entries) {
  for (capnp::uint i = 0; i < list.size(); ++i) {
    wire::fill(list[i].initKey(wire::size_of(entries[i].key)), entries[i].key);
    list[i].setCalls(entries[i].calls);
    list[i].setBytes(entries[i].bytes);
  }
}

}  // namespace

void admin_service::write_actor_totals(admin::ServiceInfo::Builder service_info) const {
  const auto handle = node_.find_virtual_actors(wire::view_of(service_info.getName()));
  if (!handle) return;
  const auto totals = handle->counters();
  auto builder = service_info.initActors();
  builder.setLive(totals.live);
  builder.setBytes(totals.bytes);
  builder.setShards(totals.shards);
  builder.setActivations(totals.activations);
  builder.setSaves(totals.saves);
  builder.setSaveConflicts(totals.save_conflicts);
  builder.setFailedSaves(totals.failed_saves);
  builder.setReminders(totals.reminders);
  builder.setHandoffs(totals.handoffs);
  builder.setRedirected(totals.redirected);
  builder.setError(totals.health_problem);
}

task<> admin_service::actors(context& ctx, ActorsParams::Reader params, ActorsResults::Builder results) {
  audit(ctx, "actors");
  const std::function query = [interface = node_.interface_of(wire::view_of(params.getService())),
                               limit = params.getLimit()](activation_manager& manager) {
    return collect_activation_stats(manager, *interface, limit);
  };
  const auto stats = co_await query_activation_manager(node_, params.getService(), query);
  write_actors(results.initBusiest(static_cast<capnp::uint>(stats.busiest.size())), stats.busiest);
  write_actors(results.initLargest(static_cast<capnp::uint>(stats.largest.size())), stats.largest);
}

task<> admin_service::locate(context&, LocateParams::Reader params, LocateResults::Builder results) {
  const auto location = co_await locate_actor(node_, params.getService(), params.getKey());
  const auto age_of = [](std::uint64_t wall_micros) {
    return to_micros(runtime::wall_age(std::chrono::microseconds(wall_micros)));
  };
  auto builder = results.initActor();
  builder.setShard(location.shard);
  builder.setError(node_.find_virtual_actors(wire::view_of(params.getService()))->counters().health_problem);
  builder.setOwner(location.owner);
  builder.setPreviousOwner(location.previous_owner);
  builder.setSinceMicros(age_of(location.owned_since));
  builder.setLive(location.is_live);
  builder.setBusyMicros(to_micros(location.turn_elapsed));
  builder.setQueuedCalls(static_cast<std::uint32_t>(location.queued_calls));
  builder.setVersion(location.version);
  builder.setBytes(location.bytes);
  builder.setSavedAgoMicros(age_of(location.record->saved_at));
  builder.setReminders(static_cast<std::uint32_t>(location.record->reminders.by_name.size()));
}

task<> admin_service::inspect(context& ctx, InspectParams::Reader params, InspectResults::Builder results) {
  audit(ctx, "inspect");
  const auto location = co_await locate_actor(node_, params.getService(), params.getKey());
  if (!location.state_schema || !location.record->state)
    co_return ctx.fail(code::not_found, wire::text_of(params.getService()) + " '" +
                                            wire::text_of(params.getKey()) + "' has no saved state");
  if (const auto type_check = location.record->check_type(*location.state_schema); !type_check)
    co_return ctx.fail(type_check.error());
  // The state can be megabytes in size, so convert it on the thread pool instead of the event loop.
  const auto json = co_await on_pool(
      [](const virtual_actors::actor_location& actor) {
        return reflection::to_json_text(
            actor.record->state.get().getAs<capnp::DynamicStruct>(*actor.state_schema));
      },
      location);
  if (!json) co_return ctx.fail(json.error());
  results.setJson(*json);
}

}  // namespace troupe
