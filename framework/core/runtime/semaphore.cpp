#include "runtime/semaphore.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

#include "runtime/clock.hpp"

namespace troupe::runtime {

struct semaphore::holder {
  explicit holder(std::shared_ptr<semaphore> source) : owner(std::move(source)) {}
  holder(holder&&) = delete;
  ~holder() { owner->release(*this); }

  std::shared_ptr<semaphore> owner;
  std::optional<admission::request_queue::start> start;  // set only if the holder had to wait
};

semaphore::waiting_line::waiting_line()
    : queue({.max_queue_size = std::numeric_limits<std::uint32_t>::max(), .has_adaptive_limit = false},
            wall_clock_offset()),
      last_progress(now()) {}

semaphore::permit semaphore::try_acquire() {
  const std::lock_guard lock(mutex_);
  if (available_ == 0 || (line_ && !line_->queue.empty())) return nullptr;
  auto acquired = std::make_shared<holder>(shared_from_this());
  --available_;
  return acquired;
}

bool semaphore::enqueue(admission::queued_request request, std::weak_ptr<waiter> target,
                        std::size_t max_waiters) {
  std::unique_lock lock(mutex_);
  if (!line_) line_ = std::make_unique<waiting_line>();
  const auto time = now();
  prune(time);
  if (line_->queue.size() >= max_waiters && line_->queue.size() - max_waiters >= available_) return false;
  request.id = line_->entries.add(std::move(target));
  line_->queue.push(request, time);
  dispatch(lock);
  return true;
}

time_point semaphore::last_progress() {
  const std::lock_guard lock(mutex_);
  return line_ ? line_->last_progress : now();
}

void semaphore::prune(time_point now) {
  constexpr duration interval_per_waiter = std::chrono::microseconds(5);
  if (now < line_->next_pruning) return;
  line_->queue.remove_if([this](std::uint32_t id) {
    if (!line_->entries[id].expired()) return false;
    line_->entries.take(id);
    return true;
  });
  line_->next_pruning = now + interval_per_waiter * static_cast<duration::rep>(line_->queue.size());
}

void semaphore::release(const holder& released) {
  std::unique_lock lock(mutex_);
  ++available_;
  if (!line_) return;
  if (released.start) {
    const auto time = now();
    line_->queue.finish(*released.start, admission::request_queue::ending::completed,
                        time - released.start->time, time);
  }
  dispatch(lock);
}

void semaphore::dispatch(std::unique_lock<adaptive_mutex>& lock) {
  const auto self = std::this_thread::get_id();
  if (std::ranges::find(dispatchers_, self) != dispatchers_.end()) return;
  dispatchers_.push_back(self);
  for (;;) {
    const auto time = now();
    prune(time);
    std::vector<admission::request_queue::rejected_request> shed;
    if (available_ == 0) line_->queue.shed(time, shed);
    const auto next = available_ > 0 ? line_->queue.pop(time, shed) : std::nullopt;
    if (!next && shed.empty()) break;

    std::vector<std::shared_ptr<waiter>> rejected;
    rejected.reserve(shed.size());
    for (const auto& request : shed) rejected.push_back(line_->entries.take(request.id).lock());
    auto target = next ? line_->entries.take(next->id).lock() : nullptr;
    std::shared_ptr<holder> granted;
    if (target) {
      --available_;
      granted = std::make_shared<holder>(shared_from_this());
      granted->start = next;
      line_->last_progress = time;
    } else if (next) {
      line_->queue.finish(*next, admission::request_queue::ending::abandoned, 0s, time);
    }

    lock.unlock();
    if (granted) target->on_permit(std::move(granted));
    for (std::size_t i = 0; i < shed.size(); ++i)
      if (rejected[i]) rejected[i]->on_rejected(shed[i].rejection);
    target.reset();
    rejected.clear();
    lock.lock();
  }
  std::erase(dispatchers_, self);
  if (dispatchers_.empty() && available_ == permits_ && line_->queue.empty() &&
      now() > line_->queue.overloaded_until())
    line_.reset();
}

}  // namespace troupe::runtime
