// How `when_any`, `with_timeout` and the time limits give up on a task, and how `uninterruptible` delays
// that.
#include <algorithm>

#include <troupe/combinators.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/api/exception_message.hpp>
#include <troupe/synchronization.hpp>

namespace troupe::detail {

namespace {

constinit thread_local abandonment* current_abandonment = nullptr;

task<> warn_about_long_section(const context* owner) {
  constexpr duration patience = 1min;
  co_await sleep(patience);
  if (owner != nullptr)
    context_access::log(*owner).error(
        "a timeout or when_any() has waited for an uninterruptible section for {}; limit the waits in that "
        "section with with_timeout()",
        format_duration(patience));
}

void log_discarded(const context& owner, const std::exception_ptr& failure) {
  try {
    std::rethrow_exception(failure);
  } catch (...) {
    context_access::log(owner).error("an uninterruptible section that lost in when_any() {}",
                                     describe_current_exception());
  }
}

}  // namespace

// --- Locks of abandoned tasks --------------------------------------------------------------------------

abandonment::abandonment() : outer_(std::exchange(current_abandonment, this)) {}
abandonment::~abandonment() { current_abandonment = outer_; }

abandonment::job_link::~job_link() {
  if (current_abandonment == nullptr) return;
  auto& permits = current_abandonment->permits_;
  if (!permits) permits = std::make_shared<std::vector<std::shared_ptr<const void>>>();
  *inherited = permits;
}

void abandonment::release(std::shared_ptr<const void> permit) {
  if (current_abandonment != nullptr && current_abandonment->permits_)
    current_abandonment->permits_->push_back(std::move(permit));
}

// --- Uninterruptible sections --------------------------------------------------------------------------

bool uninterruptible_section::enter(task_environment& environment) {
  for (auto* scope = environment.scope; scope != nullptr && !scope->is_section_; scope = scope->outer_) {
    if (!scope->on_closed_) continue;
    // The tasks that wait for this one could keep their locks forever, so none may outlive its sections.
    scope->stops_after_sections = true;
    return false;
  }
  environment_ = &environment;
  own_.is_section_ = true;
  environment = own_.nest_in({environment.owner, nullptr, environment.scope});
  for (auto* scope = own_.outer_; scope != nullptr; scope = scope->outer_) ++scope->open_sections_;
  return true;
}

bool uninterruptible_section::leave(const std::exception_ptr& failure) {
  if (environment_ == nullptr) return true;
  auto& environment = *std::exchange(environment_, nullptr);
  environment.scope = own_.outer_;
  bool may_continue = true, is_nested = false;
  for (auto* scope = own_.outer_; scope != nullptr; scope = scope->outer_) {
    is_nested |= scope->is_section_;
    may_continue &= is_nested || !scope->stops_after_sections;
    if (--scope->open_sections_ == 0 && scope->on_closed_) scope->on_closed_();
  }
  if (!may_continue && failure && environment.owner != nullptr) log_discarded(*environment.owner, failure);
  return may_continue;
}

uninterruptible_section::~uninterruptible_section() { (void)leave(nullptr); }

// A section beside the task may still be open, and need a lock that the task holds. The task therefore
// destroys the largest branch around itself that has no open section.
task<> uninterruptible_section::withdraw() {
  struct branch_destroyer : std::suspend_always {
    void await_suspend(awaiting_coroutine waiter) const {
      const abandon_scope* branch = nullptr;
      for (const auto* scope = waiter.scope; !scope->has_open_section(); scope = scope->outer_) {
        if (scope->on_closed_) return;  // All of it is about to be destroyed.
        branch = scope;
      }
      branch->abandon(branch->member);
    }
  };
  co_await wait_out(1ns);  // so that no other coroutine of the branch is on the stack
  co_await branch_destroyer();
}

task<> close_scopes(std::vector<abandon_scope*> scopes, std::function<void(std::size_t)> on_closed) {
  co_await detach_from_cancellation();
  const auto& environment = co_await this_task();
  auto warning = warn_about_long_section(environment.owner);
  warning.start();
  async_event progress;
  for (auto* const scope : scopes) scope->close([progress]() mutable { progress.set(); });
  for (auto open = scopes.size(); open > 0;) {
    for (std::size_t i = 0; i < scopes.size(); ++i) {
      if (scopes[i] == nullptr || scopes[i]->has_open_section()) continue;
      scopes[i] = nullptr;
      --open;
      if (on_closed) on_closed(i);
    }
    progress.reset();
    if (open > 0) co_await progress.wait();
  }
}

// --- Groups of tasks -----------------------------------------------------------------------------------

// A section refers to the scope of its task, so it must end first.
task_group::~task_group() {
  for (auto& member : members_)
    if (member.scope.has_open_section()) member.destroy(member.owner);
}

bool task_group::start(awaiting_coroutine waiter) {
  for (auto& member : members_) {
    member.promise->environment() = member.scope.nest_in(waiter);
    member.scope.abandon = [](void* task) { static_cast<member_task*>(task)->abandon_if_unfinished(); };
    member.scope.member = &member;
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

void task_group::member_task::abandon_if_unfinished() {
  if (!frame || frame.done()) return;
  const abandonment keeps_locks;
  frame = nullptr;
  destroy(owner);
}

bool task_group::abandon_rest() {
  for (auto& member : members_)
    if (!member.scope.has_open_section()) member.abandon_if_unfinished();
  return std::ranges::none_of(members_, [](const auto& member) { return member.scope.has_open_section(); });
}

task<> task_group::finish_sections(bool discards_results) {
  std::vector<member_task*> losers;
  std::vector<abandon_scope*> scopes;
  for (auto& member : members_) {
    if (!member.scope.has_open_section()) continue;
    member.scope.stops_after_sections = discards_results;
    losers.push_back(&member);
    scopes.push_back(&member.scope);
  }
  const std::function<void(std::size_t)> abandon = [&](std::size_t i) { losers[i]->abandon_if_unfinished(); };
  co_await close_scopes(std::move(scopes), abandon);
}

}  // namespace troupe::detail
