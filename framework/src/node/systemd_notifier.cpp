#include "node/systemd_notifier.hpp"

#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace troupe {

namespace {

std::string_view environment_variable(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): Troupe never sets one
  return value != nullptr ? value : "";
}

/// Sends one datagram to NOTIFY_SOCKET. Failures are ignored, because systemd then times out and reports the
/// problem itself.
void send_notification(std::string_view message) {
  const auto path = environment_variable("NOTIFY_SOCKET");
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path || !(path.starts_with('/') || path.starts_with('@'))) return;
  std::memcpy(address.sun_path, path.data(), path.size());
  if (path.starts_with('@')) address.sun_path[0] = '\0';  // the abstract namespace
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  const timeval timeout{.tv_sec = 1,
                        .tv_usec = 0};  // a receiver whose queue is full must not block the shutdown
  ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  ::sendto(fd, message.data(), message.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address),
           static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
  ::close(fd);
}

bool is_watchdog_enabled() {
  const auto pid = environment_variable("WATCHDOG_PID");
  return !environment_variable("WATCHDOG_USEC").empty() && (pid.empty() || pid == std::to_string(::getpid()));
}

}  // namespace

systemd_notifier::systemd_notifier(std::function<void(std::function<void()>)> post)
    : post_(std::move(post)), has_watchdog_(is_watchdog_enabled()) {}

void systemd_notifier::notify_ready() { send_notification("READY=1"); }

void systemd_notifier::notify_stopping() { send_notification("STOPPING=1"); }

void systemd_notifier::feed_watchdog() {
  if (!has_watchdog_ || !loop_has_run_->exchange(false)) return;
  send_notification("WATCHDOG=1");
  post_([loop_has_run = loop_has_run_] { *loop_has_run = true; });
}

}  // namespace troupe
