#include "actors/blocking.hpp"

#include "net/os_interface.hpp"

namespace troupe::runtime {

void before_blocking(const std::function<bool()>& is_ready) {
  net::os_interface::current().before_blocking(is_ready);
}

void sleep_for(duration time) { net::os_interface::current().sleep(time); }

bool poll_until(const std::function<bool()>& condition, duration timeout, duration interval) {
  auto& system = net::os_interface::current();
  for (const auto start = system.now(); !condition(); system.sleep(interval))
    if (system.now() - start >= timeout) return false;
  return true;
}

}  // namespace troupe::runtime
