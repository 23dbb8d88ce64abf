// A test fixture with a server node and a caller node in one process, and helpers that query them.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "core/api/lab.hpp"
#include "support/service_metrics.hpp"

namespace lab {

using namespace troupe;

/// Two nodes that call each other. `server` hosts `lab.Bench`, which `caller` calls. `caller` hosts
/// `lab.Aide`, to which `lab.Bench` makes nested calls.
struct node_pair {
  explicit node_pair(const service_config& config = {},
                     node_options server_options = lab::options_of("server"))
      : server(std::move(server_options)), caller(lab::options_of("caller", {lab::address_of(server)})) {
    lab::host_bench(server, state, config);
    caller.host<lab::aide>({.runs_on = placement::event_loop}, caller.name());
    REQUIRE(eventually([this] {
      return lab::known_replica_count(caller, "lab.Bench") == 1 &&
             lab::known_replica_count(server, "lab.Aide") == 1;
    }));
  }

  std::shared_ptr<lab::bench_state> state = std::make_shared<lab::bench_state>();
  node server;
  node caller;
  client<lab::Bench> bench = caller.client<lab::Bench>();
};

/// Calls `lab.Bench.fail` with `scenario` and returns the error.
inline call_error failure_of(const node_pair& nodes, const char* scenario) {
  const auto reply = nodes.bench.fail(scenario).result().wait();
  REQUIRE_FALSE(reply);
  return reply.error();
}

struct service_counts {
  std::uint64_t requests = 0, rejected = 0, expired = 0, failed = 0, restarts = 0, in_flight = 0;
};

/// Returns the request counters of `lab.Bench` on `server`.
inline service_counts counts_of(const node& server) {
  const auto hosted = troupe::test::service_metrics_of(server, "lab.Bench");
  return {hosted.count("server_admitted_requests"), hosted.count("server_rejected_requests"),
          hosted.count("server_expired_requests"),  hosted.count("server_handler_failures"),
          hosted.count("server_restarts"),          hosted.count("server_requests_in_flight")};
}

/// Starts `count` calls concurrently, waits for all of them, and returns how many succeeded.
template <class MakeCall>
int call_concurrently(int count, MakeCall make_call) {
  std::atomic<int> succeeded{0};
  std::atomic<int> completed{0};
  for (int i = 0; i < count; ++i)
    make_call(i).then([&](auto reply) {
      succeeded += reply ? 1 : 0;
      ++completed;
    });
  REQUIRE(eventually([&] { return completed == count; }));
  return succeeded;
}

}  // namespace lab
