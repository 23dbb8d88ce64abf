#include "net/timer.hpp"

#include <cerrno>
#include <utility>

#include "base/os/thread.hpp"

namespace troupe::net {

timer::timer(event_loop& loop, std::function<void()> on_expiry)
    : watched_fd(loop, os_interface::current().create_timer()), on_expiry_(std::move(on_expiry)) {
  if (fd() < 0)
    throw os::thread_error("cannot create a timer: " + describe_errno(errno) +
                           "; check the limit on open files (ulimit -n)");
}

void timer::fire_by(time_point deadline) {
  if (is_stopped() || deadline >= deadline_) return;
  deadline_ = deadline;
  os_interface::current().arm_timer(fd(), deadline);
}

void timer::handle_event(readiness event) {
  if (is_stopped() || event != readiness::readable) return;
  if (!os_interface::current().consume_expiration(fd())) return;
  deadline_ = never;
  on_expiry_();
  loop_.flush();
}

}  // namespace troupe::net
