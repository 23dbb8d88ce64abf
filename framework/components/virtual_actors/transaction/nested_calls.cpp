#include "virtual_actors/transaction/nested_calls.hpp"

#include <utility>

#include <troupe/application_error.hpp>

#include "virtual_actors/transaction/actor_storage.hpp"
#include "virtual_actors/transaction/call_log.hpp"

namespace troupe::virtual_actors {

result<gate_ptr> nested_call_guard::admit(const std::string& target) {
  {
    const std::lock_guard lock(mutex_);
    if (stored_ == nullptr) return gate_ptr();
    if (!has_key_) {
      refused_target_ = target;
      return error{code::aborted,
                   "the call was not sent, because an interrupted attempt may have made it already"};
    }
  }
  if (const auto& actor = key_is_durable_->queue; actor == runtime::run_queue::current())
    record_key();
  else
    actor->post([self = shared_from_this()] { self->record_key(); });
  return key_is_durable_;
}

void nested_call_guard::record_key() {
  if (stored_ == nullptr || std::exchange(has_recorded_key_, true)) return;
  if (stored_->failure() != nullptr) return key_is_durable_->resolve(false);
  stored_->seal_apart([this] { record_interrupted_call(*stored_, call_); });
  const auto commit = stored_->gate();
  if (!commit) return key_is_durable_->resolve(stored_->failure() == nullptr);
  commit->when_resolved([&commit = *commit, gate = key_is_durable_] { gate->resolve(commit.is_open()); });
}

std::string nested_call_guard::refused_target() const {
  const std::lock_guard lock(mutex_);
  return refused_target_;
}

std::exception_ptr nested_call_guard::refusal() const {
  if (refused_target().empty()) return nullptr;
  return std::make_exception_ptr(
      application_error(code::aborted,
                        "an earlier attempt of this call was interrupted, and may have had effects outside "
                        "the actor, so the call is not executed again; check them before you repeat it"));
}

void nested_call_guard::end() {
  {
    const std::lock_guard lock(mutex_);
    stored_ = nullptr;
  }
  if (!has_recorded_key_) key_is_durable_->resolve(false);
}

}  // namespace troupe::virtual_actors
