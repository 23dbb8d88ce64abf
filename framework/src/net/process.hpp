// Process-wide resources that a node depends on: the descriptor limit and the standard streams.
#pragma once

#include <cstddef>

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

namespace troupe::net {

/// A program may be started with its standard streams closed. Its first sockets would get their numbers, and
/// hear whatever it prints.
inline void occupy_standard_streams() {
  int got = 0;
  do got = ::open("/dev/null", O_RDWR);
  while (got >= 0 && got <= STDERR_FILENO);
  if (got >= 0) ::close(got);
}

/// How many files and sockets it may have open.
inline std::size_t descriptors_max() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? static_cast<std::size_t>(limit.rlim_cur) : 1024;
}

}  // namespace troupe::net
