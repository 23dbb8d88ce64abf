#include "node/versions/schema_gate.hpp"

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

schema_gate::verdict schema_gate::decide(const std::vector<service_version>& ordered) const {
  verdict decided;
  bool may_close = !is_admitted_;
  for (const auto& other : ordered) {
    // A newer version must not keep an older one from adding replicas.
    if (other.is_serving() && other.id.schema_digest == own_digest_ && other.serving_since != 0)
      may_close = false;
    if (!must_compare(other)) continue;
    const auto found = comparisons_.find(other.id.schema_digest);
    const auto known = found != comparisons_.end() ? found->second : comparison{};
    const bool is_binding = may_close && !other.is_stuck;
    if (known.misread && !known.misread->empty()) {
      const auto conflict = "its schema conflicts with that of " + other.describe() + ": " + *known.misread;
      if (is_binding)
        return {
            ready_state::refused,
            conflict + ". To break compatibility, stop the old version first, or choose a new service name"};
      decided.warning = "stop one of them, because this replica is running although " + conflict;
    } else if (!known.misread && !known.failure.empty()) {
      if (decided.warning.empty())
        decided.warning = "this replica runs without knowing whether it is compatible with " +
                          other.describe() + ": " + known.failure;
    } else if (!known.misread && is_binding) {
      decided.state = ready_state::starting;
      decided.reason = "it is comparing its schema with that of " + other.describe();
    }
  }
  return decided;
}

}  // namespace troupe::versions
