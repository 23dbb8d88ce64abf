#include "telemetry/exporters/metrics.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include "runtime/clock.hpp"

namespace troupe {

namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;
using families = std::vector<MetricFamily>;
using labels = std::vector<ClientMetric::Label>;

/// What the parts say of themselves at one moment.
struct reports {
  server::server_actor::report served;
  router::router_actor::report called;
  std::vector<router::service_account> calls;
  membership::gossip_actor::report gossip;
  event_counts own;
  net::event_loop::traffic carried;
  duration loop_delay{0};
};

// --- One family -----------------------------------------------------------------------------------------

MetricFamily gauge(const std::string& name, std::string help) {
  return {"troupe_" + name, std::move(help), MetricType::Gauge, {}};
}
/// `name` without its _total.
MetricFamily counter(const std::string& name, std::string help) {
  return {"troupe_" + name + "_total", std::move(help), MetricType::Counter, {}};
}
MetricFamily histogram(const std::string& name, std::string help) {
  return {"troupe_" + name, std::move(help), MetricType::Histogram, {}};
}

template <class Number>
void add(MetricFamily& to, labels of, Number value) {
  ClientMetric one;
  one.label = std::move(of);
  (to.type == MetricType::Counter ? one.counter.value : one.gauge.value) = static_cast<double>(value);
  to.metric.push_back(std::move(one));
}

void add_times(MetricFamily& to, labels of, const method_totals& from) {
  ClientMetric one;
  one.label = std::move(of);
  auto& shown = one.histogram;
  shown.sample_sum = to_seconds(from.total);
  for (std::size_t i = 0; i < from.took.size(); ++i) {
    shown.sample_count += from.took[i];
    const bool is_last = i == method_totals::bounds.size();
    shown.bucket.push_back({shown.sample_count, is_last ? std::numeric_limits<double>::infinity()
                                                        : to_seconds(method_totals::bounds[i])});
  }
  to.metric.push_back(std::move(one));
}

/// Calls as one of their sides sees them: how they ended, and how long they took.
struct sides_view {
  MetricFamily ended, took;

