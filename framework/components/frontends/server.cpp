#include "frontends/server.hpp"

#include <algorithm>
#include <functional>
#include <future>
#include <stdexcept>
#include <utility>

#include "actors/clock.hpp"
#include "frontends/completion_group.hpp"

namespace troupe::gateway {

namespace {

/// Runs `work` on `loop`, and blocks until it has returned. Rethrows a `std::runtime_error` that it throws.
void run_and_wait(net::event_loop& loop, const std::function<void()>& work) {
  const auto finished = std::make_shared<std::promise<result<void>>>();
  auto outcome = finished->get_future();
  loop.post([&work, finished] {
    try {
      work();
      finished->set_value({});
    } catch (const std::runtime_error& failure) {
      finished->set_value({code::unavailable, failure.what()});
    }
  });
  if (const auto status = outcome.get(); !status) throw std::runtime_error(status.error().message);
}

}  // namespace

server::server(std::vector<listening_port> ports, options config, node_interface node,
               telemetry::trace_export_settings tracing, runtime::actor_runtime& engine)
    : config_(std::move(config)), node_(std::move(node)), engine_(engine) {
  try {
    if (!tracing.url.empty()) traces_ = std::make_unique<telemetry::trace_export>(std::move(tracing));
    start(std::move(ports));
  } catch (...) {
    stop(duration{0});
    throw;
  }
}

void server::start(std::vector<listening_port> ports) {
  for (const auto& port : ports) addresses_.emplace(port.routes, port.socket.bound);
  if (addresses_.contains(route_set::rpc)) worker_ = std::make_unique<kj_worker>(config_, node_);
  if (config_.dashboard && addresses_.contains(route_set::calls))
    monitor_ = std::make_unique<dashboard::cluster_monitor>(node_);
  if (addresses_.contains(route_set::calls) || addresses_.contains(route_set::rpc)) create_call_frontend();
  for (auto& port : ports) {
    if (port.routes != route_set::monitoring) {
      run_and_wait(engine_.loop(), [&] { calls_->add_port(std::move(port)); });
      continue;
    }
    monitoring_loop_ = std::make_unique<net::event_loop>();
    run_and_wait(*monitoring_loop_, [&] {
      monitoring_ = std::make_unique<monitoring_frontend>(
          *monitoring_loop_, config_, node_, calls_ ? &calls_->authenticator() : nullptr, std::move(port));
    });
  }
}

void server::create_call_frontend() {
  run_and_wait(engine_.loop(), [&] {
    calls_ = std::make_unique<call_frontend>(engine_, config_, node_, worker_.get(), monitor_.get());
  });
  if (!addresses_.contains(route_set::calls)) return;
  while (calls_->loop_count() < engine_.loop_count())
    run_and_wait(engine_.loop(calls_->loop_count()), [&] { calls_->add_loop(); });
}

void server::destroy_call_frontend() {
  while (calls_->loop_count() > 0)
    run_and_wait(engine_.loop(calls_->loop_count() - 1), [&] { calls_->remove_last_loop(); });
  run_and_wait(engine_.loop(), [&] { calls_ = nullptr; });
}

void server::drain(duration timeout) {
  const auto deadline = runtime::now() + timeout;
  completion_group drained;
  if (monitoring_) run_and_wait(*monitoring_loop_, [&] { monitoring_->drain(); });
  if (worker_) worker_->drain(calls_->limits(), drained.add());
  if (calls_) run_and_wait(engine_.loop(), [&] { calls_->drain(drained); });
  drained.wait_until(deadline);
}

void server::stop(duration timeout) {
  const auto deadline = runtime::now() + timeout;
  completion_group closed;
  if (calls_) run_and_wait(engine_.loop(), [&] { calls_->close(closed); });
  if (monitoring_) run_and_wait(*monitoring_loop_, [&] { monitoring_->close(closed.add()); });
  closed.wait_until(deadline);

  // The monitoring port and the worker use parts of `calls_`, so they end first.
  if (monitoring_) run_and_wait(*monitoring_loop_, [&] { monitoring_ = nullptr; });
  if (monitoring_loop_) monitoring_loop_->stop();
  if (worker_) worker_->stop();
  if (traces_) traces_->stop(std::max<duration>(deadline - runtime::now(), 0s));
  if (calls_) destroy_call_frontend();
  monitor_ = nullptr;
}

}  // namespace troupe::gateway
