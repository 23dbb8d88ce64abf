#include "net/loop_backend.hpp"

#include <thread>
#include <utility>

#include "os/fatal.hpp"

namespace troupe::net {

namespace {

// Of a caller on the event loop that gets an answer and asks again: the router's turn, its own, and the
// router's. Sockets wait for no more than that.
constexpr int rounds_between_polls = 3;

}  // namespace

void loop_backend::exec_later(caf::resumable* next) {
  // CAF passes the job's address through a pipe, which a forked child shares with its parent. The parent
  // would run whatever it has at that address. The job is leaked, because its destructor may post further
  // jobs.
  if (!process_.is_here()) return;
  // CAF's scheduler runs the other kinds.
  const auto kind = next->subtype();
  const bool is_ours = kind == caf::resumable::io_actor || kind == caf::resumable::function_object;
  if (is_ours && std::this_thread::get_id() == thread_id())
    due_.emplace_back(next, false);
  else
    default_multiplexer::exec_later(next);
}

void loop_backend::run() {
  os::abort_on_exception("event loop", [this] { run_until_closed(); });
}

void loop_backend::run_until_closed() {
  while (num_socket_handlers() > 0) {
    poll_once(due_.empty());
    int round = 0;
    do {
      running_.swap(due_);
      for (auto& each : running_) resume(std::move(each));
      running_.clear();
      // Before anything else runs: it may close a socket that was given up just now.
      handle_internal_events();
    } while (++round < rounds_between_polls && !due_.empty());
  }
}

}  // namespace troupe::net
