#include "virtual_actors/retry_state.hpp"

#include <algorithm>
#include <utility>

#include <troupe/ids.hpp>

#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr duration postponement = 10s;

std::uint64_t backoff(std::uint32_t attempts, const actor_options& options) {
  duration delay = 1s;
  for (std::uint32_t i = 1; i < attempts && delay < options.max_backoff; ++i) delay *= 4;
  return to_micros(std::min(delay, options.max_backoff));
}

}  // namespace

bool attempt_context::has_crashed(const identity& runner) const {
  const auto* const member = membership.find(runner.node);
  return runner != self && (member == nullptr || member->epoch != runner.epoch ||
                            member->state == member_state::suspect || member->state == member_state::dead);
}

attempt_permit retry_state::begin_attempt(const attempt_context& replica, std::uint64_t seed) {
  constexpr std::uint32_t max_interruptions = 3;
  if (const auto previous = std::exchange(runner, {}); has_committed) {
    give_up("an attempt committed changes, but did not finish");
  } else if (previous.node && replica.has_crashed(previous) && replica.options.max_attempts != 0) {
    last_error = std::to_string(++crashes) + " nodes crashed while they ran it";
    is_dead = crashes >= max_crashes;
  } else if (previous.node && attempts - failures >= max_interruptions) {
    postpone("its attempts keep being interrupted, probably because their commits fail", replica.now);
    return nullptr;
  }
  if (is_dead) return nullptr;
  // All work of a crashed node resumes together, so healthy work shares the first crashes with their cause.
  auto permit = std::make_shared<runtime::permit>(replica.last_attempts);
  if (crashes == max_crashes - 1 && !permit->try_resize(1)) {
    not_before = replica.now + mix(seed ^ replica.now) % to_micros(postponement) + 1;
    return nullptr;
  }
  ++attempts;
  runner = replica.self;
  not_before = replica.now + backoff(failures + 1, replica.options);
  return permit;
}

void retry_state::fail_attempt(std::string_view reason, std::uint64_t now, const actor_options& options) {
  give_up(reason);
  ++failures;
  crashes = 0;
  is_dead = has_committed || (options.max_attempts != 0 && failures >= options.max_attempts);
  not_before = now + backoff(failures, options);
}

void retry_state::postpone(std::string_view reason, std::uint64_t now) {
  give_up(reason);
  is_dead = false;
  not_before = now + to_micros(postponement);
}

void retry_state::give_up(std::string_view reason) {
  constexpr std::size_t max_error_bytes = 256;
  last_error = reason.substr(0, max_error_bytes);
  runner = {};
  is_dead = true;
}

retry_state retry_state::read(stored::Retry::Reader source) {
  return {.attempts = source.getAttempts(),
          .failures = source.getFailures(),
          .crashes = source.getCrashes(),
          .runner = read_runner(source.getRunner()),
          .has_committed = source.getHasCommitted(),
          .is_dead = source.getIsDead(),
          .not_before = source.getNotBefore(),
          .last_error = wire::text_of(source.getLastError())};
}

void retry_state::write(stored::Retry::Builder target) const {
  target.setAttempts(attempts);
  target.setFailures(failures);
  target.setCrashes(crashes);
  if (runner.node) write_runner(target.initRunner(), runner);
  target.setHasCommitted(has_committed);
  target.setIsDead(is_dead);
  target.setNotBefore(not_before);
  if (!last_error.empty()) wire::fill(target.initLastError(wire::size_of(last_error)), last_error);
}

}  // namespace troupe::virtual_actors
