#include "node/versions/schema_gate.hpp"

#include <algorithm>
#include <utility>

namespace troupe::versions {

bool schema_gate::must_compare(const service_version& other) const {
  const auto digest = other.id.schema_digest;
  return other.is_serving() && own_digest_ != 0 && digest != 0 && digest != own_digest_;
}

std::vector<std::uint64_t> schema_gate::update(const std::vector<service_version>& ordered, time_point now) {
  auto previous = std::exchange(comparisons_, {});
  std::vector<std::uint64_t> missing;
  for (const auto& other : ordered) {
    const auto digest = other.id.schema_digest;
    if (!must_compare(other) || comparisons_.contains(digest)) continue;
    if (!previous.contains(digest)) missing.push_back(digest);
    comparisons_.emplace(digest, previous.try_emplace(digest, comparison{now}).first->second);
  }
  return missing;
}

bool schema_gate::awaits(std::uint64_t digest) const {
  const auto found = comparisons_.find(digest);
  return found != comparisons_.end() && !found->second.misread;
}

void schema_gate::on_compared(std::uint64_t digest, std::string misread) {
  if (awaits(digest)) comparisons_.at(digest).misread = std::move(misread);
}

void schema_gate::on_fetch_failed(std::uint64_t digest, std::string reason, time_point now) {
  if (!awaits(digest)) return;
  if (auto& pending = comparisons_.at(digest);
      pending.failure.empty() && now - pending.started >= fetch_timeout)
    pending.failure = std::move(reason);
}

void schema_gate::review_refusal(const std::vector<service_version>& ordered, time_point now) {
  bool is_present = false, may_serve = false;
  for (const auto& other : ordered) {
    if (other.id.schema_digest != refusal_->digest) continue;
    is_present = true;
    may_serve |= !other.is_stuck && other.standing != standing::standby;
  }
  auto& expires_at = refusal_->expires_at;
  expires_at = may_serve ? never : std::min(expires_at, is_present ? now : now + restart_grace);
  if (now >= expires_at) refusal_.reset();
}

schema_gate::verdict schema_gate::decide(const std::vector<service_version>& ordered, bool is_canary,
                                         time_point now) {
  if (refusal_) review_refusal(ordered, now);
  verdict decided;
  bool is_older = true;
  for (const auto& other : ordered) {
    const auto digest = other.id.schema_digest;
    if (other.is_serving() && digest == own_digest_ && other.serving_since != 0) is_older = false;
    if (!must_compare(other)) continue;
    const auto found = comparisons_.find(digest);
    const auto known = found != comparisons_.end() ? found->second : comparison{};
    const bool is_binding = is_older && !other.is_stuck;
    if (known.misread && !known.misread->empty()) {
      const auto conflict = "its schema conflicts with that of " + other.describe() + ": " + *known.misread;
      if (is_binding && (!is_admitted_ || is_canary)) {
        refusal_ = {
            digest,
            conflict + ". To break compatibility, stop the old version first, or choose a new service name"};
        break;
      }
      decided.warning = "stop one of them, because this replica is running although " + conflict;
    } else if (!known.misread && !known.failure.empty()) {
      if (decided.warning.empty())
        decided.warning = "this replica runs without knowing whether it is compatible with " +
                          other.describe() + ": " + known.failure;
    } else if (!known.misread && is_binding && !is_admitted_) {
      decided.state = ready_state::starting;
      decided.reason = "it is comparing its schema with that of " + other.describe();
    }
  }
  if (!refusal_) return decided;
  is_admitted_ = false;
  return {.state = ready_state::refused, .reason = refusal_->reason, .expires_at = refusal_->expires_at};
}

}  // namespace troupe::versions
