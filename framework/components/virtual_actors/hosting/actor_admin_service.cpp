#include "virtual_actors/hosting/actor_admin_service.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/offload.hpp>
#include <troupe/reflection/json.hpp>

#include "actors/clock.hpp"
#include "api/callback_awaiter.hpp"
#include "base/escape.hpp"
#include "virtual_actors/activation_stats.hpp"
#include "virtual_actors/operator_commands.hpp"
#include "virtual_actors/topic_actor.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

template <class Result, class Callback>
task<> deliver_result(task<Result> pending, Callback on_result) {
  on_result(co_await std::move(pending));
}

/// Throws `application_error` if this node does not host `service` as virtual actors.
std::shared_ptr<instance_group> require_group(const actor_registry& registry, capnp::Text::Reader service) {
  if (auto group = registry.find(wire::view_of(service))) return group;
  throw application_error(code::not_found, "node " + registry.owner().shared->name +
                                               " hosts no virtual actors of service " +
                                               wire::text_of(service));
}

/// Returns the instance of `service` that runs the actor `key`. Throws `application_error` if either is
/// invalid.
std::size_t instance_of_key(const actor_registry& registry, capnp::Text::Reader service,
                            capnp::Text::Reader key) {
  const auto group = require_group(registry, service);
  const auto parsed =
      parse_actor_key(*registry.owner().interface_of(wire::view_of(service)), wire::text_of(key));
  if (!parsed) throw application_error(parsed.error().code, parsed.error().message);
  return group->instance_of(parsed->second);
}

/// Runs `query` on the `activation_manager` of one instance of `service`, and returns the result. Throws
/// `application_error` if this node does not host `service` as virtual actors, or if the instance is down.
template <class Result>
task<Result> query_instance(const actor_registry& registry, capnp::Text::Reader service, std::size_t instance,
                            const std::function<task<Result>(activation_manager&)>& query) {
  const auto group = require_group(registry, service);
  auto answer = co_await await_callback<std::optional<Result>>([&](auto on_result) {
    const bool is_running = group->post(instance, [query, on_result](activation_manager& manager) {
      manager.start_background_task(deliver_result(query(manager), on_result));
    });
    if (!is_running) on_result(std::nullopt);
  });
  if (answer) co_return std::move(*answer);
  throw application_error(code::unavailable, "instance " + std::to_string(instance) + " of service " +
                                                 wire::text_of(service) +
                                                 " is starting or restarting; try again");
}

/// Finds the actor with the given key. Throws `application_error` if the lookup fails.
task<actor_location> locate_actor(const actor_registry& registry, capnp::Text::Reader service,
                                  capnp::Text::Reader key) {
  const std::function query = [interface = registry.owner().interface_of(wire::view_of(service)),
                               key = wire::text_of(key)](activation_manager& manager) {
    return locate(manager, *interface, key);
  };
  const auto instance = instance_of_key(registry, service, key);
  auto location = co_await query_instance(registry, service, instance, query);
  if (!location) throw application_error(location.error().code, location.error().message);
  co_return std::move(*location);
}

/// Runs `list`, which reads a page from the store. Throws `application_error` if that fails.
template <class Page, class Query>
task<Page> read_page(const actor_registry& registry, capnp::Text::Reader service,
                     task<result<Page>> (*list)(const runtime_context&, const interface_descriptor&, Query),
                     const Query& selection) {
  const std::function query = [interface = registry.owner().interface_of(wire::view_of(service)), list,
                               selection](activation_manager& manager) {
    return list(manager.runtime(), *interface, selection);
  };
  auto page = co_await query_instance(registry, service, instance_group::coordinator_instance, query);
  if (!page) throw application_error(page.error().code, page.error().message);
  co_return std::move(*page);
}

/// Like `locate_actor`, but also throws if the actor has no data.
task<actor_location> locate_saved(const actor_registry& registry, capnp::Text::Reader service,
                                  capnp::Text::Reader key) {
  auto location = co_await locate_actor(registry, service, key);
  if (location.damage) throw framework_error(location.damage->code, location.damage->message);
  if (!location.state_schema || location.record->is_deleted())
    throw application_error(code::not_found,
                            wire::text_of(service) + " '" + wire::text_of(key) + "' has no saved state");
  co_return location;
}

