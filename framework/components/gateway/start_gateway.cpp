// The entry point of `troupe::gateway`, which lets clients without a Troupe library call services over HTTP
// or gRPC.
//
// The gateway sends calls through its node like any other client, so load balancing, retries and deadlines
// work the same way. It fetches service schemas from the replicas at run time, and needs no generated code.
// See framework/docs/guides/http-gateway.md.
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

#include "gateway/http/routes.hpp"
#include "http/port/acceptor.hpp"
#include "http/port/loop_control.hpp"
#include "node/admin/http_extensions.hpp"
#include "node/config/missing_component.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"

namespace troupe::gateway {

namespace {

/// What all event loops share: the limits, the schemas and the credentials. Must be created and destroyed on
/// the first loop.
struct call_port : http::port_state {
  /// Throws `std::runtime_error` if a configured file is invalid.
  call_port(managed_node& host, const options& port_config, runtime::actor_runtime& engine)
      : port_state("gateway", host, port_config,
                   http::connection_limit(port_config, 12, engine.loop_count())),
        tasks(engine.loop(), engine.make_run_queue(&engine.loop()), make_log()) {
    callers.start(tasks);
    if (certificate) tasks.spawn(certificate->run());
  }
  ~call_port() { tasks.stop(); }

  http::executor tasks;  // loads credentials
  schema_cache schemas{*this};
  http_authenticator callers{*this};
};

/// The HTTP connections and requests of one event loop. Must be created and destroyed on that loop.
struct http_loop {
  http_loop(call_port& port, dashboard_backend* dashboard, net::event_loop& loop)
      : tasks(loop, port.node.shared->engine.make_run_queue(&loop), port.log_internal_error),
        routes(port, requests, port.schemas, port.callers, dashboard, draining),
        requests(port, tasks, [this](http::client_request& request) { return routes.serve(request); }) {}
  ~http_loop() { tasks.stop(); }

  http::executor tasks;
  async_event draining;
  call_routes routes;
  http::request_server requests;
};

/// Returns null if the gateway has no dashboard.
std::unique_ptr<dashboard_backend> make_dashboard(const options& config, managed_node& node) {
  if (start_dashboard != nullptr) return config.dashboard.value_or(true) ? start_dashboard(node) : nullptr;
  if (!config.dashboard.value_or(false)) return nullptr;
  throw std::runtime_error(missing_component_message("the option gateway.dashboard", "dashboard"));
}

/// Starts and stops the port and the dashboard. The node's first event loop accepts the connections, and
/// hands each of them, before TLS, to the loop that has the fewest.
///
/// Its functions block, so they must not be called on an event loop.
class gateway_extension final : public node_extension {
 public:
  gateway_extension(managed_node& node, const options& config)
      : engine_(node.shared->engine), dashboard_(make_dashboard(config, node)) {
    http::run_and_wait(engine_.loop(), [&] { port_ = std::make_unique<call_port>(node, config, engine_); });
  }
  ~gateway_extension() override { stop(duration{0}); }

  void open(net::owned_fd socket) {
    while (loops_.size() < engine_.loop_count()) {
      auto& loop = engine_.loop(loops_.size());
      http::run_and_wait(
          loop, [&] { loops_.push_back(std::make_unique<http_loop>(*port_, dashboard_.get(), loop)); });
    }
    const auto serve = [this](http::accepted_connection accepted) {
      least_loaded_server().serve(std::move(accepted));
    };
    const auto evict = [this](http::connection_id id) {
      for (const auto& loop : loops_) loop->requests.close_connection(id);
    };
    http::run_and_wait(engine_.loop(),
                       [&] { acceptor_.emplace(engine_.loop(), *port_, std::move(socket), serve, evict); });
  }

  void collect_metrics(metric_set& metrics) const override {
    const std::lock_guard lock(port_mutex_);
    if (!port_) return;
    using enum metric_kind;
    const std::string name = port_->config.is_outbound ? "outbound" : "listen";
    port_->metrics.collect(metrics, name);
    add_metrics(
        metrics, {{"port", name}},
        {{gauge, "gateway_connections_limit", port_->connections.capacity(), "The limit on HTTP connections"},
         {gauge, "gateway_streams", port_->limits.open_streams(), "Open streaming calls"},
         {gauge, "gateway_streams_limit", port_->limits.max_streams(), "The limit on streaming calls"}});
  }

  // The first loop passes on a drain and a stop through the same queues as the sockets, so both apply to
  // every connection that it has accepted before.
  void drain(duration timeout) override {
    const auto deadline = runtime::now() + timeout;
    http::completion_group drained;
    http::run_and_wait(engine_.loop(), [&] {
      if (acceptor_) acceptor_->drain();
      for (const auto& loop : loops_)
        loop->tasks.dispatch([&target = *loop, on_drained = drained.add()] {
          target.draining.set();
          target.requests.drain(on_drained);
        });
    });
    drained.wait_until(deadline);
  }

  void stop(duration timeout) override {
    if (!port_) return;
    const auto deadline = runtime::now() + timeout;
    http::completion_group closed;
    http::run_and_wait(engine_.loop(), [&] {
      acceptor_.reset();
      for (const auto& loop : loops_)
        loop->tasks.dispatch(
            [&target = *loop, on_closed = closed.add()] { target.requests.close(on_closed); });
    });
    closed.wait_until(deadline);
    while (!loops_.empty()) http::run_and_wait(loops_.back()->tasks.loop(), [this] { loops_.pop_back(); });
    http::run_and_wait(engine_.loop(), [this] {
      const std::lock_guard lock(port_mutex_);
      port_ = nullptr;
    });
    dashboard_ = nullptr;
  }

 private:
  // On a tie, the last loop wins, because the first one has other work.
  http::request_server& least_loaded_server() const {
    auto* best = &loops_.front()->requests;
    for (const auto& loop : loops_)
      if (loop->requests.connection_count() <= best->connection_count()) best = &loop->requests;
    return *best;
  }

  runtime::actor_runtime& engine_;
  std::unique_ptr<dashboard_backend> dashboard_;
  std::unique_ptr<call_port> port_;
  mutable std::mutex port_mutex_;  // keeps `stop` from destroying the port during a scrape
  std::vector<std::unique_ptr<http_loop>> loops_;
  std::optional<http::acceptor> acceptor_;
};

}  // namespace

}  // namespace troupe::gateway

std::unique_ptr<troupe::node_extension> troupe::start_gateway(managed_node& node,
                                                              net::listening_socket socket,
                                                              const gateway::options& config) {
  auto extension = std::make_unique<gateway::gateway_extension>(node, config);
  extension->open(std::move(socket.fd));
  return extension;
}
