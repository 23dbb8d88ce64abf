#include "virtual_actors/retry_state.hpp"

#include <algorithm>

#include <troupe/ids.hpp>

#include "virtual_actors/actor_storage.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

/// Returns true at every third start of work that is older than a failed commit of its shard. Its own commits
/// may be the ones that fail, and it would then block the actor's other work.
bool keeps_losing_commits(const actor_storage& stored, const std::string& work, std::uint64_t since) {
  constexpr std::size_t max_counters = 4096;
  if (since > stored.runtime().group->report_of(stored.shard()).unsettled_at) return false;
  auto& restarts = stored.runtime().restarts;
  if (restarts.size() >= max_counters) restarts.clear();
  return ++restarts[hash_of(work, hash_of(stored.key().text, since))] % 3 == 0;
}

std::uint64_t backoff(std::uint32_t attempts, const actor_options& options) {
  duration delay = 1s;
  for (std::uint32_t i = 1; i < attempts && delay < options.max_backoff; ++i) delay *= 4;
  return to_micros(std::min(delay, options.max_backoff));
}

}  // namespace

task<bool> retry_state::begin_attempt(actor_storage& stored, std::string work, std::uint64_t since) {
  const auto now = stored.runtime().store_time();
  if (has_committed) co_return give_up("an attempt committed changes, but did not finish"), false;
  if (keeps_losing_commits(stored, work, since))
    co_return postpone("its attempts keep being interrupted, probably because their commits fail", now, 2s),
        false;
  const auto admitted = co_await screen_work(stored, work, since);
  if (admitted) co_return ++attempts, true;
  if (admitted.error().code == code::unavailable) {
    postpone(admitted.error().message, now, 1s);
  } else if (stored.runtime().options.max_attempts == 0) {
    postpone(admitted.error().message, now, suspect::quarantine_time);
  } else {
    give_up(admitted.error().message);
    clear_suspect(stored, work);  // so that an operator can retry it
    clear_suspect(stored, name_of_callback(work));
  }
  co_return false;
}

void retry_state::fail_attempt(std::string_view reason, std::uint64_t now, const actor_options& options) {
  give_up(reason);
  ++failures;
  is_dead = has_committed || (options.max_attempts != 0 && failures >= options.max_attempts);
  not_before = now + backoff(failures, options);
}

void retry_state::postpone(std::string_view reason, std::uint64_t now, duration delay) {
  give_up(reason);
  is_dead = false;
  not_before = now + to_micros(delay);
}

void retry_state::give_up(std::string_view reason) {
  constexpr std::size_t max_error_bytes = 256;
  last_error = reason.substr(0, max_error_bytes);
  is_dead = true;
}

retry_state retry_state::read(stored::Retry::Reader source) {
  return {.attempts = source.getAttempts(),
          .failures = source.getFailures(),
          .has_committed = source.getHasCommitted(),
          .is_dead = source.getIsDead(),
          .not_before = source.getNotBefore(),
          .last_error = wire::text_of(source.getLastError())};
}

void retry_state::write(stored::Retry::Builder target) const {
  target.setAttempts(attempts);
  target.setFailures(failures);
  target.setHasCommitted(has_committed);
  target.setIsDead(is_dead);
  target.setNotBefore(not_before);
  if (!last_error.empty()) wire::fill(target.initLastError(wire::size_of(last_error)), last_error);
}

}  // namespace troupe::virtual_actors
