// The calls that a turn makes are not part of its commit, so running the turn again would repeat them. This
// guard prevents that for the calls that are not idempotent:
//
// - A router marks the attempts that follow a lost one. Such an attempt sends no such call, and fails. The
//   first attempt pays nothing for this.
// - A client's own repetition, with an idempotency key, has no such mark. The actor therefore records the key
//   as used before the first such call leaves.
#pragma once

#include <exception>
#include <memory>
#include <mutex>
#include <string>

#include "runtime/repeat_guard.hpp"
#include "virtual_actors/records/logged_call.hpp"

namespace troupe::virtual_actors {

class actor_storage;

/// The guard of one turn. Only `admit` may be called outside the actor.
class nested_call_guard final : public runtime::repeat_guard,
                                public std::enable_shared_from_this<nested_call_guard> {
 public:
  /// The arguments must stay valid until `end`. REQUIRES: `call.may_be_repetition()`.
  nested_call_guard(actor_storage& stored, const call_identity& call)
      : has_key_(!call.idempotency_key.empty()), stored_(&stored), call_(call) {}

  result<std::shared_ptr<runtime::output_gate>> admit(const std::string& target) override;
  /// Returns the target of a call that `admit` has refused, or an empty string.
  std::string refused_target() const;
  /// Returns the error with which the turn must fail, even if its handler has ignored the refusal, or null.
  std::exception_ptr refusal() const;
  /// Admits all later calls. Call it when the turn has ended, or has committed and so cannot run again.
  void end();

 private:
  void record_key();

  const bool has_key_;
  const std::shared_ptr<runtime::output_gate> key_is_durable_ = std::make_shared<runtime::output_gate>();
  bool has_recorded_key_ = false;
  mutable std::mutex mutex_;  // guards the following members, of which only the actor changes `stored_`
  std::string refused_target_;
  actor_storage* stored_;  // null after `end`
  const call_identity& call_;
};

}  // namespace troupe::virtual_actors
