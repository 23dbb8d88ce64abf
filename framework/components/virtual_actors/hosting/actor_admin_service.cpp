// The admin service for virtual actors (`troupe.ActorAdmin`). The methods are documented in
// idl/troupe/actor_admin.capnp. Its handlers run on the event loop, and pass the work to the service's
// instances.
#include <algorithm>
#include <exception>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <capnp/dynamic.h>

#include <troupe/actor_admin.troupe.hpp>

#include "api/callback_awaiter.hpp"
#include "base/admin_services.hpp"
#include "base/escape.hpp"
#include "virtual_actors/hosting/actor_registry.hpp"
#include "virtual_actors/hosting/operator_commands.hpp"
#include "virtual_actors/hosting/topic_actor.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

// These functions run on another thread and can outlive their request, so they must own what they use.
using instance_job = std::function<task<>(activation_manager&)>;
using actor_visitor = std::function<void(const activation&)>;

task<> run_job(instance_job job, activation_manager& manager,
               std::function<void(std::exception_ptr)> on_done) {
  std::exception_ptr thrown;
  try {
    co_await job(manager);
  } catch (...) {
    thrown = std::current_exception();
  }
  on_done(std::exchange(thrown, nullptr));
}

task<> visit_shards(const actor_visitor& visit, activation_manager& manager) {
  for (const auto shard : manager.ownership().shards()) {
    for (const auto& actor : manager.table().list_shard(shard)) visit(*actor);
    if (manager.table().has_any(shard)) co_await yield_to_queue();
  }
}

/// Keeps the `limit` entries with the highest rank, in descending order.
template <class Entry>
struct ranking {
  explicit ranking(std::size_t max_entries) : limit(max_entries) {}

  void add(const Entry& candidate, auto rank) {
    top.insert(std::ranges::upper_bound(top, std::invoke(rank, candidate), std::greater(), rank), candidate);
    if (++total > limit) top.pop_back();
  }
  capnp::uint size() const { return static_cast<capnp::uint>(top.size()); }

  std::size_t limit, total = 0;
  std::vector<Entry> top;
};

/// See `LiveActor` in actor_admin.capnp.
struct live_actor {
  std::string key;
  std::uint64_t calls = 0, bytes = 0;
};

void write_actors(capnp::List<admin::LiveActor>::Builder list, const std::vector<live_actor>& entries,
                  capnp::Type type) {
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto key = format_actor_key(type, entries[i].key);
    wire::fill(list[i].initKey(wire::size_of(key)), key);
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
    list[i].setLagMessages(topic.subscribers[i].lag_messages);
    list[i].setLagMicros(topic.subscribers[i].lag_micros);
  }
}

class actor_admin_service final : public admin::ActorAdminService {
 public:
  explicit actor_admin_service(const actor_registry& registry) : registry_(registry) {}

  task<> actors(context& ctx, ActorsParams::Reader params, ActorsResults::Builder results) override {
    audit(ctx, "actors");
    const auto busiest = std::make_shared<ranking<live_actor>>(params.getLimit());
    const auto largest = std::make_shared<ranking<live_actor>>(params.getLimit());
    const actor_visitor rank = [busiest, largest](const activation& actor) {
      const live_actor candidate{actor.key().text, actor.scheduling.calls, actor.state_bytes()};
      busiest->add(candidate, &live_actor::calls);
      largest->add(candidate, &live_actor::bytes);
    };
    co_await visit_actors(params.getService(), rank);
    write_actors(results.initBusiest(busiest->size()), busiest->top, key_type_of(params.getService()));
    write_actors(results.initLargest(largest->size()), largest->top, key_type_of(params.getService()));
  }

