#include "http/port/eviction_pool.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::http {

eviction_pool::member::member(eviction_pool& pool, const client_address& address, std::function<void()> evict)
    : address_(address), evict_(std::move(evict)) {
  join(pool);
}

void eviction_pool::member::join(eviction_pool& pool) {
  pool_ = &pool;
  memory_ = runtime::permit(pool.own_);
  if (pool.free_indices_.empty()) {
    index_ = pool.members_.size();
    return pool.members_.push_back(this);
  }
  index_ = pool.free_indices_.back();
  pool.free_indices_.pop_back();
  pool.members_[index_] = this;
}

void eviction_pool::member::leave() {
  pool_->members_[index_] = nullptr;
  pool_->free_indices_.push_back(index_);
}

void eviction_pool::member::move_to(eviction_pool& pool) {
  if (&pool == pool_) return;
  const auto bytes = memory_.size();
  leave();
  join(pool);
  resize(bytes);
}

void eviction_pool::member::resize(std::size_t bytes) {
  const auto previous = memory_.size();
  if (bytes == previous) return;
  if (previous == 0 || bytes + 1024 <= previous) restart_wait();
  memory_.resize(bytes);
  if (bytes > previous) pool_->on_growth();
}

runtime::budget_ptr eviction_pool::member::extra_memory() {
  if (!extra_) extra_ = std::make_shared<runtime::budget>(SIZE_MAX, pool_->own_);
  return extra_;
}

eviction_pool::eviction_pool(runtime::budget_ptr memory, std::size_t max_bytes, std::size_t loop_count,
                             std::function<void()> on_full)
    : shared_(std::move(memory)),
      own_(std::make_shared<runtime::budget>(SIZE_MAX, shared_, runtime::memory_batch_bytes)),
      max_bytes_(max_bytes),
      loop_count_(loop_count),
      on_full_(std::move(on_full)) {}

// A loop cannot evict the members of another, so half of an equal share is always available to it.
std::size_t eviction_pool::limit() const {
  const auto total = std::min(shared_->limit(), max_bytes_), used = shared_->used();
  const auto used_by_others = used - std::min(used, own_->used());
  return std::max({total - std::min(total, used_by_others), total / loop_count_ / 2, min_limit});
}

void eviction_pool::on_growth() {
  if (exceeds_limit(own_->used()) && !is_eviction_due_.exchange(true)) on_full_();
}

std::size_t eviction_pool::evict() {
  is_eviction_due_ = false;
  auto remaining = own_->used();
  if (!exceeds_limit(remaining)) return 0;
  std::map<client_address, double> totals;
  for (const auto* const candidate : members_)
    if (candidate != nullptr && candidate->size() > 0)
      totals[candidate->address_] += static_cast<double>(candidate->size());
  std::vector<std::pair<double, std::size_t>> ranking;
  for (const auto* const candidate : members_) {
    if (candidate == nullptr || candidate->size() == 0) continue;
    const auto wait = candidate->memory_.size() == 0 ? 1 : clock_ - candidate->waiting_since_ + 2;
    ranking.emplace_back(
        static_cast<double>(candidate->size()) * static_cast<double>(wait) * totals[candidate->address_],
        candidate->index_);
  }
  std::ranges::sort(ranking, std::greater());
  std::size_t evicted = 0;
  for (const auto& [score, index] : ranking) {
    // A job on the worker pool can keep a victim's memory for a while.
    if (std::min(remaining, own_->used()) <= limit() / 8 * 7) break;
    if (members_[index] == nullptr) continue;
    remaining -= std::min(remaining, members_[index]->size());
    const auto destroy = members_[index]->evict_;
    destroy();
    ++evicted;
  }
  return evicted;
}

}  // namespace troupe::http
