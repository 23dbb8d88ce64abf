#include "gateway/call_port.hpp"

#include <functional>
#include <utility>

#include <troupe/synchronization.hpp>

#include "actors/actor_runtime.hpp"
#include "gateway/http/routes.hpp"

namespace troupe::gateway {

/// The HTTP connections and requests of one event loop. Must be created and destroyed on that loop.
///
/// The first loop calls `drain` and `close`. They travel through the same queue as the sockets that it hands
/// over, so they apply to every connection that it has accepted before.
class call_port::http_loop {
 public:
  http_loop(call_port& owner, net::event_loop& loop)
      : tasks_(loop, owner.engine_.make_run_queue(&loop), owner.port_.log_internal_error),
        routes_(owner.port_, http_, owner.node_, owner.schemas_, owner.authenticator_, owner.dashboard_,
                draining_),
        http_(owner.port_, tasks_, [this](http::client_request& request) { return routes_.serve(request); }) {
  }
  ~http_loop() { tasks_.stop(); }

  http::request_server& server() { return http_; }

  void drain(const std::function<void()>& on_drained) {
    tasks_.dispatch([this, on_drained] {
      draining_.set();
      http_.drain(on_drained);
    });
  }

  void close(const std::function<void()>& on_closed) {
    tasks_.dispatch([this, on_closed] { http_.close(on_closed); });
  }

 private:
  http::executor tasks_;
  async_event draining_;
  call_routes routes_;
  http::request_server http_;
};

call_port::call_port(managed_node& host, const options& config, const node_interface& node,
                     dashboard_backend* dashboard)
    : engine_(host.shared->engine),
      node_(node),
      dashboard_(dashboard),
      port_("gateway", host, config, http::connection_limit(config, 12, engine_.loop_count())),
      tasks_(engine_.loop(), engine_.make_run_queue(&engine_.loop()), port_.make_log()),
      schemas_(node, port_.config, tasks_),
      authenticator_(port_.config, node) {
  authenticator_.start(tasks_);
  if (port_.certificate) tasks_.spawn(port_.certificate->run());
}

call_port::~call_port() { tasks_.stop(); }

void call_port::collect_metrics(metric_set& metrics) const {
  using enum metric_kind;
  const std::string name = port_.config.is_outbound ? "outbound" : "listen";
  port_.metrics.collect(metrics, name);
  add_metrics(
      metrics, {{"port", name}},
      {{gauge, "gateway_connections_limit", port_.connections.capacity(), "The limit on HTTP connections"},
       {gauge, "gateway_streams", port_.limits.open_streams(), "Open streaming calls"},
       {gauge, "gateway_streams_limit", port_.limits.max_streams(), "The limit on streaming calls"}});
}

void call_port::add_loop() {
  loops_.push_back(std::make_unique<http_loop>(*this, engine_.loop(loops_.size())));
}

void call_port::remove_last_loop() { loops_.pop_back(); }

void call_port::open(net::owned_fd socket) {
  acceptor_.emplace(
      engine_.loop(), port_, std::move(socket),
      [this](http::accepted_connection accepted) { least_loaded_server().serve(std::move(accepted)); },
      [this](http::connection_id id) {
        for (const auto& loop : loops_) loop->server().close_connection(id);
      });
}

// On a tie, the last loop wins, because the first one has other work.
http::request_server& call_port::least_loaded_server() const {
  auto* best = &loops_.front()->server();
  for (const auto& loop : loops_)
    if (loop->server().connection_count() <= best->connection_count()) best = &loop->server();
  return *best;
}

void call_port::drain(http::completion_group& drained) {
  if (acceptor_) acceptor_->drain();
  for (const auto& loop : loops_) loop->drain(drained.add());
}

void call_port::close(http::completion_group& closed) {
  acceptor_.reset();
  for (const auto& loop : loops_) loop->close(closed.add());
}

}  // namespace troupe::gateway
