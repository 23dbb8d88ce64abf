#include "balancing/stats/error_streaks.hpp"

#include <cmath>

#include <troupe/ids.hpp>

namespace troupe::balancing {

void error_streaks::reset(replica_index replica) {
  if (replica >= streaks_.size()) streaks_.resize(replica + 1);
  streaks_[replica] = {};
}

void error_streaks::record(replica_index replica, const response& latest) {
  constexpr double significance = 1e-6;
  ++sequence_;
  const std::size_t index = (latest.key ? mix(*latest.key) : sequence_) % slots;
  recent_[index] = {sequence_, latest.is_error};
  streak& current = streaks_[replica];
  if (!latest.is_error) {
    current = {.last_success = latest.received};
    return;
  }
  // Ignore an error whose request was sent before the last success arrived. If errors are slower than
  // successes, they arrive last and would otherwise look like a streak whenever traffic pauses.
  if (latest.sent < current.last_success) return;
  if (current.length == 0) {
    current.first_sequence = sequence_;
    current.start = latest.received;
  }
  if (!latest.key || !current.keys[index]) ++current.length;
  current.keys[index] = true;
  current.is_outlier =
      std::pow(error_share_since(current.first_sequence), static_cast<double>(current.length)) < significance;
}

double error_streaks::error_share_since(std::uint64_t sequence) const {
  int total = 0;
  int errors = 0;
  for (const slot& entry : recent_) {
    if (entry.sequence < sequence) continue;
    ++total;
    errors += entry.is_error ? 1 : 0;
  }
  return static_cast<double>(errors) / total;
}

}  // namespace troupe::balancing
