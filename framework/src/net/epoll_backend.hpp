// The Linux backend of an event loop: one thread that waits in level-triggered epoll.
//
// Each iteration handles the sockets that are ready, and then runs the posted jobs. A job that the loop's own
// thread posts takes no lock. A job from another thread costs a system call only if the loop is asleep.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "net/loop_backend.hpp"
#include "net/socket.hpp"
#include "os/fork_detector.hpp"

namespace troupe::net {

class event_loop;

class epoll_backend final : public loop_backend {
 public:
  /// Starts the thread. Throws `os::thread_error` if no thread or no file descriptor is available.
  explicit epoll_backend(event_loop& loop);
  ~epoll_backend() override { stop(); }

  void post(std::function<void()> job) override;
  void update(watched_fd& handler, interest previous) override;
  void stop() override;

 private:
  using job_list = std::vector<std::function<void()>>;
  /// `notified` means that `remote_jobs_` may hold a job.
  enum class state : std::uint8_t { awake, asleep, notified };

  void run();
  void handle_sockets();
  void take_remote_jobs();
  void run_jobs();

  event_loop& loop_;
  os::process_mark process_;
  owned_fd epoll_fd_;
  owned_fd wake_fd_;

  // Accessed only by the loop's thread:
  job_list ready_jobs_, running_jobs_;
  bool is_stopping_ = false;

  std::atomic<state> state_{state::awake};
  std::mutex mutex_;
  job_list remote_jobs_;  // posted by other threads; guarded by `mutex_`
  std::thread thread_;
};

}  // namespace troupe::net
