#include "wire/streaming/resumption_policy.hpp"

#include <utility>

namespace troupe::streaming {

void resumption_policy::on_open(const stream_traits& traits) {
  traits_ = traits;
  idle_since_ = {};
}

bool resumption_policy::can_resume(upload_state upload) const {
  if (upload == upload_state::discarded) return false;
  // Sending the client's items again would make the new replica repeat the response items that the client has
  // already received.
  if (upload == upload_state::buffered && items_ > 0) return false;
  return traits_.has_position || (items_ == 0 && traits_.is_idempotent);
}

resume_decision resumption_policy::on_lost(upload_state upload, time_point now) {
  if (upload == upload_state::discarded && traits_.is_idempotent)
    return {std::nullopt,
            "the stream cannot be replayed to another replica because more than 256 KiB had been sent, which "
            "is all that the caller keeps for a replay"};
  if (!can_resume(upload)) return {};
  if (const auto delay = backoff_.on_lost(now)) return {delay, {}};
  return {std::nullopt, "the stream was interrupted repeatedly without receiving an item"};
}

std::optional<duration> resumption_policy::on_resume_failed(code status, bool was_rebalancing,
                                                            time_point now) {
  const bool is_transient =
      status == code::unavailable || status == code::deadline_exceeded || status == code::resource_exhausted;
  if (!is_transient && !was_rebalancing) return std::nullopt;
  return backoff_.on_lost(now);
}

bool resumption_policy::check_idle(bool sender_has_credit, time_point now) {
  if (!has_idle_timeout()) return false;
  if (std::exchange(received_since_check_, false) || !sender_has_credit || idle_since_ == time_point{}) {
    idle_since_ = now;
    return false;
  }
  return now - idle_since_ >= traits_.idle_timeout;
}

}  // namespace troupe::streaming
