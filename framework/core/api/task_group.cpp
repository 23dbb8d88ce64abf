#include <troupe/combinators.hpp>

namespace troupe::detail {

bool task_group::start(awaiting_coroutine waiter) {
  for (auto& member : members_) {
    member.promise->set_context(waiter.owner, waiter.cancellation);
    member.promise->set_on_done(on_done, &member);
    member.frame.resume();
    if (remaining_ == 0) return false;
  }
  waiter_ = waiter.handle;
  return true;
}

void task_group::on_done(void* member) {
  auto& finished = *static_cast<member_task*>(member);
  auto& group = *finished.group;
  if (group.remaining_ == 0) return;
  group.last_finished_ = static_cast<std::size_t>(&finished - group.members_.data());
  if (--group.remaining_ == 0) finished.promise->set_continuation(group.waiter_);
}

}  // namespace troupe::detail
