#include <utility>

#include <troupe/detail/router/channel.hpp>

namespace troupe::router {

void enable_timers(const std::shared_ptr<runtime::run_queue>& queue, std::shared_ptr<channel> clock) {
  queue->timers().set_scheduler([owner = std::weak_ptr(queue), clock = std::move(clock)](
                                    duration delay, std::function<void()> callback) {
    clock->run_after(delay, owner.lock(), std::move(callback));
  });
}

}  // namespace troupe::router
