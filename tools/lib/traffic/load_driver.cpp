#include "load_driver.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

#include <sys/prctl.h>

#include "runtime/clock.hpp"

namespace troupe::traffic {

namespace {

/// Whichever thread is awake makes what is due: the event loop when a call has ended, else that of `run`.
class load_driver {
 public:
  explicit load_driver(const plan& what) : plan_(what) { schedule(); }

  result<load_result> run(const std::function<bool(std::uint64_t, std::uint64_t)>& goes_on) {
    ::prctl(PR_SET_TIMERSLACK, 1);  // ns: the kernel would add 50 us to each sleep, and so to each call
    std::unique_lock lock(mutex_);
    for (auto asks_at = began_; !over_ || under_way_ + sending_ > 0;) {
      const auto now = runtime::now();
      if (now >= asks_at) {
        asks_at = now + 100ms;
        const auto calls = found_.all.calls, errors = found_.all.errors;
        lock.unlock();  // a terminal may be slow
        const bool wanted = goes_on(calls, errors);
        lock.lock();
        over_ = over_ || !wanted;
      } else if (has_room() && now >= next_round()) {
        send_due(lock, now);
      } else {
        changed_.wait_for(lock, (has_room() ? std::min(next_round(), asks_at) : asks_at) - now);
      }
    }
    if (failure_) return *failure_;
    return std::move(found_);
  }

 private:
  bool has_room() const { return !over_ && under_way_ < plan_.in_flight; }
  /// Of `run`. To be woken for each call would cost more than the calls, at a high rate.
  time_point next_round() const { return std::max(next_due_, last_round_ + 100us); }

  void schedule() {
    over_ = counted_ == plan_.calls;
    if (over_ || !plan_.due) return;
    next_due_ = began_ + plan_.due(made_);
    over_ = next_due_ - warm_ >= plan_.lasts;
    if (over_) found_.lasted = std::max(found_.lasted, plan_.lasts);
  }

  void send_due(std::unique_lock<std::mutex>& lock, time_point now) {
    ++sending_;
    while (send_next(lock, now)) last_round_ = std::max(last_round_, now);
    --sending_;
  }

  bool send_next(std::unique_lock<std::mutex>& lock, time_point now) {
    if (!has_room()) return false;
    if (!plan_.due) now = runtime::now();
    const auto due = plan_.due ? next_due_ : now;
    over_ = over_ || due - warm_ >= plan_.lasts;
    if (over_ || due > now) return false;
    const auto number = made_++;
    auto made = plan_.make(number);
    if (!made) {
      failure_ = made.error();
      over_ = true;
      return false;
    }
    ++under_way_;
    if (due >= warm_) {
      ++counted_;
      found_.lateness.add(now - due);
    }
    schedule();
    lock.unlock();
    std::move(*made).then([this, number, due](const any_response& reply) { end(number, due, reply); });
    lock.lock();
    return true;
  }

  void end(std::uint64_t number, time_point due, const any_response& reply) {
    const auto now = runtime::now();
    std::unique_lock lock(mutex_);
    if (due >= warm_) count(reply, due, now);
    if (plan_.ended) plan_.ended(number, reply);
    const bool was_full = !has_room();
    --under_way_;
    send_due(lock, now);
    if (over_ || (was_full && has_room())) changed_.notify_one();
  }

  void count(const any_response& reply, time_point due, time_point now) {
    const auto how = reply ? code::ok : reply.error().code;
    found_.all.add(how, now - due);
    found_.by_replica[reply.replica()].add(how, now - due);
    found_.lasted = std::max(found_.lasted, now - warm_);
    if (!reply && !found_.first_errors.contains(how)) found_.first_errors[how] = reply.error().explain();
  }

  const plan& plan_;
  const time_point began_ = runtime::now();
  const time_point warm_ = began_ + plan_.warm_up;
  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  time_point next_due_ = began_;
  std::uint64_t made_ = 0;
  std::uint64_t counted_ = 0;
  std::uint32_t under_way_ = 0;
  unsigned sending_ = 0;  // threads
  time_point last_round_{};
  bool over_ = false;
  std::optional<error> failure_;
  load_result found_;
};

}  // namespace

result<load_result> run_load(const plan& what,
                             const std::function<bool(std::uint64_t, std::uint64_t)>& goes_on) {
  return load_driver(what).run(goes_on);
}

}  // namespace troupe::traffic
