#include "gateway/acceptor.hpp"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <string>
#include <utility>

#include <kj/async-io.h>
#include <kj/debug.h>
#include <kj/timer.h>

#include <troupe/detail/wire/kj_errors.hpp>

#include "base/escape.hpp"
#include "gateway/forwarding_stream.hpp"
#include "gateway/loop_yielder.hpp"
#include "net/os_interface.hpp"
#include "net/process.hpp"
#include "net/tcp_options.hpp"

namespace troupe::gateway {

namespace {

constexpr int accepts_per_batch = 64;
constexpr auto accept_backoff = 100 * kj::MILLISECONDS;

/// Returns the effective connection limit, which leaves a quarter of the process's file descriptors for
/// cluster connections and files.
std::size_t connection_limit(const options& config) {
  return std::min(config.max_connections, net::max_descriptors() / 4 * 3);
}

/// A socket that periodically yields to the event loop, so that a busy client cannot starve the others.
class yielding_stream final : public forwarding_stream {
 public:
  yielding_stream(kj::Own<kj::AsyncIoStream> socket, kj::Timer& timer)
      : forwarding_stream(kj::mv(socket)), yielder_(timer) {}

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) override {
    if (!yielder_.count_step()) return socket().tryRead(buffer, min_bytes, max_bytes);
    return yielder_.yield().then([=, this] { return socket().tryRead(buffer, min_bytes, max_bytes); });
  }
  kj::Promise<void> write(const void* buffer, std::size_t size) override {
    return yielder_.after(socket().write(buffer, size));
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    return yielder_.after(socket().write(pieces));
  }

 private:
  loop_yielder yielder_;
};

}  // namespace

acceptor::acceptor(kj::AsyncIoContext& io, const options& config, const node_interface& node)
    : io_(io),
      timer_(io.provider->getTimer()),
      config_(config),
      node_(node),
      table_(std::make_shared<connection_table>(connection_limit(config))),
      budget_(std::make_shared<memory_budget>(config.max_buffer_bytes_per_address, config.max_buffer_bytes)),
      connections_(*this) {}

void acceptor::add_port(route_set routes, net::owned_fd socket, kj::Own<protocol> handler) {
  using fd_observer = kj::UnixEventPort::FdObserver;
  auto observer = kj::heap<fd_observer>(io_.unixEventPort, socket.get(), fd_observer::OBSERVE_READ);
  ports_.add(port{routes, std::move(socket), kj::mv(observer), kj::mv(handler)});
}

kj::Promise<void> acceptor::run() {
  kj::Promise<void> accepting = kj::NEVER_DONE;
  for (auto& listener : ports_) accepting = accepting.exclusiveJoin(accept_forever(listener));
  return accepting;
}

kj::Promise<void> acceptor::close() {
  auto drained = kj::heapArrayBuilder<kj::Promise<void>>(ports_.size());
  for (auto& listener : ports_) {
    listener.observer = nullptr;
    listener.socket = net::owned_fd();
    drained.add(listener.handler->drain());
  }
  return kj::joinPromises(drained.finish());
}

kj::Promise<void> acceptor::accept_forever(port& listener) {
  return accept_batch(listener).then([this, &listener] { return accept_forever(listener); });
}

kj::Promise<void> acceptor::accept_batch(port& listener) {
  for (int i = 0; i < accepts_per_batch; ++i) {
    net::socket_address peer;
    auto socket = net::os_interface::current().accept(listener.socket.get(), peer);
    const int accept_errno = errno;
    if (socket.get() >= 0) {
      admit(listener, std::move(socket), net::to_endpoint(peer.storage));
    } else if (accept_errno == EAGAIN) {
      return listener.observer->whenBecomesReadable();
    } else if (accept_errno != ECONNABORTED && accept_errno != EINTR) {
      node_.log_throttled(
          "cannot accept connections: " + net::describe_errno(accept_errno) +
          (accept_errno == EMFILE ? "; raise the limit on file descriptors (ulimit -n)" : ""));
      for (const auto id : table_->unused_connections(time_of(timer_))) evict(id);
      return timer_.afterDelay(accept_backoff);
    }
  }
  // A zero delay lets the event loop poll first, so a flood of new connections cannot starve the open ones.
  return timer_.afterDelay(0 * kj::SECONDS);
}

void acceptor::admit(port& listener, net::owned_fd socket, const endpoint& peer) {
  const auto address = client_address_of(peer);
  const auto [accepted, evicted] = table_->add({address, listener.routes}, time_of(timer_));
  if (evicted || !accepted)
    node_.log_throttled("reached the limit of " + std::to_string(table_->capacity()) +
                        " connections (gateway.max_connections, or 3/4 of ulimit -n): " +
                        (accepted ? "evicted a connection to admit " : "rejected ") + to_string(peer));
  if (evicted) evict(*evicted);
  if (!accepted) return;
  const client_connection client{table_, budget_, timer_, *accepted, address};
  auto eviction = kj::newPromiseAndFulfiller<void>();
  evictions_.emplace(client.id, kj::mv(eviction.fulfiller));
  // `evalNow` is needed because `serve` can throw synchronously if the client has already reset the
  // connection.
  connections_.add(
      kj::evalNow([&] { return listener.handler->serve(wrap_socket(std::move(socket)), client, ""); })
          .exclusiveJoin(kj::mv(eviction.promise))
          .attach(kj::defer([this, id = client.id] {
            table_->remove(id);
            evictions_.erase(id);
          })));
}

kj::Own<kj::AsyncIoStream> acceptor::wrap_socket(net::owned_fd socket) {
  if (!net::set_no_delay(socket.get()) || !net::set_write_timeout(socket.get(), config_.write_timeout))
    KJ_FAIL_SYSCALL("setsockopt", errno);
  using provider = kj::LowLevelAsyncIoProvider;
  auto stream = io_.lowLevelProvider->wrapSocketFd(
      socket.release(), provider::TAKE_OWNERSHIP | provider::ALREADY_CLOEXEC | provider::ALREADY_NONBLOCK);
  return kj::heap<yielding_stream>(kj::mv(stream), timer_);
}

void acceptor::evict(connection_id id) {
  table_->remove(id);
  evictions_.at(id)->fulfill();
}

void acceptor::taskFailed(kj::Exception&& failure) {
  if (failure.getType() == kj::Exception::Type::DISCONNECTED) return;  // a client disconnecting is normal
  node_.log_throttled("closed a connection after an error: " +
                      escape_log_entry(wire::describe_exception(failure)));
}

}  // namespace troupe::gateway
