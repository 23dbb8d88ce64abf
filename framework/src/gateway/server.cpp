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

/// How long the last responses to health checks and scrapes may delay a stop.
constexpr auto close_timeout = 1 * kj::SECONDS;

/// KJ ignores SIGPIPE for the whole process. What the program has said of it stays: programs that a service
/// starts would inherit that. This thread gets none.
kj::AsyncIoContext set_up_loop() {
  sigset_t broken_pipe;
  ::sigemptyset(&broken_pipe);
  ::sigaddset(&broken_pipe, SIGPIPE);
  ::pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
  struct sigaction before {};
  ::sigaction(SIGPIPE, nullptr, &before);
  auto made = kj::setupAsyncIo();
#if CAPNP_VERSION >= 1'000'000
  // This KJ ignores the signal only once, so the program's own KJ event loops would later be killed by it.
  // Unlike an ignored signal, an empty handler is not inherited.
  if (before.sa_handler == SIG_DFL) before.sa_handler = [](int) {};
#endif
  ::sigaction(SIGPIPE, &before, nullptr);
  return made;
}

}  // namespace

server::server(std::vector<listening_port> at, options how, node_interface by)
    : how_(std::move(how)), node_(std::move(by)) {
  for (const auto& each : at) addresses_.emplace(each.what, each.on.bound);
  std::promise<void> ready;
  thread_ = os::start_thread("gateway thread", [this, &ready, at = std::move(at)]() mutable {
    bool runs = false;
    try {
      run(std::move(at), [&] {
        runs = true;
        ready.set_value();
      });
    } catch (const kj::Exception& problem) {
      if (runs) throw;
      ready.set_exception(
          std::make_exception_ptr(std::runtime_error("the gateway cannot run: " + wire::reason_of(problem))));
    } catch (const std::runtime_error&) {  // of a file that it was given
      if (runs) throw;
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

void server::drain(duration limit) {
  drain_->fulfill();
  (void)drained_.get_future().wait_for(limit);
}

void server::stop(duration limit) {
  if (!thread_.joinable()) return;
  patience_ = limit;
  stop_->fulfill();
  thread_.join();
}

void server::run(std::vector<listening_port> at, const std::function<void()>& ready) {
  auto io = set_up_loop();
  auto& timer = io.provider->getTimer();
  kj::HttpHeaderTable::Builder headers;
  const header_names names(headers);
  const auto table = headers.build();
  schema_cache known(node_, timer);
  authenticator callers(how_, node_, timer);
  auto stop = kj::newPromiseAndCrossThreadFulfiller<void>();
  auto drain = kj::newPromiseAndCrossThreadFulfiller<void>();
  shutdown_signal closing(kj::mv(drain.promise));
  health_endpoints monitors(node_, known, timer, closing);
  inflight_tracker http_calls(how_.max_calls, how_.max_buffer_bytes_per_address / 4);
  inflight_tracker rpc_calls(how_.max_calls, 0);  // RPC has no streams
  // Cap'n Proto detaches RPC calls from their connection, and they refer to the objects above.
  KJ_DEFER(io.waitScope.cancelAllDetached());
  admin_api nodes(node_, timer, closing);
  const http_call::surroundings in{how_,    node_.calls, known,      timer,
                                   closing, callers,     http_calls, node_.log_throttled};
  const auto protocol_of = [&](route_set what) -> kj::Own<protocol> {
    if (what == route_set::rpc) return kj::heap<rpc_protocol>(node_, known, callers, how_, rpc_calls);
    kj::Own<protocol> http = kj::heap<http_protocol>(
        timer, *table, how_, kj::heap<http_service>(what, in, monitors, nodes, *table, names));
    if (what != route_set::calls || how_.certificate.empty()) return http;
    return kj::heap<tls_protocol>(how_, node_, timer, kj::mv(http));
  };
  acceptor ports(io, how_, node_);
  for (auto& each : at) ports.add_port(each.what, std::move(each.on.fd), protocol_of(each.what));
  kj::Maybe<trace_export> traces;
  if (!how_.otlp_endpoint.empty())
    traces.emplace(timer, io.provider->getNetwork(), *table, node_, how_.otlp_endpoint);
  drain_ = kj::mv(drain.fulfiller);
  stop_ = kj::mv(stop.fulfiller);
  ready();

  auto draining = closing.wait()
                      .then([&] { return kj::joinPromises(kj::arr(http_calls.drain(), rpc_calls.drain())); })
                      .then([this]() -> kj::Promise<void> {
                        drained_.set_value();
                        return kj::NEVER_DONE;
                      });
  auto serving = stop.promise.exclusiveJoin(kj::mv(draining)).exclusiveJoin(ports.run());
  KJ_IF_MAYBE (each, traces) serving = serving.exclusiveJoin(each->run());
  serving.wait(io.waitScope);

  auto done = ports.close().exclusiveJoin(timer.afterDelay(close_timeout));
  KJ_IF_MAYBE (each, traces) done = kj::joinPromises(kj::arr(kj::mv(done), each->send_rest()));
  done.exclusiveJoin(timer.afterDelay(to_kj(patience_.load()))).wait(io.waitScope);
}

}  // namespace troupe::gateway
