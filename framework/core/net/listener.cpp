#include "net/listener.hpp"

#include <cerrno>

#include <fcntl.h>
#include <sys/socket.h>

namespace troupe::net {

namespace {

constexpr int max_accepts_per_event = 64;
constexpr duration accept_backoff = std::chrono::milliseconds(100);

/// Returns true if this errno from `accept` means that the process or the system is out of descriptors or
/// memory. The connection then stays in the backlog.
constexpr bool is_resource_shortage(int failure) {
  return failure == EMFILE || failure == ENFILE || failure == ENOBUFS || failure == ENOMEM;
}

owned_fd open_spare_fd() { return owned_fd(::open("/dev/null", O_RDONLY | O_CLOEXEC)); }

}  // namespace

listener::listener(event_loop& loop, owned_fd fd, std::function<void(owned_fd, endpoint)> on_accept,
                   std::function<void()> on_reject)
    : watched_fd(loop, std::move(fd)),
      spare_fd_(open_spare_fd()),
      retry_timer_(loop, [this] { watched_fd::start(); }),
      on_accept_(std::move(on_accept)),
      on_reject_(std::move(on_reject)) {}

void listener::start() {
  retry_timer_.start();
  watched_fd::start();
}

void listener::stop() {
  retry_timer_.stop();
  watched_fd::stop();
}

void listener::handle_event(readiness event) {
  if (event != readiness::readable) return;
  if (spare_fd_.get() < 0) spare_fd_ = open_spare_fd();
  for (int i = 0; i < max_accepts_per_event && !is_stopped(); ++i) {
    socket_address peer;
    auto accepted_fd = os_interface::current().accept(fd(), peer);
    if (accepted_fd.get() >= 0) {
      on_accept_(std::move(accepted_fd), to_endpoint(peer.storage));
      continue;
    }
    // The kernel reports EMFILE even if no connection is pending. `reject_one` then fails with EAGAIN.
    const int failure = errno == EMFILE || errno == ENFILE ? reject_one() : errno;
    if (is_resource_shortage(failure)) return back_off();
    if (failure != 0 && failure != ECONNABORTED && failure != EINTR) return;
  }
}

int listener::reject_one() {
  spare_fd_ = owned_fd();
  // This `accept4` can still fail, because another thread may take the descriptor that was just freed.
  owned_fd unwanted(::accept4(fd(), nullptr, nullptr, SOCK_CLOEXEC));
  const int failure = unwanted.get() >= 0 ? 0 : errno;
  unwanted = owned_fd();
  spare_fd_ = open_spare_fd();
  if (failure == 0) on_reject_();
  return failure;
}

void listener::back_off() {
  watch(readiness::readable, false);
  retry_timer_.fire_by(os_interface::current().now() + accept_backoff);
  on_reject_();
}

}  // namespace troupe::net
