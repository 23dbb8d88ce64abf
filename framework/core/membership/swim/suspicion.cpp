#include "membership/swim/suspicion.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::membership {

namespace {

// The most reports from unhealthy members that a suspicion stores. More would not affect any decision.
constexpr int max_untrusted_reports = 2;

duration scaled(duration value, double factor) {
  return std::chrono::duration_cast<duration>(value * factor);
}

}  // namespace

suspicion_bounds suspicion_bounds_for(const options& settings, std::size_t live_count) {
  const double size_factor =
      std::max(1.0, std::log10(static_cast<double>(std::max<std::size_t>(live_count, 1))));
  const auto required = settings.suspicion_confirmations;
  const auto min_timeout = scaled(settings.probe_interval, settings.suspicion_multiplier * size_factor);
  return {.min_timeout = min_timeout,
          .max_timeout = scaled(min_timeout, settings.suspicion_max_timeout_multiplier),
          .confirmations = live_count >= static_cast<std::size_t>(required) + 2 ? required : 0};
}

suspicion::suspicion(node_id reporter, reporter_trust trust, suspicion_bounds bounds, time_point now)
    : reports_{{reporter, now}},
      trusted_count_(trust == reporter_trust::trusted ? 1 : 0),
      bounds_(bounds),
      started_(now) {}

bool suspicion::confirm(node_id reporter, reporter_trust trust, time_point now) {
  const auto untrusted_count = static_cast<int>(reports_.size()) - trusted_count_;
  const bool is_full = trust == reporter_trust::untrusted ? untrusted_count >= max_untrusted_reports
                                                          : trusted_count_ > bounds_.confirmations;
  if (is_full && !has_single_reporter()) return false;
  if (std::ranges::find(reports_, reporter, &report::reporter) != reports_.end()) return false;
  reports_.push_back({reporter, now});
  return trust == reporter_trust::trusted && ++trusted_count_ > 1 && bounds_.confirmations > 0;
}

time_point suspicion::last_report_time(node_id except) const {
  auto last = time_point::min();
  for (const auto& entry : reports_)
    if (entry.reporter != except) last = std::max(last, entry.time);
  return last;
}

time_point suspicion::deadline() const {
  if (bounds_.confirmations == 0 || verified_) return started_ + bounds_.min_timeout;
  // timeout = max - (max - min) * log(C + 1) / log(K + 1), where C is the number of trusted reporters after
  // the first and K is `bounds_.confirmations`.
  const auto confirmations = std::max(0, trusted_count_ - 1);
  const double progress = std::log(confirmations + 1.0) / std::log(bounds_.confirmations + 1.0);
  return started_ +
         std::max(bounds_.min_timeout,
                  bounds_.max_timeout - scaled(bounds_.max_timeout - bounds_.min_timeout, progress));
}

}  // namespace troupe::membership
