#include "balancing/stats/stream_stats.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "balancing/stats/math.hpp"

namespace troupe::balancing {

namespace {

/// A measurement lasts for a few times as long as its stream did, because trying a slow replica again costs
/// that long. The upper bound is that of an ejection.
constexpr double lifetime_in_streams = 5, max_lifetime = 30;
constexpr double method_window = 5 * rpc::latency_window;
/// Added to a stream's duration, so that scheduling delays do not count.
constexpr double floor_seconds = .004;
/// A replica has stalled if it should have completed this many streams. It then counts as that much slower.
constexpr double stall_factor = 10;
constexpr double min_completion_seconds = .5;  // so that a short pause is not a stall

}  // namespace

void stream_stats::average::add(double sample, double window) {
  samples = std::min(samples + 1, window);
  value += (sample - value) / samples;
}

stream_stats::entry& stream_stats::advance(replica_index replica, double now) {
  if (replica >= replicas_.size()) replicas_.resize(replica + 1);
  entry& state = replicas_[replica];
  const double elapsed = now - std::exchange(state.advanced_at, now);
  if (state.open > 0) state.busy_time += elapsed, state.stream_time += elapsed * state.open;
  return state;
}

void stream_stats::on_end(replica_index replica, const ended_stream& stream, double now) {
  entry& state = advance(replica, now);
  state.open -= stream.is_counted && stream.opened_at >= state.stalled_at && state.open > 0;
  if (!stream.items) return;
  has_items_ |= *stream.items > 0;
  if (stream.was_completed || stream.opened_at >= state.stalled_at) record_item_time(state, stream, now);
  if (!stream.was_completed || (has_items_ && stream.items == 0)) return;
  // The streams of a stall are missing from `stream_time`.
  completion_time_.add(stream.opened_at < state.stalled_at ? stream.seconds : state.stream_time,
                       method_window);
  state.busy_time = state.stream_time = 0;
}

void stream_stats::record_item_time(entry& measured, const ended_stream& stream, double now) {
  const double sample = std::log((stream.seconds + floor_seconds) / std::max(*stream.items, 1u));
  // Quick errors and empty results must not make a broken replica look fast.
  const bool is_cut_short = stream.has_failed || (has_items_ && stream.items == 0);
  if (is_cut_short && (item_time_.samples == 0 || sample < item_time_.value)) return;
  if (measured.item_time.samples > 0)
    variance_.add(std::pow(sample - measured.item_time.value, 2), method_window);
  measured.item_time.samples *= rpc::freshness(now - measured.measured_at, measured.lifetime);
  measured.item_time.add(sample, rpc::latency_window);
  measured.measured_at = now;
  measured.lifetime =
      std::clamp(lifetime_in_streams * stream.seconds, rpc::measurement_lifetime(), max_lifetime);
  item_time_.add(sample, method_window);
}

void stream_stats::refresh(std::span<const replica_stats> replicas, double now,
                           std::vector<double>& scratch) {
  // Readers may wait forever, so a hang must show before any stream ends. Subscriptions never complete, and
  // thus never stall. Stalled streams stop counting, or they would keep a recovered replica idle.
  const double expected = std::max(completion_time_.value, min_completion_seconds);
  for (replica_index i = 0; i < replicas_.size() && completion_time_.samples >= stall_factor; ++i) {
    entry& state = advance(i, now);
    if (state.stream_time > stall_factor * expected && state.busy_time > 2 * expected)
      state = {.advanced_at = now, .stalled_at = now};
  }
  for (std::size_t d = 0; d < distance_count && !empty(); ++d) {
    scratch.clear();
    for (replica_index i = 0; i < replicas.size(); ++i)
      if (replicas[i].was_tried && replicas[i].distance == static_cast<distance>(d))
        scratch.push_back(load(i, replicas[i]));
    median_load_[d] = quartile(scratch, 2, 0);
  }
}

double stream_stats::slowdown(replica_index replica, double now) const {
  if (replica >= replicas_.size()) return 1;
  const entry& state = replicas_[replica];
  if (state.item_time.samples == 0) return now - state.stalled_at < 2 * max_lifetime ? stall_factor : 1;
  const double excess = state.item_time.value - item_time_.value;
  if (excess <= 3 * std::sqrt(variance_.value / state.item_time.samples)) return 1;
  return std::exp(excess * rpc::freshness(now - state.measured_at, state.lifetime));
}

}  // namespace troupe::balancing