/// Returns a member of a JSON object with the first items of a map, or the last of a log.
task<std::string> preview_collection(const actor_registry& registry, capnp::Text::Reader service,
                                     item_query query) {
  constexpr std::uint32_t max_items = 20;
  query.limit = max_items + 1;
  if (!query.collection.key) query.order = storage::entry_order::by_name_descending;
  const auto page = co_await read_page(registry, service, list_items, query);
  auto text = "  \"" + wire::text_of(query.collection.field.getProto().getName()) + R"(": {"isComplete": )" +
              (page.cursor.empty() ? "true" : "false") + R"(, "items": [)";
  for (std::size_t i = 0; i < page.items.size() && i < max_items; ++i)
    text += (i == 0 ? "\n    " : ",\n    ") + page.items[i];
  co_return text + "]}";
}

/// Runs `action` on the actor that `params` name.
template <class Params>
task<result<void>> command_actor(const actor_registry& registry, context& ctx, Params params,
                                 operator_command::kind action) {
  operator_command command{.action = action, .key_text = wire::text_of(params.getKey())};
  command.deadline = ctx.deadline();
  if constexpr (requires { params.getReminder(); }) {
    command.message = params.getMessage();
    command.reminder = wire::text_of(params.getReminder());
  }
  const std::function query = [interface = registry.owner().interface_of(wire::view_of(params.getService())),
                               command](activation_manager& manager) {
    return run_operator_command(manager, *interface, command);
  };
  const auto instance = instance_of_key(registry, params.getService(), params.getKey());
  co_return co_await query_instance(registry, params.getService(), instance, query);
}

/// Names the actor of a command, for the audit log.
std::string describe_target(const auto& params) {
  return escape_control_characters(wire::text_of(params.getService()) + " '" +
                                   wire::text_of(params.getKey()) + "'");
}

void write_actors(capnp::List<admin::LiveActor>::Builder list,
                  const std::vector<activation_stats::entry>& entries) {
  for (capnp::uint i = 0; i < list.size(); ++i) {
    wire::fill(list[i].initKey(wire::size_of(entries[i].key)), entries[i].key);
    list[i].setCalls(entries[i].calls);
    list[i].setBytes(entries[i].bytes);
  }
}

void write_topic(admin::TopicInfo::Builder builder, const topic_report& topic) {
  wire::fill(builder.initName(wire::size_of(topic.name)), topic.name);
  builder.setMessages(topic.messages);
  builder.setSubscriberCount(static_cast<std::uint32_t>(topic.subscriber_count));
  auto list = builder.initSubscribers(static_cast<capnp::uint>(topic.subscribers.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setName(topic.subscribers[i].name);
    list[i].setLagMessages(topic.subscribers[i].lag.messages);
    list[i].setLagMicros(topic.subscribers[i].lag.micros);
  }
}

}  // namespace

task<> actor_admin_service::actors(context& ctx, ActorsParams::Reader params,
                                   ActorsResults::Builder results) {
  audit(ctx, "actors");
  const std::function query = [interface = registry_.owner().interface_of(wire::view_of(params.getService())),
                               limit = params.getLimit()](activation_manager& manager) {
    return collect_activation_stats(manager, *interface, limit);
  };
  activation_stats stats;
  const auto instances = require_group(registry_, params.getService())->size();
  for (std::size_t instance = 0; instance < instances; ++instance) {
    const auto instance_stats = co_await query_instance(registry_, params.getService(), instance, query);
    stats.merge(instance_stats, params.getLimit());
  }
  write_actors(results.initBusiest(static_cast<capnp::uint>(stats.busiest.size())), stats.busiest);
  write_actors(results.initLargest(static_cast<capnp::uint>(stats.largest.size())), stats.largest);
}

task<> actor_admin_service::locate(context&, LocateParams::Reader params, LocateResults::Builder results) {
  const auto location = co_await locate_actor(registry_, params.getService(), params.getKey());
  const auto age_of = [&](std::uint64_t time) { return location.now - std::min(time, location.now); };
  auto builder = results.initActor();
  builder.setShard(location.shard);
  builder.setError(*registry_.store_problem_of(wire::view_of(params.getService()), store_error::shown));
  builder.setOwner(location.owner);
  builder.setPreviousOwner(location.previous_owner);
  builder.setSinceMicros(age_of(location.owned_since));
  builder.setLive(location.is_live);
  builder.setBusyMicros(to_micros(location.turn_elapsed));
  builder.setQueuedCalls(static_cast<std::uint32_t>(location.queued_calls));
  builder.setVersion(location.version);
  builder.setBytes(location.bytes);
  builder.setSavedAgoMicros(age_of(location.record->saved_at));
  if (location.damage) builder.setDamage(location.damage->message);
}

