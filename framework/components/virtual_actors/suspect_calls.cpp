#include "virtual_actors/suspect_calls.hpp"

#include <algorithm>
#include <utility>

namespace troupe::virtual_actors {

namespace {

constexpr std::size_t max_suspects = 16;

std::uint64_t review_time(const suspect_call& suspect) {
  return suspect.updated_at + to_micros(suspect.runner.node ? duration(2s) : duration(24h));
}

}  // namespace

std::vector<suspect_call> suspect_calls::review(const attempt_context& replica) {
  std::vector<suspect_call> crashed;
  for (auto& suspect : calls) {
    if (!suspect.runner.node || !replica.has_crashed(std::exchange(suspect.runner, {}))) continue;
    ++suspect.crashes;
    suspect.updated_at = replica.now;
    crashed.push_back(suspect);
  }
  std::erase_if(calls, [&](const auto& suspect) {
    return suspect.crashes <= 1 || review_time(suspect) <= replica.now;
  });
  return crashed;
}

result<bool> suspect_calls::begin(std::uint64_t fingerprint, std::string_view method, bool is_retry,
                                  const attempt_context& replica) {
  auto suspect = std::ranges::find(calls, fingerprint, &suspect_call::fingerprint);
  if (suspect == calls.end()) {
    if (!is_retry) return false;
    if (calls.size() >= max_suspects) calls.erase(calls.begin());
    suspect = calls.insert(calls.end(), {fingerprint, std::string(method), 1});
  }
  // A retry starts together with those of all other calls that were lost, so a third crash would prove
  // nothing.
  if (suspect->crashes >= (is_retry ? max_crashes - 1 : max_crashes) &&
      replica.now < suspect->updated_at + to_micros(quarantine_time))
    return error{code::failed_precondition,
                 "the request was not executed, because " + std::to_string(suspect->crashes) +
                     " nodes crashed while they ran it; look for a crash report in their logs"};
  suspect->runner = replica.self;
  suspect->updated_at = replica.now;
  return true;
}

void suspect_calls::finish(std::uint64_t fingerprint) {
  std::erase_if(calls, [fingerprint](const auto& suspect) { return suspect.fingerprint == fingerprint; });
}

std::uint64_t suspect_calls::next_review() const {
  return calls.empty() ? 0 : review_time(std::ranges::min(calls, {}, review_time));
}

}  // namespace troupe::virtual_actors
