// What the admin service tells of virtual actors.
#include <algorithm>

#include <troupe/reflection/json.hpp>

#include "admin/admin_service.hpp"
#include "virtual_actors/activation_stats.hpp"
#include "wire/text.hpp"

namespace troupe {

namespace {

using virtual_actors::activation_manager;

template <class Answer, class Take>
task<> pass_on(task<Answer> asked, Take take) {
  take(co_await std::move(asked));
}

/// Runs `question` on a service's activation manager and returns its result. Throws application_error.
template <class Answer>
task<Answer> ask_activation_manager(managed_node& of, capnp::Text::Reader service,
                                    const std::function<task<Answer>(activation_manager&)>& question) {
  const auto port = of.find_virtual_actors(wire::view_of(service));
  if (!port)
    throw application_error(
        code::not_found, "node " + of.shared->name + " has no virtual actors of " + wire::text_of(service));
  co_return co_await ask<Answer>([&](auto take) {
    port->post([question, take](activation_manager& there) { there.start(pass_on(question(there), take)); });
  });
}

/// Throws application_error.
task<virtual_actors::whereabouts> locate_actor(managed_node& of, capnp::Text::Reader service,
                                               capnp::Text::Reader key) {
  const std::function question = [interface = of.interface_of(wire::view_of(service)),
                                  key = wire::text_of(key)](activation_manager& there) {
    return locate(there, *interface, key);
  };
  auto found = co_await ask_activation_manager(of, service, question);
  if (!found) throw application_error(found.error().code, found.error().message);
  co_return std::move(*found);
}

void write_actors(capnp::List<admin::LiveActor>::Builder to,
                  const std::vector<virtual_actors::activation_stats::entry>& from) {
  for (capnp::uint i = 0; i < to.size(); ++i) {
    wire::fill(to[i].initKey(wire::size_of(from[i].key)), from[i].key);
    to[i].setCalls(from[i].calls);
    to[i].setBytes(from[i].bytes);
  }
}

}  // namespace

void admin_service::write_totals(admin::ServiceInfo::Builder of) const {
  const auto port = of_.find_virtual_actors(wire::view_of(of.getName()));
  if (!port) return;
  const auto from = port->counted();
  auto to = of.initActors();
  to.setLive(from.live);
  to.setBytes(from.bytes);
  to.setShards(from.shards);
  to.setActivations(from.activations);
  to.setSaves(from.saves);
  to.setSaveConflicts(from.save_conflicts);
  to.setFailedSaves(from.failed_saves);
  to.setReminders(from.reminders);
  to.setHandoffs(from.handoffs);
  to.setRedirected(from.redirected);
  to.setError(from.trouble);
}

task<> admin_service::actors(context& ctx, ActorsParams::Reader params, ActorsResults::Builder results) {
  audit(ctx, "actors");
  const std::function question = [interface = of_.interface_of(wire::view_of(params.getService())),
                                  most = params.getLimit()](activation_manager& there) {
    return collect_activation_stats(there, *interface, most);
  };
  const auto found = co_await ask_activation_manager(of_, params.getService(), question);
  write_actors(results.initBusiest(static_cast<capnp::uint>(found.busiest.size())), found.busiest);
  write_actors(results.initLargest(static_cast<capnp::uint>(found.largest.size())), found.largest);
}

task<> admin_service::locate(context&, LocateParams::Reader params, LocateResults::Builder results) {
  const auto found = co_await locate_actor(of_, params.getService(), params.getKey());
  const auto age_of = [](std::uint64_t wall) {
    return to_micros(runtime::wall_age(std::chrono::microseconds(wall)));
  };
  auto to = results.initActor();
  to.setShard(found.shard);
  to.setError(of_.find_virtual_actors(wire::view_of(params.getService()))->counted().trouble);
  to.setOwner(found.owner);
  to.setPreviousOwner(found.former);
  to.setSinceMicros(age_of(found.since));
  to.setLive(found.is_live);
  to.setBusyMicros(to_micros(found.busy));
  to.setQueuedCalls(static_cast<std::uint32_t>(found.waiting));
  to.setVersion(found.version);
  to.setBytes(found.saved->bytes().size());
  to.setSavedAgoMicros(age_of(found.saved->get().getSavedAt()));
  to.setReminders(found.saved->get().getReminders().size());
}

task<> admin_service::inspect(context& ctx, InspectParams::Reader params, InspectResults::Builder results) {
  audit(ctx, "inspect");
  const auto found = co_await locate_actor(of_, params.getService(), params.getKey());
  if (!found.type || !found.saved->get().hasState())
    co_return ctx.fail(code::not_found, wire::text_of(params.getService()) + " '" +
                                            wire::text_of(params.getKey()) + "' has saved no state");
  if (const auto fits = found.saved->check_type(*found.type); !fits) co_return ctx.fail(fits.error());
  // Not on the event loop: a state may have megabytes.
  const auto text = co_await on_pool(
      [](const virtual_actors::whereabouts& of) {
        return reflection::to_json_text(of.saved->get().getState().getAs<capnp::DynamicStruct>(*of.type));
      },
      found);
  if (!text) co_return ctx.fail(text.error());
  results.setJson(*text);
}

}  // namespace troupe
