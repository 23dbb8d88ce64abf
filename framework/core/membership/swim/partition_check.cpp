#include "membership/swim/partition_check.hpp"

namespace troupe::membership {

void partition_check::begin(const std::vector<identity>& targets, duration ack_timeout, time_point now) {
  reset();
  stage_ = stage::started;
  for (const auto peer : targets) {
    index_[peer.node] = targets_.size();
    targets_.push_back({peer});
  }
  ack_timeout_ = ack_timeout;
  next_deadline_ = now;
}

std::vector<identity> partition_check::next_batch(std::size_t batch_size, std::uint64_t first_sequence,
                                                  duration batch_interval, time_point now) {
  std::vector<identity> batch;
  if (stage_ == stage::started) {
    stage_ = stage::sampling;
    check_sequence_ = round_sequence_ = first_sequence;
    batch_size = sample_size;
  } else {
    if (is_sampling()) stage_ = stage::first_round;
    if (position_ == targets_.size()) begin_round(first_sequence, batch);
    if (is_finished()) return batch;
    batch_size += batch.size();
  }
  for (; position_ < targets_.size() && batch.size() < batch_size; ++position_)
    if (!targets_[position_].responded) batch.push_back(targets_[position_].id);
  next_deadline_ = now + (is_sampling() || position_ == targets_.size() ? ack_timeout_ : batch_interval);
  return batch;
}

/// Advances to the next round of pings, and adds a control group to `batch`.
void partition_check::begin_round(std::uint64_t first_sequence, std::vector<identity>& batch) {
  stage_ = stage_ == stage::first_round    ? stage::second_round
           : stage_ == stage::second_round ? stage::third_round
                                           : stage::finished;
  position_ = 0;
  round_sequence_ = first_sequence;
  if (is_finished()) return;
  for (auto& target : targets_) {
    target.awaiting_control_ack = target.responded && batch.size() < sample_size;
    if (target.awaiting_control_ack) batch.push_back(target.id);
  }
  control_pings_ += batch.size();
}

partition_check::target_state* partition_check::find_acked(identity peer, std::uint64_t sequence) {
  if (!is_active() || sequence < check_sequence_) return nullptr;
  const auto found = index_.find(peer.node);
  return found != index_.end() && targets_[found->second].id == peer ? &targets_[found->second] : nullptr;
}

void partition_check::receive_indirect_ack(identity peer, std::uint64_t sequence) {
  if (auto* const target = find_acked(peer, sequence)) target->responded_to_helper = true;
}

std::size_t partition_check::helpers_for(identity peer) const {
  if (stage_ <= stage::first_round || targets_[index_.at(peer.node)].responded) return 0;
  // Many silent members are a large enough sample of the links between the two groups.
  return targets_.size() - responder_count() <= sample_size ? 3 : 1;
}

void partition_check::receive_ack(identity peer, std::uint64_t sequence) {
  auto* const found = find_acked(peer, sequence);
  if (found == nullptr) return;
  auto& target = *found;
  if (target.awaiting_control_ack && sequence >= round_sequence_) {
    target.awaiting_control_ack = false;
    ++control_acks_;
  }
  if (target.responded) return;
  target.responded = true;
  ++(stage_ <= stage::first_round ? prompt_acks_ : late_acks_);
}

std::vector<node_id> partition_check::sample_responders() const {
  std::vector<node_id> responders;
  for (std::size_t i = 0; i < sample_count(); ++i)
    if (targets_[i].responded) responders.push_back(targets_[i].id.node);
  return responders;
}

bool partition_check::is_conclusive() const {
  const auto unreached = targets_.size() - responder_count();
  return prompt_acks_ > 0 && 10 * late_acks_ <= prompt_acks_ && 10 * control_acks_ >= 9 * control_pings_ &&
         10 * unresponsive().size() >= 9 * unreached;
}

std::vector<identity> partition_check::unresponsive() const {
  std::vector<identity> peers;
  for (const auto& target : targets_)
    if (!target.responded && !target.responded_to_helper) peers.push_back(target.id);
  return peers;
}

std::vector<identity> partition_check::responders() const {
  std::vector<identity> peers;
  for (const auto& target : targets_)
    if (target.responded) peers.push_back(target.id);
  return peers;
}

}  // namespace troupe::membership