  void add(const std::string& service, const std::string& method, const method_totals& from) {
    for (std::size_t i = 0; i < from.ended.size(); ++i)
      if (from.ended[i] > 0)
        troupe::add(ended,
                    {{"service", service}, {"method", method}, {"code", to_string(static_cast<code>(i))}},
                    from.ended[i]);
    if (from.took != decltype(from.took){}) add_times(took, {{"service", service}, {"method", method}}, from);
  }
};

/// "gossip_pings": "Gossip pings".
std::string words_of(std::string name) {
  std::replace(name.begin(), name.end(), '_', ' ');
  name[0] = static_cast<char>(name[0] - 'a' + 'A');
  return name;
}

// --- What belongs together --------------------------------------------------------------------------------

families of_calls(const std::vector<router::service_account>& from) {
  sides_view calls{counter("client_calls", "Calls by this node, by how they ended"),
                   histogram("client_call_duration_seconds", "From a call's start to its end")};
  auto attempts = counter("client_attempts", "Attempts at replicas, by what became of them");
  auto waiting = gauge("client_attempts_in_flight", "Attempts that a replica has not answered yet");
  auto under_way = gauge("client_calls_in_flight", "Calls under way");
  auto budget = gauge("client_retry_budget", "How many further attempts the service's calls may make now");
  auto ejections = counter("client_ejections", "How often a replica was left out for its failures");
  for (const auto& service : from) {
    const ClientMetric::Label which{"service", service.service};
    for (const auto& each : service.methods)
      calls.add(service.service, each.name.empty() ? std::to_string(each.method) : each.name, each);
    for (const auto& replica : service.replicas) {
      const ClientMetric::Label there{"replica", replica.name};
      add(waiting, {which, there}, replica.in_flight);
      for (std::size_t i = 0; i < replica.attempts.size(); ++i)
        if (replica.attempts[i] > 0)
          add(attempts,
              {which, there, {"outcome", std::string(to_string(static_cast<retry::attempt_outcome>(i)))}},
              replica.attempts[i]);
    }
    add(under_way, {which}, service.calls);
    add(budget, {which}, service.retry_budget);
    add(ejections, {which}, service.ejections);
  }
  return {std::move(calls.ended), std::move(calls.took), std::move(attempts), std::move(waiting),
          std::move(under_way),   std::move(budget),     std::move(ejections)};
}

families of_services(const server::server_actor::report& from, const managed_node& of) {
  sides_view requests{counter("server_requests", "Requests to this node, by how they were answered"),
                      histogram("server_request_duration_seconds",
                                "From a request's arrival to its answer, of those that were executed")};
  auto in_flight = gauge("server_requests_in_flight", "Requests let in and not yet answered");
  auto limit = gauge("server_requests_limit", "The limit on requests in flight: hosting.max_in_flight");
  auto queued = gauge("server_requests_queued", "Requests in flight that have not started");
  auto congested = gauge("server_congested", "1 while overload control is acting on the queue");
  auto rejected = counter("server_rejected_requests", "Requests that were rejected unexecuted, by reason");
  auto overdue = gauge("server_requests_overdue", "Handlers that are busy beyond their deadline");
  auto streams = gauge("server_streams", "Answers by streams that have not ended");
  auto queue = gauge("server_queue_delay_seconds", "How long requests lately waited for their turn");
  auto redirected = counter("server_redirected_requests", "Sent back to callers that know a better replica");
  auto restarts = counter("server_restarts", "How often the service died and was started again");
  for (const auto& service : from.services) {
    const labels which{{"service", service.name}};
    const auto* const interface = of.interface_of(service.name);
    for (const auto& each : service.methods) {
      const auto* const method = interface != nullptr ? interface->find_by_number(each.method) : nullptr;
      requests.add(service.name, method != nullptr ? std::string(method->name) : "unknown", each);
    }
    add(in_flight, which, service.in_flight);
    add(limit, which, service.limit);
    add(queued, which, service.queued);
    add(congested, which, service.congested ? 1 : 0);
    for (std::size_t i = 0; i < admission::reject_reason_count; ++i) {
      const std::string reason(to_string(static_cast<admission::reject_reason>(i)));
      add(rejected, {{"service", service.name}, {"reason", reason}}, service.counted.rejected[i].count);
    }
    add(overdue, which, service.overdue);
    add(streams, which, service.streams);
    add(queue, which, to_seconds(service.queue_delay));
    add(redirected, which, service.counted.redirected);
    add(restarts, which, service.restarts);
  }
  return {std::move(requests.ended), std::move(requests.took), std::move(in_flight), std::move(limit),
          std::move(overdue),        std::move(streams),       std::move(queue),     std::move(redirected),
          std::move(restarts),       std::move(queued),        std::move(congested), std::move(rejected)};
}

families of_actors(const server::server_actor::report& from, const managed_node& of) {
  using virtual_actors::totals;
  families all;
  const auto tell = [&](MetricFamily family, std::uint64_t totals::*what) {
    for (const auto& service : from.services)
      if (const auto port = of.find_virtual_actors(service.name))
        add(family, {{"service", service.name}}, port->counted().*what);
    all.push_back(std::move(family));
  };
  tell(gauge("actors", "Virtual actors in this node's memory"), &totals::live);
  tell(gauge("actor_bytes", "What their objects, keys and states take"), &totals::bytes);
  tell(gauge("actor_shards", "Shards of keys that this node holds, of 1024"), &totals::shards);
  tell(counter("actor_activations", "Virtual actors that were made"), &totals::activations);
  tell(counter("actor_saves", "States that were committed"), &totals::saves);
  tell(counter("actor_save_conflicts", "Saves refused as another owner had saved"), &totals::save_conflicts);
  tell(counter("actor_failed_saves", "Saves at which the store failed"), &totals::failed_saves);
  tell(counter("actor_reminders", "Reminders that were fired"), &totals::reminders);
  tell(counter("actor_handoffs", "Actors that left for another replica"), &totals::handoffs);
  tell(counter("actor_redirected_requests", "Calls for keys that this node did not answer for"),
       &totals::redirected);
  return all;
}

families of_cluster(const reports& from) {
  auto members = gauge("members", "Nodes of the cluster as this one sees them");
  for (const auto state : {membership::state::alive, membership::state::suspect, membership::state::dead,
                           membership::state::left})
    add(members, {{"state", std::string(to_string(state))}},
        std::count_if(from.gossip.members.begin(), from.gossip.members.end(),
                      [&](const auto& each) { return each.state == state; }));
  auto links = gauge("connections", "Connections to other nodes");
  auto queued = gauge("connection_queued_bytes", "Bytes that wait to be written to links");
  const auto add_links = [&](const char* direction, const std::vector<runtime::connection_stats>& all) {
    std::uint64_t bytes = 0;
    for (const auto& each : all) bytes += each.queued_bytes;
    add(links, {{"direction", direction}}, all.size());
    add(queued, {{"direction", direction}}, bytes);
  };
  add_links("out", from.called.links);
  add_links("in", from.served.links);
  auto carried = counter("connection_bytes", "Bytes over links");
  add(carried, {{"direction", "out"}}, from.carried.sent);
  add(carried, {{"direction", "in"}}, from.carried.received);
  return {std::move(members), std::move(links), std::move(queued), std::move(carried)};
}

families of_node(const reports& from, const managed_node& of) {
  auto build = gauge("build_info", "Which release this is");
  add(build, {{"version", TROUPE_VERSION}}, 1);
  auto up = gauge("uptime_seconds", "Since the node's start");
  add(up, {}, to_seconds(runtime::now() - of.started()));
  auto delay = gauge("event_loop_delay_seconds", "How long this scrape waited for the event loop");
  add(delay, {}, to_seconds(from.loop_delay));
  families all{std::move(build), std::move(up), std::move(delay)};
  for (const auto& [name, value] : from.own) add(all.emplace_back(gauge(name, words_of(name))), {}, value);
  for (const auto* list : {&from.served.counted, &from.called.counted, &from.gossip.counted})
    for (const auto& [name, value] : *list) add(all.emplace_back(counter(name, words_of(name))), {}, value);
  return all;
}

std::string write(const reports& from, const managed_node& of) {
  families all;
  for (auto part : {of_node(from, of), of_cluster(from), of_services(from.served, of),
                    of_actors(from.served, of), of_calls(from.calls)})
    std::move(part.begin(), part.end(), std::back_inserter(all));
  std::erase_if(all, [](const auto& each) { return each.metric.empty(); });
  return prometheus::TextSerializer().Serialize(all);
}

}  // namespace

void ask_metrics(managed_node& of, std::function<void(std::function<std::string()>)> told) {
  const auto seen = std::make_shared<reports>();
  const auto finish = [&of, seen, told = std::move(told)](const membership::gossip_actor::report& gossip) {
    seen->gossip = gossip;
    of.count(seen->own);
    seen->carried = of.shared->engine.loop().carried();
    told([&of, seen] { return write(*seen, of); });
  };
  const auto asked = runtime::now();
  of.server().inspect([&of, seen, asked, finish](server::server_actor::report served) {
    seen->loop_delay = runtime::now() - asked;
    seen->served = std::move(served);
    of.router().inspect([&of, seen, finish](router::router_actor::report called) {
      seen->called = std::move(called);
      of.router().account([&of, seen, finish](std::vector<router::service_account> calls) {
        seen->calls = std::move(calls);
        of.gossip().inspect(finish);
      });
    });
  });
}

}  // namespace troupe
