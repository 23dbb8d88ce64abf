#include "http/port/executor.hpp"

#include <algorithm>

#include <troupe/detail/api/exception_message.hpp>

#include "net/clock.hpp"

namespace troupe::http {

namespace {

constexpr duration time_slice = 2ms;

}  // namespace

executor::executor(net::event_loop& loop, std::shared_ptr<runtime::run_queue> queue, log_function log_error)
    : loop_(loop), queue_(std::move(queue)), log_error_(std::move(log_error)) {
  queue_->items().open([&loop, weak_self = std::weak_ptr(self_)] {
    loop.post([weak_self] {
      const auto self = weak_self.lock();
      if (!self) return;
      const auto scope = (*self)->enter();
      (*self)->queue_->run(**self);
    });
  });
}

executor::~executor() { stop(); }

void executor::dispatch(std::function<void()> work) const {
  if (!loop_.is_current()) return queue_->post(std::move(work));
  const auto scope = enter();
  work();
}

void executor::spawn(task<> work) {
  tasks_.remove_if([](const task<>& spawned) { return spawned.done(); });
  const auto scope = enter();
  tasks_.emplace_back(log_failure_of(std::move(work))).start();
}

void executor::stop() {
  const auto scope = enter();
  queue_->items().close();
  for (auto& waiting : yielded_) waiting.clear();
  tasks_.clear();
}

task<> executor::log_failure_of(task<> work) {
  try {
    co_await std::move(work);
  } catch (...) {
    log_error_("a background task " + describe_current_exception());
  }
}

bool executor::has_time_left() {
  const auto now = net::now();
  if (slice_end_ != never) return now < slice_end_;
  slice_end_ = now + time_slice;
  queue_->post([this] { end_time_slice(); });
  return true;
}

void executor::end_time_slice() {
  slice_end_ = never;
  while (!std::ranges::all_of(yielded_, std::ranges::empty) && has_time_left()) {
    do last_lane_ = (last_lane_ + 1) % yielded_.size();
    while (yielded_[last_lane_].empty());
    const auto continuation = std::move(yielded_[last_lane_].front());
    yielded_[last_lane_].pop_front();
    continuation();
  }
}

void executor::on_exception() { log_error_("a continuation " + describe_current_exception()); }

}  // namespace troupe::http
