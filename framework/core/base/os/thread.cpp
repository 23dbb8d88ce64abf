#include "base/os/thread.hpp"

#include <string>

namespace troupe::os {

thread_error::thread_error(const char* name, const std::system_error& cause)
    : std::runtime_error(std::string("cannot start the ") + name + ": " + cause.code().message() +
                         "; check the limits on threads (ulimit -u, pids.max) and on memory") {}

}  // namespace troupe::os
