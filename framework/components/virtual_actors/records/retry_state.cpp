#include "virtual_actors/records/retry_state.hpp"

#include <algorithm>

#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

std::uint64_t backoff(std::uint32_t attempts, const actor_options& options) {
  duration delay = 1s;
  for (std::uint32_t i = 1; i < attempts && delay < options.max_backoff; ++i) delay *= 4;
  return to_micros(std::min(delay, options.max_backoff));
}

}  // namespace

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
