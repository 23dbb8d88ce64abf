#include "gateway/server.hpp"

#include <csignal>
#include <exception>
#include <future>
#include <stdexcept>
#include <utility>

#include <capnp/common.h>
#include <kj/async-io.h>
#include <kj/compat/http.h>

#include <troupe/detail/wire/kj_errors.hpp>

#include "gateway/acceptor.hpp"
#include "gateway/capnp_rpc/rpc_protocol.hpp"
#include "gateway/http/http_protocol.hpp"
#include "gateway/schema_cache.hpp"
#include "gateway/shutdown_signal.hpp"
#include "gateway/tls_protocol.hpp"
#include "gateway/trace_export.hpp"
#include "os/thread.hpp"

namespace troupe::gateway {

namespace {

/// How long `stop` waits for the last responses to health checks and metrics scrapes.
constexpr auto close_timeout = 1 * kj::SECONDS;

/// Creates the KJ event loop. KJ makes the whole process ignore SIGPIPE, and child processes started by a
/// service would inherit that. This function therefore restores the program's own handling of SIGPIPE, and
/// blocks the signal on the current thread instead.
kj::AsyncIoContext create_event_loop() {
  sigset_t broken_pipe;
  ::sigemptyset(&broken_pipe);
  ::sigaddset(&broken_pipe, SIGPIPE);
  ::pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
  struct sigaction previous_action {};
  ::sigaction(SIGPIPE, nullptr, &previous_action);
  auto io = kj::setupAsyncIo();
#if CAPNP_VERSION >= 1'000'000
  // KJ 1.0 and later set SIGPIPE to SIG_IGN, but do so only once per process. If the default action were
  // restored here, SIGPIPE would kill a program that later creates its own KJ event loop. Install an empty
  // handler instead, which child processes do not inherit.
  if (previous_action.sa_handler == SIG_DFL) previous_action.sa_handler = [](int) {};
#endif
  ::sigaction(SIGPIPE, &previous_action, nullptr);
  return io;
}

}  // namespace

server::server(std::vector<listening_port> ports, options config, node_interface node)
    : config_(std::move(config)), node_(std::move(node)) {
  for (const auto& port : ports) addresses_.emplace(port.routes, port.socket.bound);
  std::promise<void> ready;
  thread_ = os::start_thread("gateway thread", [this, &ready, ports = std::move(ports)]() mutable {
    bool is_running = false;
    try {
      run(std::move(ports), [&] {
        is_running = true;
        ready.set_value();
      });
    } catch (const kj::Exception& failure) {
      if (is_running) throw;
      ready.set_exception(std::make_exception_ptr(
          std::runtime_error("cannot start the gateway: " + wire::describe_exception(failure))));
    } catch (const std::runtime_error&) {  // a configured file is invalid
      if (is_running) throw;
      ready.set_exception(std::current_exception());
    }
  });
  try {
    ready.get_future().get();
  } catch (...) {
    thread_.join();
    throw;
  }
}

server::~server() { stop(duration{0}); }

void server::drain(duration timeout) {
  drain_signal_->fulfill();
  (void)drained_.get_future().wait_for(timeout);
}

void server::stop(duration timeout) {
  if (!thread_.joinable()) return;
  stop_timeout_ = timeout;
  stop_signal_->fulfill();
  thread_.join();
}

void server::run(std::vector<listening_port> ports, const std::function<void()>& on_ready) {
  auto io = create_event_loop();
  auto& timer = io.provider->getTimer();
  kj::HttpHeaderTable::Builder table_builder;
  const header_names names(table_builder);
  const auto table = table_builder.build();
  schema_cache schemas(node_, config_, timer);
  client_authenticator clients(config_, node_, timer);
  http_authenticator auth(config_, node_, clients, timer, io.provider->getNetwork(), *table);
  auto stop = kj::newPromiseAndCrossThreadFulfiller<void>();
  auto drain = kj::newPromiseAndCrossThreadFulfiller<void>();
  shutdown_signal shutdown(kj::mv(drain.promise));
  health_endpoints public_health(node_, schemas, timer, shutdown, route_set::calls, config_.error_detail,
                                 auth);
  health_endpoints monitoring(node_, schemas, timer, shutdown, route_set::monitoring, error_detail::full,
                              auth);
  inflight_tracker http_calls(config_.max_calls, config_.max_buffer_bytes_per_address / 4);
  inflight_tracker rpc_calls(config_.max_calls, 0);  // Cap'n Proto RPC calls have no streams
  // Cap'n Proto runs RPC calls as detached promises, which can outlive their connection. Cancel them on exit,
  // before the objects above, which they use, are destroyed.
  KJ_DEFER(io.waitScope.cancelAllDetached());
  admin_api admin(node_, timer, shutdown);
  const http_call::dependencies deps{config_,    node_.cluster_client, schemas, timer, shutdown, auth,
                                     http_calls, node_.log_throttled};
  const auto make_protocol = [&](route_set routes) -> kj::Own<protocol> {
    if (routes == route_set::rpc) return kj::heap<rpc_protocol>(node_, schemas, clients, config_, rpc_calls);
    auto& health = routes == route_set::monitoring ? monitoring : public_health;
    kj::Own<protocol> http = kj::heap<http_protocol>(
        timer, *table, config_, kj::heap<http_service>(routes, deps, health, admin, *table, names));
    if (routes != route_set::calls || config_.certificate.empty()) return http;
    return kj::heap<tls_protocol>(config_, node_, timer, kj::mv(http));
  };
  acceptor listener(io, config_, node_);
  for (auto& port : ports)
    listener.add_port(port.routes, std::move(port.socket.fd), make_protocol(port.routes));
  kj::Maybe<trace_export> traces;
  if (!config_.otlp_endpoint.empty())
    traces.emplace(timer, io.provider->getNetwork(), *table, node_, config_.otlp_endpoint);
  drain_signal_ = kj::mv(drain.fulfiller);
  stop_signal_ = kj::mv(stop.fulfiller);
  on_ready();

  auto draining = shutdown.wait()
                      .then([&] { return kj::joinPromises(kj::arr(http_calls.drain(), rpc_calls.drain())); })
                      .then([this]() -> kj::Promise<void> {
                        drained_.set_value();
                        return kj::NEVER_DONE;
                      });
  auto serving =
      stop.promise.exclusiveJoin(kj::mv(draining)).exclusiveJoin(listener.run()).exclusiveJoin(auth.run());
  KJ_IF_MAYBE (exporter, traces) serving = serving.exclusiveJoin(exporter->run());
  serving.wait(io.waitScope);

  auto finished = listener.close().exclusiveJoin(timer.afterDelay(close_timeout));
  KJ_IF_MAYBE (exporter, traces) finished = kj::joinPromises(kj::arr(kj::mv(finished), exporter->flush()));
  finished.exclusiveJoin(timer.afterDelay(to_kj(stop_timeout_.load()))).wait(io.waitScope);
}

}  // namespace troupe::gateway
