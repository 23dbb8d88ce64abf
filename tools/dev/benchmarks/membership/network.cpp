#include "network.hpp"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string>

#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "net/socket.hpp"

namespace troupe::bench {

result<void> enter_network_namespace() {
  if (::unshare(CLONE_NEWNET) != 0)
    return error{code::permission_denied, std::string("unshare: ") + std::strerror(errno)};
  const net::owned_fd control_socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifreq loopback{};
  std::strcpy(loopback.ifr_name, "lo");
  loopback.ifr_flags = IFF_UP | IFF_RUNNING;
  if (::ioctl(control_socket.get(), SIOCSIFFLAGS, &loopback) != 0)
    return error{code::permission_denied,
                 std::string("cannot bring up the loopback interface: ") + std::strerror(errno)};
  return {};
}

std::uint64_t loopback_bytes() {
  std::ifstream file("/proc/net/dev");
  for (std::string line; std::getline(file, line);) {
    const auto name_start = line.find("lo:");
    if (name_start == std::string::npos) continue;
    std::istringstream fields(line.substr(name_start + 3));
    std::uint64_t received = 0;
    fields >> received;
    return received;
  }
  return 0;
}

}  // namespace troupe::bench
