#include "net/epoll_backend.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <iterator>
#include <span>
#include <string>
#include <system_error>
#include <utility>

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include "base/os/thread.hpp"
#include "net/event_loop.hpp"
#include "net/watched_fd.hpp"

namespace troupe::net {

namespace {

// The loop runs all ready jobs in one round, and polls the sockets after at most this many rounds. Three
// rounds let a caller on the event loop receive a response and send its next call without a poll in between:
// the router runs, then the caller, then the router again.
constexpr int max_rounds_between_polls = 3;
constexpr std::size_t max_events_per_poll = 64;

[[noreturn]] void throw_start_error() {
  throw os::thread_error("cannot start an event loop: " + describe_errno(errno) +
                         "; check the limit on open files (ulimit -n)");
}

owned_fd require_valid(int fd) {
  if (fd < 0) throw_start_error();
  return owned_fd(fd);
}

/// An earlier handler in the same batch may have stopped watching the descriptor, so each event is checked
/// against the handler's current interest.
void dispatch_events(watched_fd& handler, std::uint32_t events) {
  if ((events & EPOLLIN) != 0 && handler.watched_events().readable) handler.handle_event(readiness::readable);
  if ((events & EPOLLOUT) != 0 && handler.watched_events().writable)
    handler.handle_event(readiness::writable);
  // If the descriptor is also readable or writable, the read or write reports the error.
  if ((events & (EPOLLIN | EPOLLOUT)) == 0 && !handler.watched_events().is_empty())
    handler.handle_event(readiness::failed);
}

}  // namespace

epoll_backend::epoll_backend(event_loop& loop)
    : loop_(loop),
      epoll_fd_(require_valid(::epoll_create1(EPOLL_CLOEXEC))),
      wake_fd_(require_valid(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC))),
      standby_(require_valid(::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC))) {
  // An edge-triggered eventfd reports every write, so the loop never has to read it.
  epoll_event wake_event{.events = EPOLLIN | EPOLLET, .data = {.ptr = nullptr}};
  if (::epoll_ctl(epoll_fd_.get(), EPOLL_CTL_ADD, wake_fd_.get(), &wake_event) != 0) throw_start_error();
  primary_thread_ = os::start_thread("event loop", [this] { run_primary(); });
}

void epoll_backend::post(std::function<void()> job) {
  // A forked child has no loop thread, and its copy of `mutex_` may be locked forever.
  if (!process_.is_same_process()) return;
  if (loop_.is_current()) return ready_jobs_.push_back(std::move(job));
  {
    const std::lock_guard lock(mutex_);
    remote_jobs_.push_back(std::move(job));
  }
  if (state_.exchange(state::notified) == state::asleep) (void)::eventfd_write(wake_fd_.get(), 1);
}

bool epoll_backend::try_lend_thread(std::function<void()>& job) {
  if (!std::exchange(has_started_standby_, true)) {
    try {
      standby_thread_ = os::start_thread("event loop", [this] { run_standby(); });
    } catch (const os::thread_error&) {
      // The loop then never lends its thread.
    }
  }
  if (guest_job_ || !standby_.is_ready()) return false;
  guest_job_ = std::move(job);
  return true;
}

duration epoll_backend::busy_time(time_point now) {
  if (!busy_since_) busy_since_ = now;
  return now - *busy_since_;
}

void epoll_backend::update(watched_fd& handler, interest previous) {
  const auto wanted = handler.watched_events();
  epoll_event event{.events = (wanted.readable ? EPOLLIN : 0u) | (wanted.writable ? EPOLLOUT : 0u),
                    .data = {.ptr = &handler}};
  const int operation = previous.is_empty() ? EPOLL_CTL_ADD
                        : wanted.is_empty() ? EPOLL_CTL_DEL
                                            : EPOLL_CTL_MOD;
  if (::epoll_ctl(epoll_fd_.get(), operation, handler.fd(), &event) != 0)
    throw std::system_error(errno, std::generic_category(),
                            "cannot watch a socket; check the free memory and fs.epoll.max_user_watches");
}

void epoll_backend::stop() {
  if (!primary_thread_.joinable()) return;
  post([this] { is_stopping_ = true; });
  primary_thread_.join();
  if (standby_thread_.joinable()) standby_thread_.join();
}

void epoll_backend::name_thread() const {
  (void)::pthread_setname_np(::pthread_self(), ("troupe-loop-" + std::to_string(loop_.index())).c_str());
}

void epoll_backend::run_primary() {
  name_thread();
  const event_loop::scope on_loop(&loop_);
  while (!is_stopping_ || !ready_jobs_.empty() || guest_job_) {
    handle_sockets();
    run_jobs();
    if (!guest_job_) continue;
    run_guest_job();
    run_jobs();  // sends what the job has produced
  }
  standby_.end_duty();
}

void epoll_backend::run_standby() {
  name_thread();
  const event_loop::scope on_loop(&loop_);
  while (standby_.wait_for_duty()) {
    while (!std::exchange(is_primary_waiting_, false)) {
      handle_sockets();
      run_jobs();
    }
    standby_.return_duty();
  }
}

void epoll_backend::run_guest_job() {
  // This must also cover the job's destructor and `post`, because the standby may own the loop by then.
  const event_loop::scope outside_loop(nullptr);
  if (standby_.run_off_duty(std::exchange(guest_job_, nullptr))) return;
  post([this] { is_primary_waiting_ = true; });
  standby_.wait_for_return();
}

void epoll_backend::handle_sockets() {
  auto expected = state::awake;
  const bool has_jobs = !ready_jobs_.empty() || guest_job_;
  // Only a poll that does not sleep shows whether the loop is idle.
  const bool may_sleep = !has_jobs && !busy_since_ && state_.compare_exchange_strong(expected, state::asleep);
  if (may_sleep) standby_.rest();
  std::array<epoll_event, max_events_per_poll> events;  // NOLINT(*-member-init): epoll_wait fills it
  const int count = ::epoll_wait(epoll_fd_.get(), events.data(), events.size(), may_sleep ? -1 : 0);
  if (count < 0 && errno != EINTR) throw std::system_error(errno, std::generic_category(), "epoll_wait");
  expected = state::asleep;
  if (may_sleep) state_.compare_exchange_strong(expected, state::awake);
  if (count == 0 && !has_jobs && state_.load() != state::notified) busy_since_.reset();
  for (const auto& event : std::span(events).first(static_cast<std::size_t>(std::max(count, 0))))
    if (event.data.ptr != nullptr) dispatch_events(*static_cast<watched_fd*>(event.data.ptr), event.events);
}

void epoll_backend::take_remote_jobs() {
  if (state_.load() != state::notified) return;
  state_ = state::awake;
  const std::lock_guard lock(mutex_);
  std::move(remote_jobs_.begin(), remote_jobs_.end(), std::back_inserter(ready_jobs_));
  remote_jobs_.clear();
}

void epoll_backend::run_jobs() {
  take_remote_jobs();
  for (int round = 0; round < max_rounds_between_polls && !ready_jobs_.empty(); ++round) {
    running_jobs_.swap(ready_jobs_);
    for (auto& job : running_jobs_) std::exchange(job, nullptr)();
    running_jobs_.clear();
  }
}

}  // namespace troupe::net
