// The admin method `status`, from which gateways build their dashboards.
#include <algorithm>
#include <utility>
#include <vector>

#include "admin/admin_service.hpp"
#include "admin/serialization.hpp"
#include "api/callback_awaiter.hpp"
#include "base/merge.hpp"
#include "os/resource_limits.hpp"
#include "os/resource_usage.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

void write_called_service(admin::CalledService::Builder builder, router::service_snapshot service) {
  builder.setName(service.service);
  method_totals calls;
  for (const auto& method : service.methods) add_method_totals(calls, method);
  builder.setCountsByCode(
      kj::arrayPtr(std::as_const(calls).counts_by_code.data(), calls.counts_by_code.size()));
  builder.setRetried(service.retried_calls);
  builder.setThrottled(service.throttled_calls);
  std::erase_if(service.replicas, [](const auto& replica) {
    return replica.totals.timed_responses == 0 && replica.ejection_reason.empty();
  });
  auto list = builder.initReplicas(static_cast<capnp::uint>(service.replicas.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& replica = service.replicas[i];
    list[i].setNode(replica.name);
    list[i].setResponses(replica.totals.timed_responses);
    list[i].setNetworkMicros(to_micros(replica.totals.network_time));
    if (!replica.ejection_reason.empty()) list[i].setEjectionReason(replica.ejection_reason);
  }
}

void write_certificates(admin::NodeStatus::Builder status, const certificate_table& table) {
  const auto certificates = table.list();
  const auto now = static_cast<std::int64_t>(runtime::wall_seconds());
  auto list = status.initCertificates(static_cast<capnp::uint>(certificates.size()));
  capnp::uint index = 0;
  for (const auto& [option, validity] : certificates) {
    auto builder = list[index++];
    builder.setOption(option);
    builder.setSecondsLeft(validity.not_after - now);
    builder.setNeedsRenewal(validity.needs_renewal(now));
  }
}

}  // namespace

void admin_service::record_action(std::string target, std::string description) {
  const auto number = actions_.empty() ? 1 : actions_.back().number + 1;
  actions_.push_back({number, runtime::now(), std::move(target), std::move(description)});
  if (actions_.size() > max_actions) actions_.pop_front();
}

void admin_service::write_actions(admin::NodeStatus::Builder status) const {
  auto list = status.initActions(static_cast<capnp::uint>(actions_.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    list[i].setNumber(actions_[i].number);
    list[i].setAgoMicros(to_micros(runtime::now() - actions_[i].time));
    list[i].setService(actions_[i].service);
    list[i].setDescription(actions_[i].description);
  }
}

task<> admin_service::status(context&, StatusParams::Reader, StatusResults::Builder results) {
  auto inbound = co_await await_callback<server::server_actor::report>(
      [this](auto on_result) { node_.server().inspect(std::move(on_result)); });
  const auto outbound = co_await await_callback<router::router_actor::stats_snapshot>(
      [this](auto on_result) { node_.router().collect_stats(std::move(on_result)); });
  auto called = co_await await_callback<std::vector<router::service_snapshot>>(
      [this](auto on_result) { node_.router().collect_service_metrics(std::move(on_result)); });
  const auto loop_lag = co_await await_callback<duration>(
      [this](auto on_result) { node_.gossip().inspect_loop_lag(std::move(on_result)); });
  if (!resource_limits_) resource_limits_.emplace(os::usable_cores(), os::usable_memory());

  auto builder = results.initStatus();
  builder.setEpoch(node_.shared->self.epoch().value);
  builder.setUptimeMicros(to_micros(runtime::now() - node_.started()));
  builder.setCpuMicros(to_micros(os::cpu_time()));
  builder.setCores(static_cast<std::uint32_t>(resource_limits_->first));
  builder.setResidentBytes(os::resident_bytes());
  builder.setMemoryLimitBytes(resource_limits_->second);
  builder.setEventLoopLagMicros(to_micros(loop_lag));
  builder.setInboundConnections(static_cast<std::uint32_t>(inbound.connections.size()));
  builder.setOutboundConnections(static_cast<std::uint32_t>(outbound.connections.size()));
  write_certificates(builder, node_.certificates);
  write_actions(builder);

  std::erase_if(inbound.services, [](const auto& hosted) { return hosted.name == descriptor().service; });
  auto hosted_list = builder.initServices(static_cast<capnp::uint>(inbound.services.size()));
  for (capnp::uint i = 0; i < hosted_list.size(); ++i) {
    write_service(hosted_list[i], inbound.services[i], node_.interface_of(inbound.services[i].name));
    write_actor_totals(hosted_list[i], store_error::hidden);
  }
  std::erase_if(called, [](const auto& snapshot) { return snapshot.service == descriptor().service; });
  auto called_list = builder.initCalledServices(static_cast<capnp::uint>(called.size()));
  for (capnp::uint i = 0; i < called_list.size(); ++i)
    write_called_service(called_list[i], std::move(called[i]));
}

}  // namespace troupe
