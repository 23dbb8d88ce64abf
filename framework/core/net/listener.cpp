#include "net/listener.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <fcntl.h>
#include <sys/socket.h>

#include "net/clock.hpp"

namespace troupe::net {

namespace {

constexpr int max_accepts_per_event = 64;
constexpr int throttled_backlog = 32;
constexpr duration accept_backoff = std::chrono::milliseconds(100);

/// After these errors from `accept`, the connection stays in the backlog.
constexpr bool is_resource_shortage(int failure) {
  return failure == EMFILE || failure == ENFILE || failure == ENOBUFS || failure == ENOMEM;
}

owned_fd open_spare_fd() { return owned_fd(::open("/dev/null", O_RDONLY | O_CLOEXEC)); }

}  // namespace

listener::listener(event_loop& loop, owned_fd fd, std::function<void(owned_fd, endpoint)> on_accept,
                   std::function<void()> on_reject)
    : watched_fd(loop, std::move(fd)),
      spare_fd_(open_spare_fd()),
      timer_(loop, [this] { on_timer(); }),
      on_accept_(std::move(on_accept)),
      on_reject_(std::move(on_reject)) {}

void listener::start() {
  timer_.start();
  watched_fd::start();
}

void listener::stop() {
  timer_.stop();
  watched_fd::stop();
}

void listener::handle_event(readiness event) {
  if (event != readiness::readable) return;
  if (spare_fd_.get() < 0) spare_fd_ = open_spare_fd();
  for (accepts_left_ = max_accepts_per_event; accepts_left_ > 0 && is_watched(readiness::readable);
       --accepts_left_) {
    socket_address peer;
    auto accepted_fd = os_interface::current().accept(fd(), peer);
    if (accepted_fd.get() >= 0) {
      on_accept_(std::move(accepted_fd), to_endpoint(peer.storage));
      continue;
    }
    // The kernel reports EMFILE even if no connection is pending. `reject_one` then fails with EAGAIN.
    const int failure = errno == EMFILE || errno == ENFILE ? reject_one() : errno;
    if (is_resource_shortage(failure)) {
      pause_until(now() + accept_backoff);  // The socket stays readable, so an immediate retry would spin.
      return on_reject_();
    }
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

void listener::throttle(time_point resume_at) {
  set_backlog(throttled_backlog);
  if (resume_at > now()) pause_until(resume_at);
}

void listener::pause_until(time_point resume_at) {
  resume_at_ = std::max(resume_at_, resume_at);
  watch(readiness::readable, false);
  timer_.fire_by(resume_at_);
}

void listener::set_backlog(int size) {
  if (std::exchange(backlog_, size) != size) (void)::listen(fd(), size);  // cannot fail on a listening socket
  backlog_grows_at_ = size < SOMAXCONN ? now() + 1s : never;
  timer_.fire_by(backlog_grows_at_);
}

void listener::on_timer() {
  if (now() < resume_at_) return timer_.fire_by(resume_at_);
  watched_fd::start();
  if (now() >= backlog_grows_at_) set_backlog(std::min(2 * backlog_, SOMAXCONN));
  timer_.fire_by(backlog_grows_at_);
}

}  // namespace troupe::net