  task<> topics(context& ctx, TopicsParams::Reader params, TopicsResults::Builder results) override {
    audit(ctx, "topics");
    const auto reports = std::make_shared<ranking<topic_report>>(params.getLimit());
    const actor_visitor rank = [reports](const activation& actor) {
      if (const auto report = report_topic(actor)) reports->add(*report, &topic_report::rank);
    };
    const std::string name(topic_interface().service);
    co_await visit_actors(name, rank);
    results.setTotal(reports->total);
    auto list = results.initTopics(reports->size());
    for (capnp::uint i = 0; i < list.size(); ++i) write_topic(list[i], reports->top[i]);
  }

  task<> locate(context&, LocateParams::Reader params, LocateResults::Builder results) override {
    co_await run_query(locate_actor, params, results, target_of(params).second);
    results.getActor().setError(
        *registry_.store_problem_of(wire::view_of(params.getService()), store_error::shown));
  }
  task<> inspect(context& ctx, InspectParams::Reader params, InspectResults::Builder results) override {
    audit(ctx, "inspect");
    return run_query(inspect_actor, params, results);
  }
  task<> listItems(context& ctx, ListItemsParams::Reader params, ListItemsResults::Builder results) override {
    audit(ctx, "listItems");
    return run_query(list_items, params, results);
  }
  task<> listActors(context& ctx, ListActorsParams::Reader params,
                    ListActorsResults::Builder results) override {
    audit(ctx, "listActors");
    return run_query(list_actors, params, results);
  }
  task<> listPending(context& ctx, ListPendingParams::Reader params,
                     ListPendingResults::Builder results) override {
    audit(ctx, "listPending");
    return run_query(list_pending, params, results);
  }
  task<> storedSchemas(context&, StoredSchemasParams::Reader params,
                       StoredSchemasResults::Builder results) override {
    return run_query(list_schemas, params, results);
  }

  task<> deactivateActor(context& ctx, DeactivateActorParams::Reader params,
                         DeactivateActorResults::Builder) override {
    return run_command(ctx, params, operator_command::kind::deactivate, "deactivateActor", "deactivated");
  }
  task<> deleteActor(context& ctx, DeleteActorParams::Reader params, DeleteActorResults::Builder) override {
    return run_command(ctx, params, operator_command::kind::delete_actor, "deleteActor", "deleted");
  }
  task<> cancelPending(context& ctx, CancelPendingParams::Reader params,
                       CancelPendingResults::Builder) override {
    return run_command(ctx, params, operator_command::kind::cancel, "cancelPending",
                       "cancelled a reminder or message of");
  }
  task<> retryPending(context& ctx, RetryPendingParams::Reader params,
                      RetryPendingResults::Builder) override {
    return run_command(ctx, params, operator_command::kind::retry, "retryPending",
                       "retried a reminder or message of");
  }

  task<> wakeActors(context& ctx, WakeActorsParams::Reader params, WakeActorsResults::Builder) override {
    if (const auto* const peer = ctx.peer_identity(); peer != nullptr && peer->kind != principal_kind::node)
      co_return ctx.fail(code::permission_denied, "only a node may wake actors");
    const auto group = require_group(params.getService());
    const auto type = key_type_of(params.getService());
    std::vector<wakeup> wakeups;
    for (const auto actor : params.getActors()) {
      if (!actor.hasKey() || actor.getKey().size() > actor_key::max_bytes) break;
      // A wrong shard would give the key a second activation.
      const std::string key(wire::bytes_of(actor.getKey()));
      const auto parsed = parse_actor_key(type, format_actor_key(type, key));
      if (parsed && parsed->second == actor.getShard())
        wakeups.push_back({parsed->first, parsed->second, actor.getDue()});
    }
    group->wake(std::move(wakeups));
  }

 private:
  void audit(context& ctx, std::string_view method, const std::string& target = {}) const {
    write_audit_line(*registry_.owner().shared->log, ctx, descriptor().service, method, target);
  }

  // The remaining functions throw `application_error` if this node does not host the service `name` as
  // virtual actors, if a key is invalid, or if an instance is down.

