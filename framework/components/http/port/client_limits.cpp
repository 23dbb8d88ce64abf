#include "http/port/client_limits.hpp"

#include <algorithm>
#include <utility>

#include <troupe/principal.hpp>

namespace troupe::http {

namespace {

// A client's share of what the others leave. One service account may be the gateway's only client, so it gets
// most of the slots. Memory runs out in larger steps, and needs more headroom.
constexpr unsigned slot_percent = 90, memory_percent = 50;
constexpr std::size_t unauthenticated_divisor = 8, retained_memory_divisor = 16;
constexpr std::size_t max_default_buffer_bytes = 512u << 20;
/// Unused accounts are kept up to about this number, so that a client's next request finds its account.
constexpr std::size_t min_cached_accounts = 1024;

enum class limit_option : std::uint8_t { max_calls, max_streams, max_connections };
constexpr std::array limit_option_names = {"max_calls", "max_streams", "max_connections"};

struct slot_rule {
  const char* name;
  limit_option option;
  /// Clients with valid credentials pass through some slots of the unauthenticated pool, or use them for
  /// health checks. Those slots have the full limit.
  bool is_small_if_unauthenticated;
};
/// Indexed by `slot`.
constexpr std::array<slot_rule, slot_kinds> slot_rules = {
    {{"new requests", limit_option::max_calls, false},
     {"authentications", limit_option::max_calls, false},
     {"JWTs with unknown keys", limit_option::max_calls, false},
     {"calls", limit_option::max_calls, true},
     {"streams", limit_option::max_streams, true},
     {"watches", limit_option::max_streams, false},
     {"requests", limit_option::max_calls, true},
     {"connections with requests", limit_option::max_connections, false}}};

client_account make_root(const gateway::options& config, std::size_t max_connections,
                         bool is_unauthenticated) {
  const std::array<std::size_t, 3> limits = {config.max_calls, config.max_streams, max_connections};
  const auto divisor = is_unauthenticated ? unauthenticated_divisor : 1;
  const auto memory_bytes =
      (config.max_buffer_bytes != 0 ? config.max_buffer_bytes
                                    : runtime::default_memory_limit(max_default_buffer_bytes)) /
      divisor;
  client_account root{{},
                      std::make_shared<runtime::budget>(memory_bytes),
                      std::make_shared<runtime::budget>(memory_bytes / retained_memory_divisor),
                      async_semaphore(1),
                      is_unauthenticated};
  for (std::size_t i = 0; i < slot_kinds; ++i) {
    const auto limit = limits[static_cast<std::size_t>(slot_rules[i].option)];
    root.slots[i] = std::make_shared<runtime::budget>(
        slot_rules[i].is_small_if_unauthenticated ? (limit + divisor - 1) / divisor : limit);
  }
  return root;
}

client_account make_share(const client_account& group, const async_semaphore& pool_jobs) {
  const auto memory = std::make_shared<runtime::budget>(group.memory, memory_percent);
  client_account share{{},
                       memory,
                       std::make_shared<runtime::budget>(group.retained_memory->limit(), memory),
                       pool_jobs,
                       group.is_unauthenticated};
  for (std::size_t i = 0; i < slot_kinds; ++i)
    share.slots[i] = std::make_shared<runtime::budget>(group.slots[i], slot_percent);
  return share;
}

/// No principal starts with a null byte.
std::string key_of(const client_address& address, bool is_unauthenticated) {
  return std::string{'\0', is_unauthenticated ? 'u' : 'a'} + std::string(address.begin(), address.end());
}

}  // namespace

result<permit> client_account::admit(slot kind) const {
  const auto& share = slots[static_cast<std::size_t>(kind)];
  if (permit admitted(share); admitted.try_resize(1)) return admitted;
  const auto& rule = slot_rules[static_cast<std::size_t>(kind)];
  const bool is_small = is_unauthenticated && rule.is_small_if_unauthenticated;
  return error{code::resource_exhausted, std::string("the gateway has too many ") + rule.name +
                                             " in flight, " + std::to_string(share->used()) +
                                             " of them from this client; the request was not executed. " +
                                             (is_small ? "Send credentials" : "Send fewer at once") +
                                             ", retry later, or raise gateway." +
                                             limit_option_names[static_cast<std::size_t>(rule.option)]};
}

client_limits::client_limits(const gateway::options& config, std::size_t pool_threads,
                             std::size_t max_connections)
    : max_pool_jobs_(std::max<std::size_t>(pool_threads / 2, 1)),
      clients_(make_root(config, max_connections, false)),
      anonymous_(config.authenticates() && config.allow_anonymous
                     ? make_share(clients_, async_semaphore(max_pool_jobs_))
                     : clients_),
      unauthenticated_(make_root(config, max_connections, true)) {}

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
  return accounts_.emplace(std::move(key), std::move(added)).first->second;
}

bool client_limits::is_idle() const {
  for (const auto* const root : {&clients_, &unauthenticated_})
    for (const auto kind : {slot::call, slot::stream})
      if (root->slots[static_cast<std::size_t>(kind)]->used() > 0) return false;
  return true;
}

std::size_t client_limits::account_count() const {
  const std::lock_guard lock(mutex_);
  return accounts_.size();
}

}  // namespace troupe::http
