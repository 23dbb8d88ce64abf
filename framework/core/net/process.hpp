// Process-wide resources that a node depends on: the descriptor limit and the standard streams.
#pragma once

#include <cstddef>

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

namespace troupe::net {

/// Opens /dev/null in place of any standard stream that is closed. Otherwise the program's first sockets
/// would get descriptors 0 to 2, and printed output would be sent to their peers.
inline void occupy_standard_streams() {
  int fd = 0;
  do fd = ::open("/dev/null", O_RDWR);
  while (fd >= 0 && fd <= STDERR_FILENO);
  if (fd >= 0) ::close(fd);
}

/// Returns the process's limit on open file descriptors (RLIMIT_NOFILE).
inline std::size_t max_descriptors() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? static_cast<std::size_t>(limit.rlim_cur) : 1024;
}

}  // namespace troupe::net