  std::shared_ptr<instance_group> require_group(capnp::Text::Reader name) const {
    if (auto group = registry_.find(wire::view_of(name))) return group;
    throw application_error(code::not_found, "node " + registry_.owner().shared->name +
                                                 " hosts no virtual actors of service " +
                                                 wire::text_of(name));
  }
  capnp::Type key_type_of(capnp::Text::Reader name) const {
    require_group(name);
    return key_type(*registry_.owner().interface_of(wire::view_of(name)));
  }
  key_and_shard target_of(auto params) const {
    return detail::unwrap(parse_actor_key(key_type_of(params.getService()), wire::text_of(params.getKey())));
  }

  /// Runs `job` on the instance that runs `shard`, and rethrows its exception.
  task<> run_on_instance(capnp::Text::Reader name, sharding::shard shard, const instance_job& job) const {
    const auto group = require_group(name);
    const auto instance = group->instance_of(shard);
    const auto thrown = co_await await_callback<std::exception_ptr>([&](auto on_done) {
      const bool is_running = group->post(instance, [job, on_done](actor_instance& target) {
        auto& manager = static_cast<activation_manager&>(target);
        manager.start_background_task(run_job(job, manager, on_done));
      });
      if (!is_running)
        throw application_error(code::unavailable, "instance " + std::to_string(instance) + " of service " +
                                                       wire::text_of(name) +
                                                       " is starting or restarting; try again");
    });
    if (thrown) std::rethrow_exception(thrown);
  }

  task<> visit_actors(capnp::Text::Reader name, const actor_visitor& visit) const {
    const instance_job job = std::bind_front(visit_shards, visit);
    const auto instances = require_group(name)->size();
    for (sharding::shard first = 0; first < instances; ++first) co_await run_on_instance(name, first, job);
  }

  /// Runs an `operator_query` on copies of the parameters and the results.
  template <class Reader, class Builder>
  task<> run_query(task<> (*query)(activation_manager&, Reader, Builder), Reader params, Builder results,
                   sharding::shard shard = 0) const {
    const auto message = std::make_shared<capnp::MallocMessageBuilder>();
    const auto built = message->initRoot<typename Builder::Builds>();
    const instance_job job = [query, message, built,
                              copy = flat_struct(params)](activation_manager& manager) {
      return query(manager, copy.get().template getAs<typename Reader::Reads>(), built);
    };
    co_await run_on_instance(params.getService(), shard, job);
    const capnp::DynamicStruct::Reader source = built.asReader();
    for (const auto field : source.getSchema().getFields())
      capnp::toDynamic(results).set(field, source.get(field));
  }

  /// Runs `action` on the actor that `params` name. `verb` describes it in the node's list of actions.
  task<> run_command(context& ctx, auto params, operator_command::kind action, const char* method,
                     const char* verb) const {
    const auto name = wire::text_of(params.getService());
    audit(ctx, method, escape_control_characters(name + " '" + wire::text_of(params.getKey()) + "'"));
    operator_command command{.action = action, .target = target_of(params), .deadline = ctx.deadline()};
    if constexpr (requires { params.getReminder(); }) {
      command.message = params.getMessage();
      command.reminder = wire::text_of(params.getReminder());
    }
    const instance_job job = [command](activation_manager& manager) {
      return run_operator_command(manager, command);
    };
    co_await run_on_instance(params.getService(), command.target.second, job);
    registry_.owner().actions.record(name, verb + (" an actor of " + name));
  }

  const actor_registry& registry_;
};

}  // namespace

result<void> actor_registry::host_admin_service() {
  if (node_.interface_of(actor_admin_service_name) != nullptr) return {};
  return node_.host(actor_admin_service::descriptor(), {.runs_on = placement::event_loop},
                    [this](std::size_t) { return std::make_unique<actor_admin_service>(*this); });
}

}  // namespace troupe::virtual_actors
