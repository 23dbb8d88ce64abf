#include "capnp_rpc/kj_worker.hpp"

#include <csignal>
#include <exception>
#include <future>
#include <map>
#include <stdexcept>
#include <utility>
#include <vector>

#include <capnp/common.h>
#include <kj/async-io.h>

#include "base/escape.hpp"
#include "base/os/thread.hpp"
#include "capnp_rpc/promise_adapter.hpp"
#include "capnp_rpc/rpc_protocol.hpp"
#include "wire/kj_errors.hpp"

namespace troupe::gateway {

namespace {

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

/// Everything that lives on the thread.
class kj_worker::state final : private kj::TaskSet::ErrorHandler {
 public:
  state(const options& config, const node_interface& node)
      : log_error_(node.make_throttled_log()), rpc_(config) {}
  ~state() noexcept(false) {
    tasks_ = nullptr;
    // Cap'n Proto runs RPC calls as detached promises, which can outlive their connection.
    io_.waitScope.cancelAllDetached();
  }

  /// Runs `jobs` until one of them calls `stop`.
  void run(runtime::inbox<job>& jobs) {
    run_jobs(jobs).exclusiveJoin(kj::mv(stop_.promise)).wait(io_.waitScope);
  }
  void stop() { stop_.fulfiller->fulfill(); }

  void serve_rpc(accepted_connection& connection, connection_table& table, client_limits& limits,
                 rpc_backend& backend) {
    const client_connection client{table, limits, timer_, connection.id, client_address_of(connection.peer)};
    auto eviction = kj::newPromiseAndFulfiller<void>();
    evictions_.emplace(client.id, kj::mv(eviction.fulfiller));
    // `evalNow` is needed because `serve` can throw if the client has already reset the connection.
    auto served = kj::evalNow([&] {
      using provider = kj::LowLevelAsyncIoProvider;
      auto socket = io_.lowLevelProvider->wrapSocketFd(
          connection.socket.release(),
          provider::TAKE_OWNERSHIP | provider::ALREADY_CLOEXEC | provider::ALREADY_NONBLOCK);
      return rpc_.serve(kj::mv(socket), client, backend);
    });
    tasks_->add(
        served.exclusiveJoin(kj::mv(eviction.promise)).attach(kj::defer([this, &table, id = client.id] {
          table.remove(id);
          evictions_.erase(id);
        })));
  }
  void close_connection(connection_id id) {
    if (const auto found = evictions_.find(id); found != evictions_.end()) found->second->fulfill();
  }
  void drain(const client_limits& limits, const std::function<void()>& on_drained) {
    rpc_.drain();
    // The delay also gives Cap'n Proto time to write the last response.
    tasks_->add(
        timer_.afterDelay(kj::MILLISECONDS).then([this, &limits, was_idle = limits.is_idle(), on_drained] {
          was_idle ? on_drained() : drain(limits, on_drained);
        }));
  }

 private:
  kj::Promise<void> run_jobs(runtime::inbox<job>& jobs) {
    // A promise can be fulfilled only once, so each batch needs a new way to wake this thread.
    auto has_jobs = from_callback<bool>([&](auto fulfill) { jobs.open([fulfill] { fulfill(true); }); });
    return has_jobs.then([this, &jobs](const std::shared_ptr<bool>&) {
      std::vector<job> batch;
      jobs.take(batch);
      for (const auto& next : batch) next(*this);
      return run_jobs(jobs);
    });
  }
  void taskFailed(kj::Exception&& failure) override {
    if (failure.getType() == kj::Exception::Type::DISCONNECTED) return;  // a client disconnecting is normal
    log_error_("closed a connection after an error: " + escape_log_entry(wire::describe_exception(failure)));
  }

  kj::AsyncIoContext io_ = create_event_loop();
  kj::Timer& timer_ = io_.provider->getTimer();
  log_function log_error_;
  rpc_protocol rpc_;
  kj::PromiseFulfillerPair<void> stop_ = kj::newPromiseAndFulfiller<void>();
  std::map<connection_id, kj::Own<kj::PromiseFulfiller<void>>> evictions_;
  kj::Own<kj::TaskSet> tasks_ = kj::heap<kj::TaskSet>(static_cast<kj::TaskSet::ErrorHandler&>(*this));
};

kj_worker::kj_worker(const options& config, const node_interface& node) {
  const auto started = std::make_shared<std::promise<result<void>>>();
  auto outcome = started->get_future();
  thread_ = os::start_thread("gateway thread", [this, &config, &node, started] {
    kj::Maybe<state> created;
    try {
      created.emplace(config, node);
    } catch (const kj::Exception& failure) {
      return started->set_value(
          {code::unavailable, "cannot start the gateway: " + wire::describe_exception(failure)});
    }
    started->set_value({});
    KJ_ASSERT_NONNULL(created).run(jobs_);
    jobs_.close();
  });
  if (const auto status = outcome.get(); !status) {
    thread_.join();
    throw std::runtime_error(status.error().message);
  }
}

void kj_worker::serve_rpc(accepted_connection connection, connection_table& table, client_limits& limits,
                          rpc_backend& backend) {
  jobs_.post([accepted = std::make_shared<accepted_connection>(std::move(connection)), &table, &limits,
              &backend](state& worker) { worker.serve_rpc(*accepted, table, limits, backend); });
}

void kj_worker::close_connection(connection_id id) {
  jobs_.post([id](state& worker) { worker.close_connection(id); });
}

void kj_worker::drain(const client_limits& limits, std::function<void()> on_drained) {
  jobs_.post(
      [&limits, on_drained = std::move(on_drained)](state& worker) { worker.drain(limits, on_drained); });
}

void kj_worker::stop() {
  if (!thread_.joinable()) return;
  jobs_.post([](state& worker) { worker.stop(); });
  thread_.join();
}

}  // namespace troupe::gateway
