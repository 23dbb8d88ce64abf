#include "http/port/client_limits.hpp"

#include <algorithm>
#include <utility>

#include <troupe/principal.hpp>

namespace troupe::http {

namespace {

constexpr std::size_t max_unauthenticated_bytes = 48u << 20;  // for each use
/// Converting a message of 4 MiB can take up to a third of this as working memory.
constexpr std::size_t memory_per_pool_job = 128u << 20;
/// Unused accounts are kept up to about this number, so that a client's next request finds its account.
constexpr std::size_t min_cached_accounts = 1024;

runtime::budget_ptr fixed_limit(std::size_t limit, runtime::budget_ptr parent = nullptr) {
  return std::make_shared<runtime::budget>(limit, std::move(parent));
}

runtime::budget_ptr share_of(const runtime::budget_ptr& parent, unsigned percent, std::size_t batch = 1) {
  return parent ? std::make_shared<runtime::budget>(parent, percent, batch) : nullptr;
}

runtime::budget_ptr capped(const runtime::budget_ptr& share, std::size_t max_bytes) {
  return share->limit() > max_bytes ? fixed_limit(max_bytes, share) : share;
}

client_account make_clients(const gateway::options& config, const runtime::budget_ptr& memory,
                            std::size_t max_connections) {
  const auto connections = fixed_limit(max_connections);
  return {
      .calls = {fixed_limit(config.max_calls),
                share_of(memory, runtime::memory_percent::gateway_calls, runtime::memory_batch_bytes),
                connections},
      .streams = {fixed_limit(config.max_streams), share_of(memory, runtime::memory_percent::gateway_streams),
                  fixed_limit(std::max<std::size_t>(max_connections * 7 / 8, 1), connections)},
      .memory = share_of(memory, runtime::memory_percent::gateway_messages),
      .pool_jobs = async_semaphore(1)};
}

// The uses have no common budget, because its limit could shrink below what the streams already hold.
client_account make_unauthenticated(const gateway::options& config, const runtime::budget_ptr& memory) {
  const auto small_share = [&] {
    return capped(share_of(memory, runtime::memory_percent::gateway_unauthenticated),
                  max_unauthenticated_bytes);
  };
  return {.calls = {fixed_limit((config.max_calls + 7) / 8), small_share(), nullptr},
          .streams = {fixed_limit((config.max_streams + 7) / 8), small_share(), nullptr},
          .memory = small_share(),
          .pool_jobs = async_semaphore(1),
          .is_unauthenticated = true};
}

// One service account may be the gateway's only client, so it gets most of each quota. Large messages use up
// memory in larger steps, and need more headroom.
client_account make_share(const client_account& group, const async_semaphore& pool_jobs) {
  const auto most_of = [](const quota& all) {
    return quota{share_of(all.requests, 90), share_of(all.memory, 95), share_of(all.connections, 90)};
  };
  return {most_of(group.calls), most_of(group.streams), share_of(group.memory, 50), pool_jobs,
          group.is_unauthenticated};
}

/// No principal starts with a null byte.
std::string key_of(const client_address& address, bool is_unauthenticated) {
  return std::string{'\0', is_unauthenticated ? 'u' : 'a'} + std::string(address.begin(), address.end());
}

}  // namespace

client_limits::client_limits(const gateway::options& config, const runtime::budget_ptr& memory,
                             std::size_t pool_threads, std::size_t max_connections)
    : node_memory_(memory),
      max_pool_jobs_(std::max<std::size_t>(pool_threads / 2, 1)),
      max_anonymous_bytes_(std::max<std::size_t>(256u << 20, 8 * config.max_body_bytes)),
      clients_(make_clients(config, memory, max_connections)),
      anonymous_(config.authenticates() && config.allow_anonymous
                     ? make_share(clients_, async_semaphore(max_pool_jobs_))
                     : clients_),
      unauthenticated_(make_unauthenticated(config, memory)),
      pool_jobs_(std::max<std::size_t>(memory->limit() / memory_per_pool_job, 1)) {}

account_ptr client_limits::account_of(std::string_view principal, const client_address& address) {
  if (principal == principal_kind::anonymous) return find_or_add(key_of(address, false), anonymous_);
  return find_or_add(std::string(principal), clients_);
}

account_ptr client_limits::unauthenticated_account(const client_address& address) {
  return find_or_add(key_of(address, true), unauthenticated_);
}

account_ptr client_limits::find_or_add(std::string key, const client_account& group) {
  const std::lock_guard lock(mutex_);
  if (const auto found = accounts_.find(key); found != accounts_.end()) return found->second;
  if (accounts_.size() >= prune_at_size_) {
    std::erase_if(accounts_, [](const auto& entry) { return entry.second.use_count() == 1; });
    prune_at_size_ = 2 * accounts_.size() + min_cached_accounts;
  }
  // Addresses are cheap, so those that compete with principals get no more threads by being many.
  const bool is_top_level = group.memory == clients_.memory;
  auto added = std::make_shared<client_account>(
      make_share(group, is_top_level ? async_semaphore(max_pool_jobs_) : group.pool_jobs));
  if (key.starts_with('\0')) added->memory = capped(added->memory, max_anonymous_bytes_);
  return accounts_.emplace(std::move(key), std::move(added)).first->second;
}

std::size_t client_limits::max_streams() const {
  const auto& streams = clients_.streams;
  const auto average = streams.memory->used() / std::max<std::size_t>(open_streams(), 1);
  return std::min(streams.requests->limit(), streams.memory->limit() / std::max(average, stream_overhead));
}

}  // namespace troupe::http
