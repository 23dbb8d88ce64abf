#include "net/timer.hpp"

#include <utility>

namespace troupe::net {

timer::timer(event_loop& loop, std::function<void()> rings)
    : watched_fd(loop, os_interface::here().make_alarm()), loop_(loop), rings_(std::move(rings)) {
  TROUPE_INVARIANT(fd() >= 0);  // this process has no file descriptors left (ulimit -n)
}

void timer::ring_by(time_point when) {
  if (is_stopped() || when >= armed_) return;
  armed_ = when;
  os_interface::here().set_alarm(fd(), when);
}

void timer::handle_event(caf::io::network::operation what) {
  if (is_stopped() || what != caf::io::network::operation::read) return;
  if (!os_interface::here().take_ring(fd())) return;
  armed_ = never;
  rings_();
  loop_.flush();
}

}  // namespace troupe::net
