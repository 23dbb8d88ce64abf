#include "balancing/probing.hpp"

#include <algorithm>
#include <utility>

namespace troupe::balancing {

namespace {

constexpr double max_tokens = 8;
// Forces a probe once this many tokens were earned since the last.
constexpr double max_tokens_without_probe = 5;
constexpr duration probe_timeout = 1s;

}  // namespace

void probing::reset(replica_index replica) {
  if (replica >= sent_at_.size()) sent_at_.resize(replica + 1);
  sent_at_[replica] = never;
}

void probing::on_pick() {
  tokens_ = std::min(tokens_ + settings_->probes_per_call, max_tokens);
  tokens_since_probe_ += settings_->probes_per_call;
}

void probing::on_redirect() { tokens_ -= 1 + settings_->probes_per_call; }

bool probing::can_redirect() const { return settings_->probes_per_call > 0 && tokens_ > -max_tokens; }

// Probing the replica with the oldest load report or the second-best score performed no better than a random
// choice, and would overlook other replicas whose load has just changed.
std::optional<replica_index> probing::pick_target(std::span<const replica_index> candidates,
                                                  random_source& random) {
  if (tokens_ < 1 && tokens_since_probe_ < max_tokens_without_probe) return std::nullopt;
  if (candidates.size() < 2) return std::nullopt;
  tokens_ -= 1;
  tokens_since_probe_ = 0;
  return candidates[random.below(static_cast<std::uint32_t>(candidates.size()))];
}

bool probing::try_start_probe(replica_index replica, time_point now) {
  if (sent_at_[replica] != never && now - sent_at_[replica] < probe_timeout) return false;
  sent_at_[replica] = now;
  return true;
}

bool probing::finish_probe(replica_index replica) { return std::exchange(sent_at_[replica], never) != never; }

}  // namespace troupe::balancing
