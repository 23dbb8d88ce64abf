#include "gateway/frontends.hpp"

#include <algorithm>
#include <utility>

#include <troupe/sleep.hpp>

#include "net/process.hpp"
#include "runtime/clock.hpp"

namespace troupe::gateway {

namespace {

/// How long a shutdown waits for clients to react: to a GOAWAY, or by reading the last responses.
constexpr duration client_grace_period = 1s;

/// Returns the limit on connections for ports that may use `sixteenths` of the process's file descriptors.
/// The rest is left for cluster connections and files.
std::size_t connection_limit(const options& config, std::size_t sixteenths) {
  return std::clamp<std::size_t>(net::max_descriptors() / 16 * sixteenths, 1, config.max_connections);
}

std::shared_ptr<memory_budget> make_budget(const options& config) {
  return std::make_shared<memory_budget>(config.max_buffer_bytes_per_address, config.max_buffer_bytes);
}

std::function<bool()> flush_condition(const http_server& http) {
  return [&http, grace_end = runtime::now() + client_grace_period] {
    return !http.has_unsent_output() || runtime::now() >= grace_end;
  };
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
  // An HTTP/2 connection closes once its client has seen the GOAWAY. Until then, more requests may be on
  // their way.
  auto is_drained = [this, grace_end = runtime::now() + client_grace_period] {
    return routes_.is_idle() && (!http_.has_http2_connections() || runtime::now() >= grace_end);
  };
  tasks_.spawn(call_when(is_drained, std::move(on_drained)));
}

void call_frontend::close(std::function<void()> on_drained) {
  acceptor_.close();
  http_.reject_calls();
  auto is_drained = [this, is_flushed = flush_condition(http_)] { return routes_.is_idle() && is_flushed(); };
  tasks_.spawn(call_when(is_drained, std::move(on_drained)));
}

// The run queue has no pool, so metrics are formatted on this loop. A stuck service may be blocking the pool.
monitoring_frontend::monitoring_frontend(net::event_loop& loop, const options& config,
                                         const node_interface& node, const http_authenticator* authenticator,
                                         listening_port port)
    : tasks_(loop, std::make_shared<runtime::run_queue>(), node.make_throttled_log()),
      table_(connection_limit(config, 1)),
      routes_(config, node, authenticator, draining_),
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
  tasks_.spawn(call_when(flush_condition(http_), std::move(on_drained)));
}

}  // namespace troupe::gateway
