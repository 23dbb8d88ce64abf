#include "membership/swim/packet_loss.hpp"

#include <algorithm>
#include <bit>
#include <iterator>

#include <troupe/membership/swim/message.hpp>

namespace troupe::membership {

void loss_meter::watch(node_id node, time_point now) {
  if (watched_.size() < max_lossy_peers) watched_.try_emplace(node, peer_state{.next_ping = now});
}

void loss_meter::forget(node_id node) { watched_.erase(node); }

time_point loss_meter::next_deadline() const {
  auto earliest = never;
  for (const auto& [node, peer] : watched_) earliest = std::min(earliest, peer.next_ping);
  return earliest;
}

node_id loss_meter::take_due_peer(time_point now, duration period) {
  for (auto& [node, peer] : watched_) {
    if (peer.next_ping > now) continue;
    peer.next_ping = now + period;
    return node;
  }
  return {};
}

void loss_meter::record_ping(node_id node, bool acked, double baseline_loss) {
  const auto found = watched_.find(node);
  if (found == watched_.end()) return;
  auto& peer = found->second;
  constexpr std::uint32_t window_mask = (std::uint32_t{1} << max_samples) - 1;
  peer.loss_bits = (peer.loss_bits << 1 | (acked ? 0u : 1u)) & window_mask;
  peer.samples = std::min(peer.samples + 1, max_samples);
  const auto lost = std::popcount(peer.loss_bits);
  const auto tolerated = 2 * baseline_loss * peer.samples;
  if (lost >= min_excess_losses + tolerated && 100 * lost >= threshold_percent_ * peer.samples)
    peer.is_lossy = true;
  const bool is_healthy = 200 * lost <= threshold_percent_ * peer.samples || lost <= tolerated;
  if (peer.samples >= (peer.is_lossy ? max_samples : min_samples) && is_healthy) watched_.erase(found);
}

std::vector<node_id> loss_meter::lossy_peers() const {
  std::vector<node_id> peers;
  for (const auto& [node, peer] : watched_)
    if (peer.is_lossy) peers.push_back(node);
  return peers;
}

std::vector<node_id> loss_reports::replace(node_id reporter, const std::vector<node_id>& old_peers,
                                           const std::vector<node_id>& new_peers) {
  std::vector<node_id> changed;
  std::set_symmetric_difference(old_peers.begin(), old_peers.end(), new_peers.begin(), new_peers.end(),
                                std::back_inserter(changed));
  for (const auto node : changed) {
    auto& reporters = reporters_[node];
    const auto position = std::lower_bound(reporters.begin(), reporters.end(), reporter);
    const bool was_listed = position != reporters.end() && *position == reporter;
    const bool is_listed = std::binary_search(new_peers.begin(), new_peers.end(), node);
    if (is_listed && !was_listed) reporters.insert(position, reporter);
    if (!is_listed && was_listed) reporters.erase(position);
    if (reporters.empty()) reporters_.erase(node);
  }
  return changed;
}

const std::vector<node_id>& loss_reports::reporters_of(node_id node) const {
  const auto found = reporters_.find(node);
  return found == reporters_.end() ? no_reporters_ : found->second;
}

}  // namespace troupe::membership