task<> actor_admin_service::inspect(context& ctx, InspectParams::Reader params,
                                    InspectResults::Builder results) {
  audit(ctx, "inspect");
  const auto location = co_await locate_saved(registry_, params.getService(), params.getKey());
  // The state can be megabytes in size, so convert it on the thread pool instead of the event loop.
  auto json = co_await on_pool(
      [](const actor_location& actor) {
        return reflection::to_json_text(
            actor.record->state.get().getAs<capnp::DynamicStruct>(*actor.state_schema));
      },
      location);
  if (!json) co_return ctx.fail(json.error());
  for (const auto& collection : wire::collections_of(*location.state_schema)) {
    const item_query query{wire::text_of(params.getKey()), collection};
    const auto member = co_await preview_collection(registry_, params.getService(), query);
    json->erase(json->find_last_not_of(" \n", json->rfind('}') - 1) + 1);  // reopens the object
    *json += (json->size() > 1 ? ",\n" : "\n") + member + "\n}";
  }
  results.setJson(*json);
}

task<> actor_admin_service::listItems(context& ctx, ListItemsParams::Reader params,
                                      ListItemsResults::Builder results) {
  audit(ctx, "listItems");
  const auto location = co_await locate_saved(registry_, params.getService(), params.getKey());
  std::string known;
  for (const auto& collection : wire::collections_of(*location.state_schema)) {
    known += " " + wire::text_of(collection.field.getProto().getName());
    if (collection.field.getProto().getName() != params.getCollection()) continue;
    const item_query query{wire::text_of(params.getKey()), collection,
                           std::string(wire::bytes_of(params.getCursor()))};
    const auto page = co_await read_page(registry_, params.getService(), list_items, query);
    auto list = results.initItems(static_cast<capnp::uint>(page.items.size()));
    for (capnp::uint i = 0; i < list.size(); ++i) list.set(i, page.items[i]);
    co_return results.setCursor(wire::data_of(page.cursor));
  }
  ctx.fail(code::not_found, "unknown collection '" + wire::text_of(params.getCollection()) +
                                "'; the actor has" + (known.empty() ? " none" : ":" + known));
}

