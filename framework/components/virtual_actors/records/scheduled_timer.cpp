#include "virtual_actors/records/scheduled_timer.hpp"

#include <algorithm>

#include "virtual_actors/records/stored_row.hpp"
#include "virtual_actors/records/stored_trace.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

scheduled_timer scheduled_timer::starting(const schedule& timing, std::uint64_t now,
                                          std::string_view payload) {
  const auto period = duration(timing.period) > 0s ? to_micros(std::max<duration>(timing.period, 1ms)) : 0;
  return {now + to_micros(timing.delay), period, timing.missed, std::string(payload)};
}

result<scheduled_timer> scheduled_timer::parse(std::string_view bytes) {
  return read_stored_row<stored::Reminder>(bytes, [&](stored::Reminder::Reader source) {
    return scheduled_timer{source.getDue(),
                           source.getPeriod(),
                           static_cast<missed_policy>(source.getMissedPolicy()),
                           std::string(wire::bytes_of(source.getPayload())),
                           retry_state::read(source.getRetry()),
                           read_trace(source.getOrigin()),
                           source.getHasSetItself()};
  });
}

std::string scheduled_timer::serialize() const {
  return serialize_struct<stored::Reminder>(payload.size(), [this](stored::Reminder::Builder target) {
    target.setDue(due);
    target.setPeriod(period);
    target.setMissedPolicy(static_cast<std::uint8_t>(missed));
    if (!payload.empty()) target.setPayload(wire::data_of(payload));
    if (retry != retry_state()) retry.write(target.initRetry());
    target.setHasSetItself(has_set_itself);
    if (origin.trace) write_trace(target.initOrigin(), origin);
  });
}

bool scheduled_timer::should_fire(std::uint64_t now) const {
  const auto lateness = period > 0 ? (now - due) % period : now - due;
  return missed != missed_policy::skip || lateness <= to_micros(5s);
}

bool scheduled_timer::advance(std::uint64_t now) {
  if (period == 0) return false;
  retry = {};
  due += period * (missed == missed_policy::catch_up ? 1 : (std::max(now, due) - due) / period + 1);
  return true;
}

}  // namespace troupe::virtual_actors
