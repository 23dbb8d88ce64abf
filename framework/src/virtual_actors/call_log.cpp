#include "virtual_actors/call_log.hpp"

#include <algorithm>
#include <utility>

namespace troupe::virtual_actors {

namespace {

bool is_same_call(const call_identity& left, const call_identity& right) {
  return left.sequence == right.sequence && left.caller == right.caller;
}

/// Returns true if the entry `logged` is no longer needed once `attempt` has been logged.
bool is_superseded(const call_identity& logged, const call_identity& attempt) {
  return is_same_call(logged, attempt) ||
         (logged.idempotency_key.empty() && logged.sequence < attempt.oldest_open &&
          logged.caller == attempt.caller);
}

bool is_outdated(const call_identity& attempt, const call_identity& logged) {
  return (attempt.sequence < logged.oldest_open && attempt.caller == logged.caller) ||
         (is_same_call(attempt, logged) && attempt.lost_attempts < logged.lost_attempts);
}

}  // namespace

result<const logged_call*> call_log::check(const call_identity& attempt, std::uint64_t now) const {
  const logged_call* earlier = nullptr;
  std::size_t needed_entries = 0, needed_by_client = 0;
  for (const auto& entry : entries) {
    const auto& logged = entry->identity;
    if (is_outdated(attempt, logged))
      return error{code::aborted, "this attempt arrived after its caller had stopped waiting for it"};
    const bool is_expired = logged.keep_until < now;
    const bool has_same_key =
        !is_expired && !attempt.idempotency_key.empty() && attempt.idempotency_key == logged.idempotency_key;
    if (has_same_key && attempt.fingerprint != logged.fingerprint)
      return error{code::failed_precondition,
                   "the idempotency key was already used for a different request; use a new key"};
    if ((has_same_key || is_same_call(attempt, logged)) && entry->outcome != call_outcome::no_effect)
      earlier = entry.get();
    if (is_expired || is_superseded(logged, attempt)) continue;
    ++needed_entries;
    needed_by_client += attempt.client != 0 && attempt.client == logged.client &&
                        attempt.idempotency_key.empty() == logged.idempotency_key.empty();
  }
  if (earlier != nullptr && earlier->outcome == call_outcome::partial)
    return error{code::aborted,
                 "an earlier attempt of this call committed changes but did not succeed, so the call is not "
                 "executed again; check the actor's state before you repeat it"};
  if (earlier == nullptr && (needed_entries >= max_entries || needed_by_client >= max_entries_per_client))
    return error{code::resource_exhausted, "the actor already remembers " + std::to_string(needed_entries) +
                                               " calls in order to recognize their retries; try again later, "
                                               "or lower hosting.actors.idempotency_window "
                                               "or the senders' message_timeout"};
  return earlier;
}

void call_log::record(logged_call call, std::uint64_t now) {
  auto& identity = call.identity;
  // A call that had no effect leaves its key unused, so that the client can repeat it.
  if (call.outcome == call_outcome::no_effect) identity.idempotency_key.clear();
  std::erase_if(entries, [&](const auto& entry) {
    if (!is_superseded(entry->identity, identity)) return false;
    // The new entry takes over the task of rejecting the late attempts of the dropped one.
    identity.keep_until = std::max(identity.keep_until, entry->identity.keep_until);
    identity.oldest_open = std::max(identity.oldest_open, entry->identity.oldest_open);
    return true;
  });
  drop_expired(now);
  entries.push_back(std::make_shared<const logged_call>(std::move(call)));
}

void call_log::drop_expired(std::uint64_t now) {
  std::erase_if(entries, [now](const auto& entry) { return entry->identity.keep_until < now; });
}

std::uint64_t call_log::keep_until() const {
  std::uint64_t latest = 0;
  for (const auto& entry : entries) latest = std::max(latest, entry->identity.keep_until);
  return latest;
}

}  // namespace troupe::virtual_actors
