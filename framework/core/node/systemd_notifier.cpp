#include "node/systemd_notifier.hpp"

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "net/socket.hpp"
#include "node/config/environment.hpp"

namespace troupe {

namespace {

/// Sends one datagram to NOTIFY_SOCKET, if that is set.
result<void> send_notification(std::string_view message) {
  const auto path = getenv_or_empty("NOTIFY_SOCKET");
  if (path.empty()) return {};
  const auto failure = [&path](const std::string& cause) {
    return error{code::unavailable, "cannot notify systemd at NOTIFY_SOCKET=" + path + ": " + cause};
  };
  sockaddr_un address{.sun_family = AF_UNIX};
  if (path.size() >= sizeof address.sun_path || !(path.starts_with('/') || path.starts_with('@')))
    return failure("not the address of a Unix socket");
  std::memcpy(address.sun_path, path.data(), path.size());
  if (path.starts_with('@')) address.sun_path[0] = '\0';  // the abstract namespace
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return failure(net::describe_errno(errno));
  const net::owned_fd owner(fd);
  const timeval timeout{.tv_sec = 1};  // a receiver whose queue is full must not block the shutdown
  ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  if (::sendto(fd, message.data(), message.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address),
               static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size())) < 0)
    return failure(net::describe_errno(errno));
  return {};
}

bool is_watchdog_enabled() {
  const auto pid = getenv_or_empty("WATCHDOG_PID");
  return !getenv_or_empty("WATCHDOG_USEC").empty() && (pid.empty() || pid == std::to_string(::getpid()));
}

}  // namespace

systemd_notifier::systemd_notifier(std::function<void(std::function<void()>)> post)
    : post_(std::move(post)), has_watchdog_(is_watchdog_enabled()) {}

bool systemd_notifier::is_enabled() { return !getenv_or_empty("NOTIFY_SOCKET").empty(); }

result<void> systemd_notifier::notify_ready() { return send_notification("READY=1"); }

void systemd_notifier::notify_stopping() { (void)send_notification("STOPPING=1"); }

void systemd_notifier::feed_watchdog() {
  if (!has_watchdog_ || !loop_has_run_->exchange(false)) return;
  (void)send_notification("WATCHDOG=1");
  post_([loop_has_run = loop_has_run_] { *loop_has_run = true; });
}

}  // namespace troupe
