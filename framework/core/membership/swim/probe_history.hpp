// The outcomes of this node's recent liveness probes of other members.
//
// The outcomes for the most recently probed members show whether this node is cut off from the network
// (isolation.hpp). The last 64 successful probes give this node's packet loss rate, which determines
// whether it retries pings (prober.hpp) and how often it retransmits updates (gossiper.hpp).
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

namespace troupe::membership {

/// `direct` means that the target acknowledged the first ping. `indirect` means that something else showed it
/// to be alive: an indirect probe, a retried ping, a TCP ping or other traffic.
enum class probe_outcome : std::uint8_t { direct, indirect, failed };

class probe_history {
 public:
  static constexpr std::size_t min_targets = 4;
  /// The number of most recently probed peers from which `is_cut_off` judges whether this node has lost its
  /// network.
  static constexpr std::size_t isolation_window = 5;
  static constexpr std::size_t max_targets = 16;

  void record(node_id target, probe_outcome outcome, time_point now) {
    if (outcome != probe_outcome::failed) {
      loss_bits_ = loss_bits_ << 1 | (outcome == probe_outcome::indirect ? 1u : 0u);
      sample_count_ = std::min(sample_count_ + 1, max_baseline_samples);
    }
    forget(target);
    if (entries_.size() == max_targets) entries_.erase(entries_.begin());
    entries_.push_back({target, outcome, now});
  }

  /// Returns true if this node reached fewer than `percent` percent of the last `isolation_window` peers that
  /// it probed. Always returns false if it has probed fewer than `min_targets` peers.
  bool is_cut_off(int percent) const { return is_reach_below(isolation_window, percent); }

  /// Returns true if this node reached fewer than `percent` percent of the peers that it has probed since
  /// `start`. Like `is_cut_off`, but the window is those peers, or the last three if that is more.
  bool is_cut_off_since(time_point start, int percent) const {
    const auto probe_count =
        std::ranges::count_if(entries_, [&](const entry& probe) { return probe.time >= start; });
    return is_reach_below(std::max<std::size_t>(3, static_cast<std::size_t>(probe_count)), percent);
  }

  /// Returns true if a probe succeeded at or after `start`.
  bool has_reached_since(time_point start) const {
    return std::any_of(entries_.begin(), entries_.end(), [&](const entry& probe) {
      return probe.time >= start && probe.outcome != probe_outcome::failed;
    });
  }

  /// Returns this node's normal packet loss, from 0 to 1. Among the last 64 successful probes, it is the
  /// fraction in which the direct ping was lost. The result is an underestimate until `has_baseline_loss` is
  /// true.
  double baseline_loss() const {
    return static_cast<double>(std::popcount(loss_bits_)) / std::max(sample_count_, min_baseline_samples);
  }
  bool has_baseline_loss() const { return sample_count_ >= min_baseline_samples; }
  /// Returns true if the direct ping was lost in at least two of the last 16 probes that eventually
  /// succeeded. Also returns true if there are too few probes to decide.
  bool has_frequent_loss() const { return !has_baseline_loss() || std::popcount(loss_bits_ & 0xffff) >= 2; }

  /// How many of the most recently probed peers were reached, and how many were probed. Used in log messages.
  std::size_t recent_reached_count() const { return count_reached(recent_target_count()); }
  std::size_t recent_target_count() const { return std::min(isolation_window, entries_.size()); }

  /// Forgets each peer's last outcome, but keeps the samples for `baseline_loss`.
  void clear_targets() { entries_.clear(); }
  /// Removes `target`. A departed member is no longer probed, so its last outcome would become stale.
  void forget(node_id target) {
    std::erase_if(entries_, [&](const entry& probe) { return probe.target == target; });
  }

 private:
  struct entry {
    node_id target;
    probe_outcome outcome;
    time_point time;
  };

  std::size_t count_reached(std::size_t window) const {
    return static_cast<std::size_t>(
        std::count_if(entries_.end() - static_cast<std::ptrdiff_t>(window), entries_.end(),
                      [](const entry& probe) { return probe.outcome != probe_outcome::failed; }));
  }
  bool is_reach_below(std::size_t window, int percent) const {
    if (entries_.size() < min_targets) return false;
    window = std::min(window, entries_.size());
    return 100 * count_reached(window) < static_cast<std::size_t>(percent) * window;
  }

  static constexpr int min_baseline_samples = 8, max_baseline_samples = 64;

  std::vector<entry> entries_;  // the latest probe of each distinct member, oldest first
  /// One bit per successful probe, set if the direct ping was lost; bit 0 is the newest.
  std::uint64_t loss_bits_ = 0;
  int sample_count_ = 0;
};

}  // namespace troupe::membership
