#include "net/dedicated_loop.hpp"

#include <future>
#include <memory>

#include "os/thread.hpp"

namespace troupe::net {

dedicated_loop::dedicated_loop(caf::actor_system& system, const char* name) : backend_(&system) {
  const auto started = std::make_shared<std::promise<void>>();
  auto has_started = started->get_future();
  thread_ = os::start_thread(name, [this, started] {
    backend_.thread_id(std::this_thread::get_id());
    started->set_value();
    backend_.run();
  });
  has_started.wait();
}

void dedicated_loop::join() {
  keep_running_ = nullptr;
  if (thread_.joinable()) thread_.join();
}

}  // namespace troupe::net
