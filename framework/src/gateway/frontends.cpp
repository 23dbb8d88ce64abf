#include "gateway/frontends.hpp"

#include <algorithm>
#include <utility>

#include <troupe/sleep.hpp>

#include "net/process.hpp"

namespace troupe::gateway {

namespace {

/// Returns the limit on connections for ports that may use `sixteenths` of the process's file descriptors.
/// The rest is left for cluster connections and files.
std::size_t connection_limit(const options& config, std::size_t sixteenths) {
  return std::clamp<std::size_t>(net::max_descriptors() / 16 * sixteenths, 1, config.max_connections);
}

std::shared_ptr<memory_budget> make_budget(const options& config) {
  return std::make_shared<memory_budget>(config.max_buffer_bytes_per_address, config.max_buffer_bytes);
}

task<> call_when(std::function<bool()> condition, std::function<void()> callback) {
  while (!condition()) co_await sleep(1ms);
  callback();
}

}  // namespace

call_frontend::call_frontend(runtime::actor_runtime& engine, const options& config,
                             const node_interface& node, kj_worker* worker)
    : worker_(worker),
      tasks_(engine.loop(), engine.make_run_queue(), node.make_throttled_log()),
      table_(connection_limit(config, 12)),
      budget_(make_budget(config)),
      schemas_(node, config, tasks_),
      clients_(config, node),
      authenticator_(
          config, node, clients_,
          [worker](const std::string& url, auto on_done) { worker->fetch_url(url, std::move(on_done)); }),
      rpc_(config, node, tasks_, clients_, schemas_),
      routes_(config, node, schemas_, authenticator_, draining_),
      http_(route_set::calls, routes_, tasks_, config, node, table_, budget_),
      acceptor_(engine.loop(), config, table_, node.make_throttled_log(), [this](connection_id id) {
        http_.close_connection(id);
        if (worker_ != nullptr) worker_->close_connection(id);
      }) {
  authenticator_.start(tasks_);
}

void call_frontend::add_port(listening_port port) {
  acceptor_.add_port(std::move(port), [this](route_set routes, accepted_connection accepted) {
    if (routes == route_set::rpc) return worker_->serve_rpc(std::move(accepted), table_, budget_, rpc_);
    http_.serve(std::move(accepted));
  });
}

void call_frontend::drain(std::function<void()> on_drained) {
  const auto scope = tasks_.enter();
  draining_.set();
  http_.drain();
  tasks_.spawn(call_when([this] { return routes_.is_idle(); }, std::move(on_drained)));
}

void call_frontend::close(std::function<void()> on_drained) {
  acceptor_.close();
  http_.reject_calls();
  tasks_.spawn(
      call_when([this] { return routes_.is_idle() && !http_.has_unsent_output(); }, std::move(on_drained)));
}

// The run queue has no pool, so metrics are formatted on this loop. A stuck service may be blocking the pool.
monitoring_frontend::monitoring_frontend(net::event_loop& loop, const options& config,
                                         const node_interface& node, const http_authenticator* authenticator,
                                         listening_port port)
    : tasks_(loop, std::make_shared<runtime::run_queue>(), node.make_throttled_log()),
      table_(connection_limit(config, 1)),
      routes_(node, authenticator, draining_),
      http_(route_set::monitoring, routes_, tasks_, config, node, table_, make_budget(config)),
      acceptor_(loop, config, table_, node.make_throttled_log(),
                [this](connection_id id) { http_.close_connection(id); }) {
  acceptor_.add_port(std::move(port),
                     [this](route_set, accepted_connection accepted) { http_.serve(std::move(accepted)); });
}

void monitoring_frontend::drain() {
  const auto scope = tasks_.enter();
  draining_.set();
}

void monitoring_frontend::close(std::function<void()> on_drained) {
  acceptor_.close();
  http_.drain();
  tasks_.spawn(call_when([this] { return !http_.has_unsent_output(); }, std::move(on_drained)));
}

}  // namespace troupe::gateway
