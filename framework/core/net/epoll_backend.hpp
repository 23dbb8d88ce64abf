// The Linux backend of an event loop: one thread that waits in level-triggered epoll.
//
// Each iteration handles the sockets that are ready, and then runs the posted jobs. A job that the loop's own
// thread posts takes no lock. A job from another thread costs a system call only if the loop is asleep.
//
// A loop that lends its thread to other work starts a standby thread, which runs the loop while that work
// blocks. The loop then returns to its own thread. glibc gives each thread its own arena, so a loop that
// stayed on the standby would allocate all of its memory a second time.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "base/os/fork_detector.hpp"
#include "net/loop_backend.hpp"
#include "net/socket.hpp"
#include "net/standby.hpp"

namespace troupe::net {

class event_loop;

class epoll_backend final : public loop_backend {
 public:
  /// Starts the thread. Throws `os::thread_error` if no thread or no file descriptor is available.
  explicit epoll_backend(event_loop& loop);
  ~epoll_backend() override { stop(); }

  void post(std::function<void()> job) override;
  bool try_lend_thread(std::function<void()>& job) override;
  duration busy_time(time_point now) override;
  void update(watched_fd& handler, interest previous) override;
  void stop() override;

 private:
  using job_list = std::vector<std::function<void()>>;
  /// `notified` means that `remote_jobs_` may hold a job.
  enum class state : std::uint8_t { awake, asleep, notified };

  void name_thread() const;
  void run_primary();
  void run_standby();
  void run_guest_job();
  void handle_sockets();
  void take_remote_jobs();
  void run_jobs();

  event_loop& loop_;
  os::process_mark process_;
  owned_fd epoll_fd_;
  owned_fd wake_fd_;

  // Accessed only by the thread that runs the loop:
  job_list ready_jobs_, running_jobs_;
  std::function<void()> guest_job_;       // see `try_lend_thread`
  std::optional<time_point> busy_since_;  // see `busy_time`
  bool has_started_standby_ = false;
  bool is_primary_waiting_ = false;  // for the standby to return the loop
  bool is_stopping_ = false;

  std::atomic<state> state_{state::awake};
  std::mutex mutex_;
  job_list remote_jobs_;  // posted by other threads; guarded by `mutex_`
  standby standby_;
  std::thread primary_thread_, standby_thread_;
};

}  // namespace troupe::net