task<> actor_admin_service::storedSchemas(context& ctx, StoredSchemasParams::Reader params,
                                          StoredSchemasResults::Builder results) {
  const std::function query = [](activation_manager& manager) { return load_schemas(manager.runtime()); };
  const auto rows =
      co_await query_instance(registry_, params.getService(), instance_group::coordinator_instance, query);
  if (!rows) co_return ctx.fail(rows.error());
  auto list = results.initSchemas(static_cast<capnp::uint>(rows->size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setName((*rows)[i].key);
    list[i].setHistory(wire::data_of((*rows)[i].bytes));
  }
}

task<> actor_admin_service::listActors(context& ctx, ListActorsParams::Reader params,
                                       ListActorsResults::Builder results) {
  audit(ctx, "listActors");
  const std::string cursor(wire::bytes_of(params.getCursor()));
  const auto page = co_await read_page(registry_, params.getService(), list_actors, cursor);
  results.setCursor(wire::data_of(page.cursor));
  auto list = results.initActors(static_cast<capnp::uint>(page.actors.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& [key, bytes, saved_at, damage] = page.actors[i];
    list[i].setKey(key);
    list[i].setBytes(bytes);
    if (saved_at != 0) list[i].setSavedAgoMicros(page.now - std::min(saved_at, page.now));
    if (damage) list[i].setDamage(damage->message);
  }
}

task<> actor_admin_service::listPending(context& ctx, ListPendingParams::Reader params,
                                        ListPendingResults::Builder results) {
  audit(ctx, "listPending");
  pending_query query{.is_dead_only = params.getDeadOnly(),
                      .cursor = std::string(wire::bytes_of(params.getCursor()))};
  if (!params.getAllKeys()) query.only_key = wire::text_of(params.getKey());
  const auto page = co_await read_page(registry_, params.getService(), list_pending, query);
  results.setCursor(wire::data_of(page.cursor));
  auto list = results.initItems(static_cast<capnp::uint>(page.items.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& item = page.items[i];
    list[i].setKey(item.key);
    list[i].setReminder(item.reminder);
    list[i].setMessage(item.message);
    list[i].setTarget(item.target);
    list[i].setSender(item.sender);
    list[i].setDueInMicros(std::max(item.due, page.now) - page.now);
    list[i].setAttempts(item.retry.attempts);
    list[i].setDead(item.retry.is_dead);
    list[i].setLastError(item.retry.last_error);
  }
}

task<> actor_admin_service::wakeActors(context& ctx, WakeActorsParams::Reader params,
                                       WakeActorsResults::Builder) {
  if (const auto* const peer = ctx.peer_identity(); peer != nullptr && peer->kind != principal_kind::node)
    co_return ctx.fail(code::permission_denied, "only a node may wake actors");
  const auto group = require_group(registry_, params.getService());
  const auto& interface = *registry_.owner().interface_of(wire::view_of(params.getService()));
  std::vector<wakeup> wakeups;
  for (const auto actor : params.getActors()) {
    if (!actor.hasKey() || actor.getKey().size() > actor_key::max_bytes) break;
    // A wrong shard would give the key a second activation.
    const std::string key(wire::bytes_of(actor.getKey()));
    const auto parsed = parse_actor_key(interface, format_actor_key(interface, key));
    if (parsed && parsed->second == actor.getShard())
      wakeups.push_back({parsed->first, parsed->second, actor.getDue()});
  }
  group->wake(std::move(wakeups));
}

task<> actor_admin_service::topics(context& ctx, TopicsParams::Reader params,
                                   TopicsResults::Builder results) {
  audit(ctx, "topics");
  const std::string topic_service(topic_interface().service);
  const std::function query = [limit = params.getLimit()](activation_manager& manager) {
    return rank_topics(manager, limit);
  };
  topic_ranking ranking;
  const auto instances = require_group(registry_, topic_service)->size();
  for (std::size_t instance = 0; instance < instances; ++instance) {
    auto instance_ranking = co_await query_instance(registry_, topic_service, instance, query);
    ranking.merge(std::move(instance_ranking), params.getLimit());
  }
  results.setTotal(ranking.total);
  auto list = results.initTopics(static_cast<capnp::uint>(ranking.topics.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) write_topic(list[i], ranking.topics[i]);
}

task<> actor_admin_service::finish_actor_command(context& ctx, task<result<void>> command,
                                                 capnp::Text::Reader target, const char* verb) {
  const auto outcome = co_await std::move(command);
  if (!outcome) co_return ctx.fail(outcome.error());
  registry_.owner().actions.record(wire::text_of(target), verb + (" an actor of " + wire::text_of(target)));
}

task<> actor_admin_service::deactivateActor(context& ctx, DeactivateActorParams::Reader params,
                                            DeactivateActorResults::Builder) {
  audit(ctx, "deactivateActor", describe_target(params));
  return finish_actor_command(ctx, command_actor(registry_, ctx, params, operator_command::kind::deactivate),
                              params.getService(), "deactivated");
}

task<> actor_admin_service::deleteActor(context& ctx, DeleteActorParams::Reader params,
                                        DeleteActorResults::Builder) {
  audit(ctx, "deleteActor", describe_target(params));
  return finish_actor_command(ctx,
                              command_actor(registry_, ctx, params, operator_command::kind::delete_actor),
                              params.getService(), "deleted");
}

task<> actor_admin_service::cancelPending(context& ctx, CancelPendingParams::Reader params,
                                          CancelPendingResults::Builder) {
  audit(ctx, "cancelPending", describe_target(params));
  return finish_actor_command(ctx, command_actor(registry_, ctx, params, operator_command::kind::cancel),
                              params.getService(), "cancelled a reminder or message of");
}

task<> actor_admin_service::retryPending(context& ctx, RetryPendingParams::Reader params,
                                         RetryPendingResults::Builder) {
  audit(ctx, "retryPending", describe_target(params));
  return finish_actor_command(ctx, command_actor(registry_, ctx, params, operator_command::kind::retry),
                              params.getService(), "retried a reminder or message of");
}

}  // namespace troupe::virtual_actors
