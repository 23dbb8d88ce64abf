// Two nodes of one process, of which one serves and one calls, and what tests ask of them.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "api/lab.hpp"

namespace lab {

using namespace troupe;

/// One node that serves, one that calls, and an aide on the caller's.
struct duo {
  explicit duo(const service_config& how = {}, node_options serving = lab::options_of("server"))
      : server(std::move(serving)), caller(lab::options_of("caller", {lab::address_of(server)})) {
    lab::host_bench(server, told, how);
    caller.host<lab::aide>({.runs_on = placement::event_loop}, caller.name());
    REQUIRE(eventually([this] {
      return lab::servers_known(caller, "lab.Bench") == 1 && lab::servers_known(server, "lab.Aide") == 1;
    }));
  }

  std::shared_ptr<lab::notes> told = std::make_shared<lab::notes>();
  node server;
  node caller;
  client<lab::Bench> bench = caller.client<lab::Bench>();
};

inline std::string text(capnp::Text::Reader what) { return {what.begin(), what.size()}; }

inline call_error failure_of(const duo& with, const char* how) {
  const auto reply = with.bench.fail(how).wait();
  REQUIRE_FALSE(reply);
  return reply.error();
}

struct service_counts {
  std::uint64_t requests = 0, refused = 0, expired = 0, failed = 0, restarts = 0, in_flight = 0;
};

inline service_counts counts_of(const node& of) {
  const auto reply = of.client<admin::Admin>().services().to_node(of.self().node).wait();
  REQUIRE(reply);
  for (const auto each : reply->getServices())
    if (each.getName() == "lab.Bench")
      return {each.getRequests(), each.getRejected(), each.getExpired(),
              each.getFailed(),   each.getRestarts(), each.getInFlight()};
  FAIL("the node does not serve it");
  return {};
}

/// `count` calls at once; how many of them succeeded.
template <class Make>
int at_once(int count, Make make) {
  std::atomic<int> good{0};
  std::atomic<int> back{0};
  for (int i = 0; i < count; ++i)
    make(i).then([&](auto reply) {
      good += reply ? 1 : 0;
      ++back;
    });
  REQUIRE(eventually([&] { return back == count; }));
  return good;
}

}  // namespace lab
