#include "simulation/call_graph.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "call_graph.troupe.hpp"
#include "testing/simulated_kernel.hpp"

namespace troupe::call_graph {

namespace {

using testing::simulation;

struct user_request {
  const entry_point* entry;
  duration sent_at;
  std::optional<duration> succeeded_at{};
  duration work{0};  // the CPU time of all services
};
using request_log = std::vector<user_request>;

std::string full_name(const std::string& service) { return "graph." + service; }

double share_of_requests(const scenario& graph, const entry_point& entry) {
  double total = 0;
  for (const auto& other : graph.entries) total += other.share;
  return entry.share / total;
}

class vertex_service final : public VertexService {
 public:
  vertex_service(node* host, const service_spec* spec, request_log* requests, std::uint64_t seed)
      : spec_(*spec), requests_(*requests), random_(seed) {
    for (const auto& parallel_callees : spec_.steps)
      for (const auto& callee : parallel_callees)
        callees_.emplace(callee, host->client<Vertex>(full_name(callee)));
  }

  task<> serve(context& ctx, std::uint32_t request) override {
    const duration work_part = draw_work() / (std::ssize(spec_.steps) + 1);
    compute(request, work_part);
    for (const auto& parallel_callees : spec_.steps) {
      std::vector<outcome_call<void>> calls;
      for (const auto& callee : parallel_callees)
        calls.push_back(callees_.at(callee).serve(ctx, request).result());
      const auto replies = co_await when_all(std::move(calls));
      for (const auto& reply : replies)
        if (!reply) co_return ctx.fail(reply.error());
      compute(request, work_part);
    }
  }

 private:
  duration draw_work() {
    const double usual_mean = to_seconds(spec_.work) / (.9 + .1 * spec_.tail_factor);
    return from_seconds(random_.exponential(usual_mean * (random_.below(10) == 0 ? spec_.tail_factor : 1)));
  }
  void compute(std::uint32_t request, duration work) {
    requests_[request].work += work;
    static_cast<testing::simulated_kernel*>(runtime::current_simulation())->scheduler().consume_cpu(work);
  }

  const service_spec& spec_;
  request_log& requests_;
  random_source random_;
  std::map<std::string, troupe::client<Vertex>> callees_;
};

/// Returns all user requests of a run, in the order in which they are to be sent.
request_log plan_requests(const scenario& graph, random_source random) {
  request_log requests;
  for (const auto& entry : graph.entries) {
    const double usual_rate = graph.load * graph.capacity() * share_of_requests(graph, entry);
    for (duration time{0}; time < graph.measured.until;) {
      requests.push_back({&entry, time});
      const double rate = usual_rate * (graph.surge.contains(time) ? entry.surge_factor : 1);
      time += from_seconds(random.exponential(1 / rate));
    }
  }
  std::ranges::stable_sort(requests, {}, &user_request::sent_at);
  return requests;
}

void host_services(simulation& sim, const scenario& graph, request_log& requests) {
  for (const auto& spec : graph.services)
    sim.add(spec.name, spec.replicas, [&](node& host) {
      host.host<vertex_service>({.name = full_name(spec.name)}, &host, &spec, &requests, sim.random());
    });
}

void send_requests(simulation& sim, const scenario& graph, request_log& requests) {
  node& users = sim[sim.add("users", 1, [](node&) {}).front()];
  std::map<const entry_point*, client<Vertex>> stubs;
  for (const auto& entry : graph.entries)
    stubs.emplace(&entry, users.client<Vertex>(full_name(entry.service)));
  const auto elapsed = [&sim, start = sim.now()] { return sim.now() - start; };
  for (std::uint32_t index = 0; index < requests.size(); ++index) {
    user_request& request = requests[index];
    if (const auto delay = request.sent_at - elapsed(); delay > 0s) sim.wait(delay);
    stubs.at(request.entry).serve(index).timeout(graph.timeout).then([&request, elapsed](auto reply) {
      if (reply) request.succeeded_at = elapsed();
    });
  }
  sim.wait(graph.timeout);
}

/// Returns the success rate of the requests that were sent to `entry`, or to any entry point if it is null.
double success_rate(const request_log& requests, period window, const entry_point* entry = nullptr) {
  double sent = 0, succeeded = 0;
  for (const auto& request : requests) {
    if (!window.contains(request.sent_at) || (entry != nullptr && request.entry != entry)) continue;
    ++sent;
    if (request.succeeded_at) ++succeeded;
  }
  return succeeded / sent;
}

duration recovery_time(const scenario& graph, const request_log& requests) {
  // A shorter window would hold too few requests to be reliable.
  constexpr duration window = 1s, stride = 100ms;
  const double usual_rate = success_rate(requests, {graph.measured.from, graph.surge.from});
  duration recovered_at = graph.surge.until;
  for (auto from = graph.surge.until; from + window < graph.measured.until; from += stride)
    if (success_rate(requests, {from, from + window}) < .9 * usual_rate) recovered_at = from + stride;
  return recovered_at - graph.surge.until;
}

measurements measure(const scenario& graph, const request_log& requests) {
  double successes = 0;
  duration total_work{0}, wasted_work{0};
  for (const auto& request : requests) {
    if (request.succeeded_at && graph.measured.contains(*request.succeeded_at)) ++successes;
    if (!graph.measured.contains(request.sent_at)) continue;
    total_work += request.work;
    if (!request.succeeded_at) wasted_work += request.work;
  }
  measurements results{
      .goodput = successes / to_seconds(graph.measured.until - graph.measured.from) / graph.capacity(),
      .wasted_work = to_seconds(wasted_work) / to_seconds(total_work)};
  for (const auto& entry : graph.entries)
    results.lowest_entry_success_rate =
        std::min(results.lowest_entry_success_rate, success_rate(requests, graph.measured, &entry));
  if (graph.surge.until > 0s) results.recovery_seconds = to_seconds(recovery_time(graph, requests));
  return results;
}

}  // namespace

double scenario::capacity() const {
  std::map<std::string, double> calls_per_request;
  for (const auto& entry : entries) calls_per_request[entry.service] += share_of_requests(*this, entry);
  double lowest = std::numeric_limits<double>::infinity();
  for (const auto& spec : services) {
    const double calls = calls_per_request[spec.name];
    for (const auto& parallel_callees : spec.steps)
      for (const auto& callee : parallel_callees) calls_per_request[callee] += calls;
    if (calls > 0) lowest = std::min(lowest, spec.replicas / (calls * to_seconds(spec.work)));
  }
  return lowest;
}

measurements run_scenario(const scenario& graph, std::uint64_t seed) {
  auto requests = plan_requests(graph, random_source(seed));
  const auto record = simulation::run_once({.seed = seed}, [&](simulation& sim) {
    host_services(sim, graph, requests);
    send_requests(sim, graph, requests);
  });
  REQUIRE_MESSAGE(!record.failure, record.failure.value_or(""));
  return measure(graph, requests);
}

}  // namespace troupe::call_graph
