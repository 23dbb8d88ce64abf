#include "membership/swim/subscriber.hpp"

#include <algorithm>
#include <utility>

#include "membership/swim/seeds.hpp"

namespace troupe::membership {

namespace {

/// The number of known members that one search dials, in addition to the seeds.
constexpr std::size_t max_member_candidates = 8;
/// Deaths within this time count as one event. It covers the longest suspicion in a small cluster.
constexpr duration partition_window = std::chrono::seconds(30);

}  // namespace

void subscriber::set_seeds(std::vector<endpoint> addresses, time_point now) {
  seeds_ = std::move(addresses);
  if (needs_source()) start_search(find_candidates(), now);
}

void subscriber::receive(const endpoint& sender, const sync_message& message, time_point now,
                         std::vector<member>& changed) {
  if (!addresses_.contains(sender)) return;
  if (!has_source_ || sender != source_) {
    if (message.kind != sync_kind::list || (has_source_ && message.member_count <= source_member_count_))
      return on_ended(sender);
    if (std::exchange(has_source_, true)) addresses_.erase(source_);
    source_ = sender;
    source_member_count_ = 0;
  }
  if (std::exchange(source_member_count_, message.member_count) == 0 && !needs_source()) end_search(now);
  const auto previous_count = changed.size();
  view_.apply(message, now, changed);
  if (changed.size() > previous_count && !needs_source()) check_for_partition(now);
}

void subscriber::check_for_partition(time_point now) {
  if (view_.lost_since(now).empty()) return;
  auto lost = view_.lost_since(now - partition_window);
  if (lost.size() <= source_member_count_) return;
  random_.sample(lost, max_member_candidates);
  start_search(lost, now);
}

void subscriber::on_ended(const endpoint& address) {
  if (address == source_) has_source_ = false;
  addresses_.erase(address);  // `address` may refer to this element.
  dial(1);
}

void subscriber::tick(time_point now, std::vector<member>& changed) {
  view_.tick(now, changed);
  if (!candidates_.empty()) {
    if (next_batch_ <= now) dial_batch(now);
  } else if (needs_source() && next_search_ <= now) {
    start_search(find_candidates(), now);
  }
}

time_point subscriber::next_deadline() const {
  const auto next_dial = !candidates_.empty() ? next_batch_ : needs_source() ? next_search_ : never;
  return std::min(next_dial, view_.next_deadline());
}

/// Returns the addresses to dial, in order. Random members come first, which spreads the clients of a failed
/// source over the cluster. That source comes last.
std::vector<endpoint> subscriber::find_candidates() {
  std::vector<endpoint> candidates;
  for (const auto& [node, record] : view_.members())
    if (record.state == state::alive) candidates.push_back(record.address);
  random_.sample(candidates, max_member_candidates);
  if (seeds_.size() > seeds::max_seeds) random_.sample(seeds_, seeds_.size());
  for (std::size_t i = 0; i < std::min(seeds_.size(), seeds::max_seeds); ++i)
    if (std::ranges::find(candidates, seeds_[i]) == candidates.end()) candidates.push_back(seeds_[i]);
  if (std::erase(candidates, source_) > 0) candidates.push_back(source_);
  return candidates;
}

void subscriber::start_search(const std::vector<endpoint>& candidates, time_point now) {
  candidates_.assign(candidates.begin(), candidates.end());
  next_search_ = now + std::max<duration>(min_search_interval, dial_interval * std::ssize(candidates));
  batch_size_ = 1;
  dial_batch(now);
}

void subscriber::end_search(time_point now) {
  candidates_.clear();
  addresses_ = {source_};
  next_search_ = now + min_search_interval;
}

void subscriber::dial_batch(time_point now) {
  dial(batch_size_);
  batch_size_ *= 2;
  next_batch_ = now + dial_interval;
}

void subscriber::dial(std::size_t count) {
  for (; count > 0 && !candidates_.empty(); candidates_.pop_front())
    if (addresses_.insert(candidates_.front()).second) --count;
}

}  // namespace troupe::membership
