#include "net/loop_backend.hpp"

#include <thread>
#include <utility>

#include "os/fatal.hpp"

namespace troupe::net {

namespace {

// The event loop runs all ready jobs in one round, and polls the sockets after at most this many rounds.
// Three rounds let a caller on the event loop receive a response and send its next call without a poll in
// between: the router runs, then the caller, then the router again.
constexpr int max_rounds_between_polls = 3;

}  // namespace

void loop_backend::exec_later(caf::resumable* job) {
  // Drop the job in a forked child. CAF sends job pointers through a pipe that the child shares with its
  // parent, so the parent would run a pointer that is valid only in the child. The job is deliberately
  // leaked, because its destructor may post further jobs.
  if (!process_.is_same_process()) return;
  // Only I/O actors and posted functions run on this loop. CAF passes other jobs to its thread pool.
  const auto kind = job->subtype();
  const bool runs_on_loop = kind == caf::resumable::io_actor || kind == caf::resumable::function_object;
  if (runs_on_loop && std::this_thread::get_id() == thread_id())
    ready_.emplace_back(job, false);
  else
    default_multiplexer::exec_later(job);
}

void loop_backend::run() {
  os::abort_on_exception("event loop", [this] { run_until_closed(); });
}

void loop_backend::run_until_closed() {
  while (num_socket_handlers() > 0) {
    poll_once(ready_.empty());
    int round = 0;
    do {
      running_.swap(ready_);
      for (auto& job : running_) resume(std::move(job));
      running_.clear();
      // Apply pending socket removals before the next job runs, because that job may close one of those
      // sockets.
      handle_internal_events();
    } while (++round < max_rounds_between_polls && !ready_.empty());
  }
}

}  // namespace troupe::net
