#include "net/listener.hpp"

#include <cerrno>

#include <fcntl.h>
#include <sys/socket.h>

namespace troupe::net {

namespace {

constexpr int accepts_per_event = 64;
constexpr duration accept_backoff = std::chrono::milliseconds(100);

/// Whether `accept` failed with this errno because the process or the system is out of descriptors or memory.
/// The connection then stays in the backlog.
constexpr bool is_resource_shortage(int failure) {
  return failure == EMFILE || failure == ENFILE || failure == ENOBUFS || failure == ENOMEM;
}

owned_fd reserve_descriptor() { return owned_fd(::open("/dev/null", O_RDONLY | O_CLOEXEC)); }

}  // namespace

listener::listener(event_loop& loop, owned_fd fd, std::function<void(owned_fd, endpoint)> accepted,
                   std::function<void()> refused)
    : watched_fd(loop, std::move(fd)),
      reserve_(reserve_descriptor()),
      retry_(loop, [this] { watched_fd::start(); }),
      accepted_(std::move(accepted)),
      refused_(std::move(refused)) {}

void listener::start() {
  retry_.start();
  watched_fd::start();
}

void listener::stop() {
  retry_.stop();
  watched_fd::stop();
}

void listener::handle_event(caf::io::network::operation what) {
  if (what != caf::io::network::operation::read) return;
  if (reserve_.get() < 0) reserve_ = reserve_descriptor();
  for (int i = 0; i < accepts_per_event && !is_stopped(); ++i) {
    socket_address peer;
    auto taken = os_interface::here().accept(fd(), peer);
    if (taken.get() >= 0) {
      accepted_(std::move(taken), from_kernel(peer.storage));
      continue;
    }
    // The kernel reports EMFILE even if no connection is pending.
    const int failure = errno == EMFILE || errno == ENFILE ? reject_one() : errno;
    if (is_resource_shortage(failure)) return back_off();
    if (failure != 0 && failure != ECONNABORTED && failure != EINTR) return;
  }
}

int listener::reject_one() {
  reserve_ = owned_fd();
  // Another thread may take the descriptor that was just freed.
  owned_fd unwanted(::accept4(fd(), nullptr, nullptr, SOCK_CLOEXEC));
  const int failure = unwanted.get() >= 0 ? 0 : errno;
  unwanted = owned_fd();
  reserve_ = reserve_descriptor();
  if (failure == 0) refused_();
  return failure;
}

void listener::back_off() {
  watch(readiness::readable, false);
  retry_.ring_by(os_interface::here().now() + accept_backoff);
  refused_();
}

}  // namespace troupe::net
