// Coroutines of one service that wait to be woken, first come, first served. Each goes on in a turn of its
// own. Unlike async_mutex it allocates nothing while nobody waits: each of a million actors has one.
#pragma once

#include <functional>
#include <list>

#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/runtime/run_queue.hpp>

namespace troupe::virtual_actors {

class wait_list {
 public:
  auto wait() {
    struct awaiter : internal::seldom_resumable {
      explicit awaiter(wait_list& where) : in(where) {}
      bool await_ready() const noexcept { return false; }
      void await_suspend(std::coroutine_handle<> handler) { in.waiting_.emplace_back(suspend(handler)); }
      void await_resume() const noexcept {}
      wait_list& in;
    };
    return awaiter(*this);
  }

  /// False where nobody waits.
  bool wake_one() {
    if (waiting_.empty()) return false;
    runtime::run_queue::current()->post(std::move(waiting_.front()));
    waiting_.pop_front();
    return true;
  }
  void wake_all() {
    while (wake_one()) continue;
  }
  std::size_t size() const { return waiting_.size(); }

 private:
  std::list<std::function<void()>> waiting_;
};

}  // namespace troupe::virtual_actors
