// A service whose hooks and handler are functions that a test supplies.
#pragma once

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "lifecycle.troupe.hpp"

namespace lifecycle {

using namespace std::chrono_literals;
using troupe::context;
using troupe::task;
using troupe::testing::simulation;

inline task<> do_nothing(context&) { co_return; }
inline task<> hang(context&) { co_await std::suspend_always(); }

/// The behavior of a `scripted_worker`, and what it has done.
struct script {
  troupe::task_function on_start = do_nothing, on_stop = do_nothing, on_request = do_nothing;
  int starts = 0, requests = 0;
  std::vector<std::string> events;
  troupe::timer_handle timer;
};

class plain_worker : public WorkerService {
 public:
  explicit plain_worker(script* plan) : plan_(*plan) {}

  task<> work(context& ctx, std::uint32_t millis) override {
    ++plan_.requests;
    co_await ctx.sleep(std::chrono::milliseconds(millis));
    co_await plan_.on_request(ctx);
  }

 protected:
  script& plan_;
};

class scripted_worker final : public plain_worker {
 public:
  using plain_worker::plain_worker;

 private:
  task<> on_start(context& ctx) override { return ++plan_.starts, plan_.on_start(ctx); }
  task<> on_stop(context& ctx) override { return plan_.on_stop(ctx); }
};

inline void check_simulation(const simulation::test& test) {
  const auto result = troupe::testing::simulate(2, test);
  INFO(result);
  CHECK(result);
}

inline bool logged(const simulation& sim, const std::string& text) {
  return sim.log().find(text) != std::string::npos;
}

}  // namespace lifecycle
