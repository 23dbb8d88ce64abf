#include "network.hpp"

#include <algorithm>
#include <map>

namespace troupe::simulator {

namespace {

/// Linux's minimum retransmission timeout, and the number of retransmissions after which a stream counts as
/// broken.
constexpr duration retransmission_timeout = 200ms;
constexpr int max_retransmissions = 5;

// Returns the probability that at least one of two independent losses occurs.
double combine_loss(double first, double second) { return 1 - (1 - first) * (1 - second); }

}  // namespace

network::network(const network_conditions& conditions, std::uint64_t seed)
    : conditions_(conditions), random_(seed) {
  set_faults({});
}

void network::grow(std::size_t nodes) {
  if (nodes <= node_count_) return;
  node_count_ = nodes;
  if (has_node_faults_ || !cuts_.empty() || !losses_.empty()) set_faults(std::vector(active_faults_));
}

void network::set_faults(std::span<const fault> faults) {
  active_faults_.assign(faults.begin(), faults.end());
  cuts_.clear();
  losses_.clear();
  base_loss_ = conditions_.loss;
  has_node_faults_ = false;
  outgoing_loss_.assign(node_count_, 0);
  incoming_loss_.assign(node_count_, 0);
  outgoing_delay_.assign(node_count_, duration{0});
  incoming_delay_.assign(node_count_, duration{0});
  for (const auto& spec : active_faults_) {
    if (spec.kind == fault_kind::cut)
      cuts_.push_back(links_of(spec));
    else if (spec.kind == fault_kind::loss && !spec.peers.empty())
      losses_.push_back(links_of(spec));
    else
      fold_fault(spec);
  }
  update_isolated();
  disturbed_ = base_loss_ > 0 || conditions_.reordered > 0 || !active_faults_.empty();
}

network::link_set network::links_of(const fault& spec) const {
  link_set links;
  const auto to_flags = [&](const std::vector<std::uint32_t>& indices) {
    std::vector<std::uint8_t> flags(node_count_, 0);
    for (const auto node : indices)
      if (node < node_count_) flags[node] = 1;
    return flags;
  };
  links.nodes = to_flags(spec.nodes);
  if (!spec.peers.empty()) links.peers = to_flags(spec.peers);
  links.direction = spec.direction;
  links.loss_rate = spec.rate;
  return links;
}

void network::fold_fault(const fault& spec) {
  if (spec.kind == fault_kind::loss && spec.nodes.empty()) {
    base_loss_ = combine_loss(base_loss_, spec.rate);
    return;
  }
  has_node_faults_ = true;
  const auto apply_to_node = [&](std::uint32_t node) {
    if (node >= node_count_) return;
    if (spec.direction != fault_direction::in) {
      if (spec.kind == fault_kind::loss) outgoing_loss_[node] = combine_loss(outgoing_loss_[node], spec.rate);
      if (spec.kind == fault_kind::delay) outgoing_delay_[node] += spec.delay;
    }
    if (spec.direction != fault_direction::out) {
      if (spec.kind == fault_kind::loss) incoming_loss_[node] = combine_loss(incoming_loss_[node], spec.rate);
      if (spec.kind == fault_kind::delay) incoming_delay_[node] += spec.delay;
    }
  };
  for (const auto node : spec.nodes) apply_to_node(node);
  if (spec.nodes.empty())
    for (std::uint32_t node = 0; node < node_count_; ++node) apply_to_node(node);
}

bool network::link_set::contains(std::uint32_t from, std::uint32_t to) const {
  const auto is_node = [&](std::uint32_t node) { return node < nodes.size() && nodes[node] != 0; };
  const auto is_peer = [&](std::uint32_t node) {
    return peers.empty() ? !is_node(node) : node < peers.size() && peers[node] != 0;
  };
  return (direction != fault_direction::in && is_node(from) && is_peer(to)) ||
         (direction != fault_direction::out && is_peer(from) && is_node(to));
}

bool network::is_cut(std::uint32_t from, std::uint32_t to) const {
  return std::any_of(cuts_.begin(), cuts_.end(),
                     [&](const link_set& links) { return links.contains(from, to); });
}

bool network::are_linked(std::uint32_t a, std::uint32_t b) const {
  return std::max(a, b) < node_count_ && !is_cut(a, b) && !is_cut(b, a) &&
         std::max(loss_rate_between(a, b), loss_rate_between(b, a)) < .5;
}

bool network::is_isolated(std::uint32_t node) const {
  return node < isolated_.size() && isolated_[node] != 0;
}

/// Recomputes `isolated_`. A node is isolated if it loses all incoming packets, or if the active two-way
/// partitions together separate it from every other node.
void network::update_isolated() {
  isolated_.assign(node_count_, 0);
  for (std::uint32_t node = 0; node < node_count_; ++node)
    if (incoming_loss_[node] >= 1) isolated_[node] = 1;
  if (cuts_.empty()) return;
  std::map<std::vector<std::uint8_t>, std::vector<std::uint32_t>> sides;
  for (std::uint32_t node = 0; node < node_count_; ++node) {
    std::vector<std::uint8_t> side;
    for (const auto& links : cuts_)
      if (links.peers.empty() && links.direction == fault_direction::both) side.push_back(links.nodes[node]);
    sides[std::move(side)].push_back(node);
  }
  for (const auto& [side, nodes] : sides)
    if (nodes.size() == 1 && node_count_ > 1) isolated_[nodes.front()] = 1;
}

double network::loss_rate_between(std::uint32_t from, std::uint32_t to) const {
  double loss_rate = base_loss_;
  if (has_node_faults_)
    loss_rate = combine_loss(combine_loss(loss_rate, outgoing_loss_[from]), incoming_loss_[to]);
  for (const auto& links : losses_)
    if (links.contains(from, to)) loss_rate = combine_loss(loss_rate, links.loss_rate);
  return loss_rate;
}

network::delivery network::route_packet(std::uint32_t from, std::uint32_t to) {
  if (!cuts_.empty() && is_cut(from, to)) {
    ++stats_.cut;
    return {};
  }
  if (disturbed_) {
    const double loss_rate = loss_rate_between(from, to);
    if (loss_rate > 0 && random_.uniform() < loss_rate) {
      ++stats_.lost;
      return {};
    }
  }
  const auto sample_delay = [&] {
    auto latency =
        conditions_.min_delay +
        from_seconds(to_seconds(conditions_.max_delay - conditions_.min_delay) * random_.uniform());
    if (conditions_.reordered > 0 && random_.uniform() < conditions_.reordered) {
      ++stats_.reordered;
      latency += from_seconds(to_seconds(conditions_.reorder_delay) * random_.uniform());
    }
    return has_node_faults_ ? latency + outgoing_delay_[from] + incoming_delay_[to] : latency;
  };
  delivery packet{
      .is_delivered = true, .is_duplicated = false, .delay = sample_delay(), .duplicate_delay = duration{0}};
  if (conditions_.duplicated > 0 && random_.uniform() < conditions_.duplicated) {
    ++stats_.duplicated;
    packet.is_duplicated = true;
    packet.duplicate_delay = sample_delay();
  }
  return packet;
}

std::optional<duration> network::stream_delay(std::uint32_t from, std::uint32_t to) {
  if (is_cut(from, to) || is_cut(to, from)) {
    ++stats_.streams_broken;
    return std::nullopt;
  }
  auto latency = conditions_.min_delay +
                 from_seconds(to_seconds(conditions_.max_delay - conditions_.min_delay) * random_.uniform());
  if (has_node_faults_) latency += outgoing_delay_[from] + incoming_delay_[to];
  if (!disturbed_) return latency;
  // Loss in the reverse direction counts only a quarter, because it affects only TCP acknowledgments, and a
  // later acknowledgment replaces a lost one.
  const double loss_rate = combine_loss(loss_rate_between(from, to), loss_rate_between(to, from) / 4);
  auto backoff = retransmission_timeout;
  for (int retransmissions = 0; loss_rate > 0 && random_.uniform() < loss_rate; ++retransmissions) {
    if (retransmissions == max_retransmissions) {
      ++stats_.streams_broken;
      return std::nullopt;
    }
    latency += backoff;
    backoff *= 2;
  }
  return latency;
}

}  // namespace troupe::simulator
