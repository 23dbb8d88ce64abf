#include "admin/admin_service.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include <unistd.h>

#include "admin/serialization.hpp"
#include "api/callback_awaiter.hpp"
#include "base/glob.hpp"
#include "net/network_fault_injector.hpp"
#include "reflection/schema_nodes.hpp"
#include "runtime/clock.hpp"
#include "server/client_session.hpp"
#include "server/incoming_request.hpp"
#include "wire/text.hpp"

namespace troupe {

namespace {

using wire::text_of;

constexpr std::uint32_t max_calls = 1000;  // in one answer
constexpr auto looks_again_after = std::chrono::milliseconds(100);

duration fault_delay(std::uint64_t micros) {
  return std::chrono::microseconds(std::min(micros, to_micros(1min)));
}

}  // namespace

void admin_service::audit(context& ctx, std::string_view method) const {
  // This service runs on the event loop, so it may look at the connection.
  const auto* const from = internal::context_access::request(ctx).notes.from;
  const auto* const link = from != nullptr ? from->connection : nullptr;
  const auto* const authorized = ctx.peer_identity();
  // A log level above info must not hide who changed a node.
  const auto log = of_.shared->log->clone(of_.shared->log->name());
  if (log->level() != spdlog::level::off) log->set_level(spdlog::level::info);
  log->info("audit: {} called troupe.Admin.{}{} from {}",
            authorized != nullptr ? to_string(*authorized) : ctx.caller(), method,
            ctx.forwarded_by().empty() ? "" : " through gateway " + ctx.forwarded_by(),
            link != nullptr ? to_string(link->peer()) : "this node");
}

// What owns memory (a captured text) is kept out of co_await's own expression: g++ 12 destroys such
// temporaries twice.

task<> admin_service::node(context&, NodeParams::Reader, NodeResults::Builder results) {
  auto to = results.initNode();
  to.setId(of_.shared->self.node().value);
  to.setEpoch(of_.shared->self.epoch().value);
  to.setName(of_.shared->name);
  to.setCluster(of_.shared->cluster);
  to.setAddress(to_string(of_.shared->address));
  to.setPid(static_cast<std::uint32_t>(::getpid()));
  to.setUptimeMicros(to_micros(runtime::now() - of_.started()));
  to.setVersion(TROUPE_VERSION);
  to.setZone(of_.shared->zone);
  co_return;
}

task<> admin_service::members(context&, MembersParams::Reader, MembersResults::Builder results) {
  const auto known = co_await ask<membership::gossip_actor::report>(
      [this](auto take) { of_.gossip().inspect(std::move(take)); });
  auto list = results.initMembers(static_cast<capnp::uint>(known.members.size()));
  const auto now = runtime::now();
  for (capnp::uint i = 0; i < list.size(); ++i) write_member(list[i], known.members[i], known.members, now);
  auto seeds = results.initSeeds(static_cast<capnp::uint>(known.seeds_failed.size()));
  capnp::uint place = 0;
  for (const auto& [address, why] : known.seeds_failed) {
    auto to = seeds[place++];
    to.setAddress(to_string(address));
    to.setError(why.message);
  }
}

task<> admin_service::services(context&, ServicesParams::Reader, ServicesResults::Builder results) {
  const auto report = co_await ask<server::server_actor::report>(
      [this](auto take) { of_.server().inspect(std::move(take)); });
  auto list = results.initServices(static_cast<capnp::uint>(report.services.size()));
  for (capnp::uint i = 0; i < list.size(); ++i)
    write_service(list[i], report.services[i], of_.interface_of(report.services[i].name));
  for (const auto each : list) write_totals(each);
}

task<> admin_service::describe(context& ctx, DescribeParams::Reader params,
                               DescribeResults::Builder results) {
  const auto* interface = of_.interface_of(text_of(params.getService()));
  if (interface == nullptr)
    co_return ctx.fail(code::not_found,
                       "node " + of_.shared->name + " does not serve " + text_of(params.getService()));
  const auto schema = interface->schema();
  const auto found = reflection::schema_nodes(schema);
  results.setInterfaceId(interface->id);
  auto nodes = results.initNodes(static_cast<capnp::uint>(found.size()));
  for (capnp::uint i = 0; i < nodes.size(); ++i) nodes.setWithCaveats(i, found[i].getProto());
}

task<> admin_service::explain(context& ctx, ExplainParams::Reader params, ExplainResults::Builder results) {
  std::optional<method_id> method;
  if (params.getMethod() != admin::ANY_METHOD)
    method = method_id{params.getInterfaceId(), params.getMethod()};
  std::optional<std::uint64_t> key;
  if (params.getKeyed()) key = params.getKey();
  auto asked = ask<result<router::router_actor::service_view>>(
      [this, method, key, service = text_of(params.getService()),
       declared = text_of(params.getDeclaredPolicy())](auto take) {
        of_.router().explain(service, method, key, declared, std::move(take));
      });
  const auto told = co_await asked;
  if (!told) co_return ctx.fail(told.error());
  write_explanation(results.initExplanation(), *told, runtime::now());
}

task<> admin_service::explainCall(context& ctx, ExplainCallParams::Reader params,
                                  ExplainCallResults::Builder results) {
  auto asked = ask<result<router::recent_call>>(
      [this, name = text_of(params.getCall())](auto take) { of_.router().find_call(name, std::move(take)); });
  const auto told = co_await asked;
  if (!told) co_return ctx.fail(told.error());
  write_call(results.initCall(), *told, of_.shared->self, runtime::now());
}

task<> admin_service::calls(context&, CallsParams::Reader params, CallsResults::Builder results) {
  if (params.getTap())
    of_.router().open_tap({text_of(params.getService()), text_of(params.getMethod()),
                           std::chrono::microseconds(params.getMinDurationMicros())});
  const auto choose = [service = text_of(params.getService()), most = std::min(params.getLimit(), max_calls)](
                          const router::recent_calls& all) { return all.list(service, most); };
  auto asked = ask<std::vector<router::recent_call>>(
      [this, choose](auto take) { of_.router().recall(choose, std::move(take)); });
  const auto told = co_await asked;
  write_calls(results.initCalls(static_cast<capnp::uint>(told.size())), told);
}

task<> admin_service::trace(context& ctx, TraceParams::Reader params, TraceResults::Builder results) {
  const auto id = text_of(params.getId());
  const auto which = rpc::trace_context::parse_id(id);
  if (!which) co_return ctx.fail(code::invalid_argument, "'" + id + "' is no trace's id: 32 hex digits");
  const auto choose = [which](const router::recent_calls& all) { return all.find_by_trace(*which); };
  auto asked = ask<std::vector<router::recent_call>>(
      [this, choose](auto take) { of_.router().recall(choose, std::move(take)); });
  const auto told = co_await asked;
  write_calls(results.initCalls(static_cast<capnp::uint>(told.size())), told);
  const auto lines = of_.lines_of_calls->of_trace(*which);
  auto written = results.initLogLines(static_cast<capnp::uint>(lines.size()));
  for (capnp::uint i = 0; i < written.size(); ++i) write_line(written[i], lines[i]);
}

void admin_service::write_calls(capnp::List<admin::RecentCall>::Builder to,
                                const std::vector<router::recent_call>& from) const {
  const auto now = runtime::now();
  for (capnp::uint i = 0; i < to.size(); ++i) write_call(to[i], from[i], of_.shared->self, now);
}

task<> admin_service::events(context&, EventsParams::Reader params, EventsResults::Builder results) {
  auto asked = ask<membership::gossip_actor::past>(
      [this, after = params.getAfter()](auto take) { of_.gossip().history(after, std::move(take)); });
  const auto told = co_await asked;
  auto list = results.initEvents(static_cast<capnp::uint>(told.events.size()));
  const auto now = runtime::now();
  for (capnp::uint i = 0; i < list.size(); ++i) write_event(list[i], told.events[i], now);
  results.setLast(told.last);
}

task<> admin_service::watch(context& ctx, WatchParams::Reader, WatchResults::Builder,
                            sink<admin::MemberEvent> events) {
  // Each stream polls. A caller with many streams polls less often, so that it cannot occupy the event loop.
  constexpr long streams_at_full_rate = 16;
  std::erase_if(watchers_, [](const auto& caller) { return caller.second.expired(); });
  auto streams = watchers_[ctx.caller()].lock();
  if (!streams) watchers_[ctx.caller()] = streams = std::make_shared<const bool>();
  for (std::uint64_t last = 0; !ctx.cancelled();) {
    auto asked = ask<membership::gossip_actor::past>(
        [this, last](auto take) { of_.gossip().history(last, std::move(take)); });
    const auto told = co_await asked;
    for (const auto& each : told.events) {
      co_await events.send([&](admin::MemberEvent::Builder to) { write_event(to, each, runtime::now()); });
      // A drain waits for what is under way, and this would last for ever.
      if (each.subject.id == of_.shared->self && each.subject.mode == membership::mode::draining) co_return;
    }
    last = told.last;
    co_await ctx.sleep(looks_again_after * (1 + streams.use_count() / streams_at_full_rate));
  }
}

task<> admin_service::join(context& ctx, JoinParams::Reader params, JoinResults::Builder) {
  audit(ctx, "join");
  std::vector<std::string> seeds;
  for (const auto seed : params.getSeeds()) {
    seeds.push_back(text_of(seed));
    if (const auto parts = split_host_port(seeds.back()); !parts) co_return ctx.fail(parts.error());
  }
  of_.gossip().join(std::move(seeds));
}

task<> admin_service::keyring(context&, KeyringParams::Reader, KeyringResults::Builder results) {
  const auto told = co_await ask<membership::keyring_manager::report>(
      [this](auto take) { of_.gossip().inspect_keys(std::move(take)); });
  results.setEncrypted(!told.keys.empty());
  results.setFile(told.kept);
  results.setError(told.problem);
  auto list = results.initKeys(static_cast<capnp::uint>(told.keys.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& from = told.keys[i];
    list[i].setId(security::to_string(from.id));
    list[i].setState(std::string(security::to_string(from.standing)));
    list[i].setPrimary(told.primary == from.id);
    list[i].setRetiredAt(from.retired_at);
  }
}

task<> admin_service::mayCall(context& ctx, MayCallParams::Reader params, MayCallResults::Builder results) {
  const auto asked = text_of(params.getService());
  const auto wanted = text_of(params.getMethod());
  const auto* const interface = of_.interface_of(asked);
  if (interface == nullptr)
    co_return ctx.fail(code::not_found, "node " + of_.shared->name + " does not serve " + asked);
  for (const auto& method : interface->methods) {
    if (method.name != wanted) continue;
    const auto [allowed, reason] = of_.explain_access(text_of(params.getPrincipal()), asked, method);
    results.setAllowed(allowed);
    results.setReason(reason);
    co_return;
  }
  ctx.fail(code::not_found, asked + " has no method '" + wanted + "'");
}

task<> admin_service::updateKeyring(context& ctx, UpdateKeyringParams::Reader params,
                                    UpdateKeyringResults::Builder results) {
  audit(ctx, "updateKeyring");
  const auto order = params.getCommand();
  const auto* const first = reinterpret_cast<const std::byte*>(order.begin());
  auto asked = ask<result<std::string>>([this, bytes = std::vector<std::byte>(first, first + order.size())](
                                            auto take) { of_.gossip().order_keys(bytes, std::move(take)); });
  const auto done = co_await asked;
  if (!done) co_return ctx.fail(done.error());
  results.setMessage(*done);
}

task<> admin_service::connections(context&, ConnectionsParams::Reader, ConnectionsResults::Builder results) {
  const auto in = co_await ask<server::server_actor::report>(
      [this](auto take) { of_.server().inspect(std::move(take)); });
  const auto out = co_await ask<router::router_actor::report>(
      [this](auto take) { of_.router().inspect(std::move(take)); });
  auto gossip = co_await ask<membership::gossip_actor::report>(
      [this](auto take) { of_.gossip().inspect(std::move(take)); });
  of_.count(gossip.counted);
  write_links(results, in, out, gossip);
}

bool admin_service::may_fault(context& ctx, const char* method) {
  audit(ctx, method);
  if (of_.options.allow_faults) return true;
  ctx.fail(code::failed_precondition,
           "node " + of_.shared->name + " does not allow faults: start it with --allow-faults true");
  return false;
}

task<> admin_service::fault(context& ctx, FaultParams::Reader params, FaultResults::Builder) {
  if (!may_fault(ctx, "fault")) co_return;
  if (params.getFailPercent() + params.getRejectPercent() > 100)
    co_return ctx.fail(code::invalid_argument, "failPercent and rejectPercent are 0 to 100 together");
  if (text_of(params.getService()) == descriptor().service)
    co_return ctx.fail(code::invalid_argument,
                       "a fault of " + text_of(params.getService()) + " could not be told to end again");
  const admission::injected_fault fault{.delay = fault_delay(params.getDelayMicros()),
                                        .refuse_percent = params.getRejectPercent(),
                                        .fail_percent = params.getFailPercent()};
  auto asked = ask<result<void>>([this, fault, service = text_of(params.getService())](auto take) {
    of_.server().set_fault(service, fault, std::move(take));
  });
  const auto applied = co_await asked;
  if (!applied) ctx.fail(applied.error());
}

task<> admin_service::networkFault(context& ctx, NetworkFaultParams::Reader params,
                                   NetworkFaultResults::Builder results) {
  if (!may_fault(ctx, "networkFault")) co_return;
  const auto names = text_of(params.getFrom());
  const net::network_fault fault{fault_delay(params.getDelayMicros()), params.getDropPercent()};
  auto& loop = of_.shared->engine.loop();
  if (fault == net::network_fault{}) co_return loop.post([&loop, names] { loop.faults().end(names); });
  auto seen = co_await ask<membership::gossip_actor::report>(
      [this](auto take) { of_.gossip().inspect(std::move(take)); });
  std::erase_if(seen.members, [&](const auto& each) {
    return each.name == of_.shared->name || !matches(names, each.name);
  });
  if (seen.members.empty())
    co_return ctx.fail(code::not_found, "node " + of_.shared->name + " knows no other member called " +
                                            names + ": see troupe members");
  auto told = results.initMembers(static_cast<capnp::uint>(seen.members.size()));
  for (capnp::uint i = 0; i < told.size(); ++i) {
    loop.post([&loop, from = seen.members[i], fault] { loop.faults().set(from.name, from.address, fault); });
    told.set(i, seen.members[i].name);
  }
}

task<> admin_service::drain(context& ctx, DrainParams::Reader params, DrainResults::Builder) {
  audit(ctx, "drain");
  of_.ask_to_stop(ctx.caller() + " asked for it: " + text_of(params.getReason()));
  co_return;
}

task<> admin_service::policy(context& ctx, PolicyParams::Reader params, PolicyResults::Builder) {
  audit(ctx, "policy");
  if (params.getName().size() == 0 && params.getWeights().size() == 0) {
    auto asked = ask<result<void>>([this, service = text_of(params.getService())](auto take) {
      of_.router().restore(service, std::move(take));
    });
    const auto restored = co_await asked;
    if (!restored) ctx.fail(restored.error());
    co_return;
  }
  const auto kind = balancing::parse_policy_kind(text_of(params.getName()));
  if (!kind) co_return ctx.fail(kind.error());
  router::service_options how{*kind, {}};
  for (const auto one : params.getWeights()) how.weights.push_back({text_of(one.getTerm()), one.getWeight()});
  auto asked = ask<result<void>>([this, &how, service = text_of(params.getService())](auto take) {
    of_.router().set_options(service, how, router::router_actor::unknown::refused, std::move(take));
  });
  const auto applied = co_await asked;
  if (!applied) ctx.fail(applied.error());
}

}  // namespace troupe
