#include "server/service_queue.hpp"

#include <algorithm>
#include <utility>

#include "runtime/clock.hpp"
#include "server/request_features.hpp"

namespace troupe::server {

service_queue::service_queue(const admission::options& options, service_shared_state& shared_state)
    : options_(options),
      shared_state_(shared_state),
      instances_(options.workers),
      queue_(options, runtime::wall_clock_offset()) {}

bool service_queue::push(request_ptr& request, time_point now) {
  auto entry = request->head.as_queued();
  entry.max_queue_delay = options_.max_queue_delay;
  const auto guard = lock();
  if (is_shared() && !has_running_instance()) return false;
  const auto features = queue_.has_bottlenecks() ? features_of(*request) : admission::request_features();
  entry.id = requests_.add(std::move(request));
  queue_.push(entry, now, features);
  wake_instance();
  return true;
}

bool service_queue::empty() const {
  const auto guard = lock();
  return queue_.empty();
}

// --- Instances -----------------------------------------------------------------------------------------

void service_queue::set_readiness(std::size_t instance, ready_state state) {
  if (!is_shared()) return;
  const auto guard = lock();
  if (std::exchange(instances_[instance].readiness, state) != state) wake_instance();
}

void service_queue::attach(std::size_t instance, std::function<void()> wake) {
  const auto guard = lock();
  instances_[instance].phase = phase::busy;
  instances_[instance].wake = std::move(wake);
}

std::vector<request_ptr> service_queue::detach(std::size_t instance) {
  std::vector<request_ptr> stranded;
  const auto guard = lock();
  instances_[instance].phase = phase::down;
  if (!has_running_instance())
    queue_.remove_if([&](std::uint32_t id) {
      stranded.push_back(requests_.take(id));
      return true;
    });
  wake_instance();
  return stranded;
}

void service_queue::set_busy(std::size_t instance) {
  const auto guard = lock();
  instances_[instance].phase = phase::busy;
  wake_instance();
}

bool service_queue::may_take_requests(const instance_state& instance) const {
  return instance.is_ready() ||
         (instance.is_up() && std::ranges::none_of(instances_, &instance_state::is_ready));
}

bool service_queue::should_leave_requests(const instance_state& instance) const {
  if (!may_take_requests(instance)) return true;
  std::size_t room = 0;
  for (const auto& other : instances_)
    if (other.phase != phase::busy && other.unfinished < instance.unfinished && may_take_requests(other))
      room += instance.unfinished - other.unfinished;
  return room >= queue_.size();
}

void service_queue::wake_instance() {
  if (!is_shared() || queue_.empty()) return;
  instance_state* best = nullptr;
  std::size_t waking = 0;
  for (auto& instance : instances_) {
    waking += instance.phase == phase::waking;
    if (instance.phase == phase::idle && (best == nullptr || instance.unfinished < best->unfinished) &&
        may_take_requests(instance))
      best = &instance;
  }
  if (best == nullptr || waking >= queue_.size()) return;
  best->phase = phase::waking;
  best->wake();
}

// --- Starting and finishing ----------------------------------------------------------------------------

service_queue::next_request service_queue::pop(std::size_t instance, time_point now,
                                               std::vector<request_ptr>& dropped) {
  const auto guard = lock();
  auto& self = instances_[instance];
  self.phase = phase::busy;
  const bool leaves_requests = queue_.empty() || (is_shared() && should_leave_requests(self));
  auto request = leaves_requests ? nullptr : start_next(instance, now, dropped);
  if (request || leaves_requests) wake_instance();
  if (request) return {std::move(request)};
  self.phase = phase::idle;
  return {nullptr, !queue_.empty() && now < queue_.next_start() ? queue_.next_start() : never};
}

request_ptr service_queue::start_next(std::size_t instance, time_point now,
                                      std::vector<request_ptr>& dropped) {
  for (;;) {
    if (queue_.needs_review(now))
      queue_.remove_if([&](std::uint32_t id) {
        if (!requests_[id]->fail_if_cancelled(now)) return false;
        dropped.push_back(requests_.take(id));
        return true;
      });
    const auto next = queue_.pop(now, rejected_);
    if (now <= queue_.overloaded_until())
      shared_state_.congested_until.store(queue_.overloaded_until(), std::memory_order_relaxed);
    for (const auto& [id, rejection] : rejected_) {
      auto& shed = *dropped.emplace_back(requests_.take(id));
      shed.response.fail(now >= shed.head.deadline() ? failure::expired()
                                                     : failure::rejected(rejection, shed.head.kind()));
    }
    rejected_.clear();
    if (!next) return nullptr;
    auto request = requests_.take(next->id);
    if (!request->try_start({this, instance}, now)) {
      queue_.finish(*next, admission::request_queue::ending::abandoned, 0s, now);
      dropped.push_back(std::move(request));
      continue;
    }
    request->execution.queue_start = *next;
    ++instances_[instance].unfinished;
    return request;
  }
}

void service_queue::record_resumed_work(duration work) {
  const auto guard = lock();
  queue_.record_resumed_work(work);
}

void service_queue::begin_wait(incoming_request& request, const void* resource, time_point now) {
  auto& run = request.execution;
  const auto features = features_of(request);
  const auto guard = lock();
  queue_.begin_wait(run.queue_start, run.visits, resource, features, now);
  apply_new_limit();
}

void service_queue::end_wait(incoming_request& request, const void* resource, duration waited,
                             time_point now) {
  const auto guard = lock();
  queue_.end_wait(request.execution.queue_start, request.execution.visits, resource, waited, now);
  apply_new_limit();
}

void service_queue::apply_new_limit() {
  queue_.apply_new_limit([this](std::uint32_t id) { return features_of(*requests_[id]); });
}

void service_queue::on_finished(incoming_request& request, time_point now) {
  using enum admission::request_queue::ending;
  const bool is_complete =
      request.execution.is_complete() && !request.cancelled() && request.response.rejection() == nullptr;
  const auto work = request.execution.is_complete() ? request.execution.timings().executing : 0s;
  const auto guard = lock();
  --instances_[request.execution.consumer().instance].unfinished;
  request.execution.shows_persistent_timeouts =
      queue_.finish(request.execution.queue_start, is_complete ? completed : abandoned, work, now,
                    request.execution.visits);
}

}  // namespace troupe::server
