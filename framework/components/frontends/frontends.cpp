#include "frontends/frontends.hpp"

#include <algorithm>
#include <utility>

#include <troupe/timer.hpp>

#include "actors/clock.hpp"
#include "net/process.hpp"

namespace troupe::gateway {

namespace {

/// How long a shutdown waits for clients to react: to a GOAWAY, or by reading the last responses.
constexpr duration client_grace_period = 1s;

/// Returns the limit on connections for ports that may use `sixteenths` of the process's file descriptors.
/// The rest is left for cluster connections and files.
std::size_t connection_limit(const options& config, std::size_t sixteenths, std::size_t loop_count = 1) {
  constexpr std::size_t descriptors_per_loop = 8;  // epoll, the timers, and the first connections to replicas
  const auto total = net::max_descriptors();
  const auto available = total - std::min(total, (loop_count - 1) * descriptors_per_loop);
  return std::clamp<std::size_t>(available / 16 * sixteenths, 1, config.max_connections);
}

std::function<bool()> flush_condition(const http_server& http) {
  return [&http, grace_end = runtime::now() + client_grace_period] {
    return !http.has_unsent_output() || runtime::now() >= grace_end;
  };
}

task<> call_when(std::function<bool()> condition, std::function<void()> callback) {
  co_await sleep(1ms);  // lets the loop read the requests on sockets that it has only just received
  while (!condition()) co_await sleep(1ms);
  callback();
}

}  // namespace

/// The HTTP connections and requests of one event loop. Must be created and destroyed on that loop.
///
/// The first loop calls `drain` and `close`. They travel through the same queue as the sockets that it hands
/// over, so they apply to every connection that it has accepted before.
class call_frontend::http_loop {
 public:
  http_loop(call_frontend& owner, net::event_loop& loop)
      : tasks_(loop, owner.engine_.make_run_queue(&loop), owner.port_.log_internal_error),
        routes_(owner.config_, owner.node_, owner.port_, owner.schemas_, owner.authenticator_,
                owner.dashboard_, draining_),
        http_(owner.port_, routes_, tasks_, owner.config_, owner.node_) {}
  ~http_loop() { tasks_.stop(); }

  http_server& server() { return http_; }

  void drain(const std::function<void()>& on_drained) {
    tasks_.dispatch([this, on_drained] {
      draining_.set();
      http_.drain();
      // An HTTP/2 connection closes once its client has seen the GOAWAY. Until then, more requests may be on
      // their way.
      auto is_drained = [this, grace_end = runtime::now() + client_grace_period] {
        return routes_.is_idle() && (!http_.has_http2_connections() || runtime::now() >= grace_end);
      };
      tasks_.spawn(call_when(is_drained, on_drained));
    });
  }

  void close(const std::function<void()>& on_drained) {
    tasks_.dispatch([this, on_drained] {
      http_.reject_calls();
      auto is_drained = [this, is_flushed = flush_condition(http_)] {
        return routes_.is_idle() && is_flushed();
      };
      tasks_.spawn(call_when(is_drained, on_drained));
    });
  }

 private:
  executor tasks_;
  async_event draining_;
  call_routes routes_;
  http_server http_;
};

call_frontend::call_frontend(runtime::actor_runtime& engine, const options& config,
                             const node_interface& node, kj_worker* worker, dashboard_backend* dashboard)
    : engine_(engine),
      config_(config),
      node_(node),
      worker_(worker),
      dashboard_(dashboard),
      port_(route_set::calls, config, node, connection_limit(config, 12, engine.loop_count())),
      tasks_(engine.loop(), engine.make_run_queue(&engine.loop()), node.make_throttled_log()),
      schemas_(node, config, tasks_),
      clients_(config, node),
      authenticator_(config, node, clients_),
      rpc_(config, node, tasks_, clients_, schemas_),
      acceptor_(engine.loop(), config, port_.connections, node.make_throttled_log(),
                [this](connection_id id) {
                  for (const auto& loop : loops_) loop->server().close_connection(id);
                  if (worker_ != nullptr) worker_->close_connection(id);
                }) {
  authenticator_.start(tasks_);
}

call_frontend::~call_frontend() { tasks_.stop(); }

void call_frontend::add_loop() {
  loops_.push_back(std::make_unique<http_loop>(*this, engine_.loop(loops_.size())));
}

void call_frontend::remove_last_loop() { loops_.pop_back(); }

void call_frontend::add_port(listening_port port) {
  acceptor_.add_port(std::move(port), [this](route_set routes, accepted_connection accepted) {
    if (routes == route_set::rpc)
      return worker_->serve_rpc(std::move(accepted), port_.connections, port_.limits, rpc_);
    least_loaded_server().serve(std::move(accepted));
  });
}

// On a tie, the last loop wins, because the first one has other work.
http_server& call_frontend::least_loaded_server() const {
  auto* best = &loops_.front()->server();
  for (const auto& loop : loops_)
    if (loop->server().connection_count() <= best->connection_count()) best = &loop->server();
  return *best;
}

void call_frontend::drain(completion_group& drained) {
  for (const auto& loop : loops_) loop->drain(drained.add());
}

void call_frontend::close(completion_group& closed) {
  acceptor_.close();
  for (const auto& loop : loops_) loop->close(closed.add());
}

// The run queue has no pool, so metrics are formatted on this loop. A stuck service may be blocking the pool.
monitoring_frontend::monitoring_frontend(net::event_loop& loop, const options& config,
                                         const node_interface& node, const http_authenticator* authenticator,
                                         listening_port port)
    : tasks_(loop, runtime::run_queue::make(loop), node.make_throttled_log()),
      port_(route_set::monitoring, config, node, connection_limit(config, 1)),
      routes_(node, authenticator, draining_),
      http_(port_, routes_, tasks_, config, node),
      acceptor_(loop, config, port_.connections, node.make_throttled_log(),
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
