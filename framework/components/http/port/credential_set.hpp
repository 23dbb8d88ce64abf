// The tokens, signing keys or CAs that a port trusts, so that requests and connections can end when theirs is
// removed. A waiter does not poll, and a reload wakes only the waiters of the credentials that it removes.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include <troupe/task.hpp>
#include <troupe/timer.hpp>

#include "http/port/shared_event.hpp"

namespace troupe::http {

/// The time between checks of a file that holds credentials.
inline constexpr duration credential_reload_interval = 1s;

/// Thread-safe.
class credential_set {
 public:
  void assign(const std::set<std::string>& ids) {
    const std::lock_guard lock(mutex_);
    for (const auto& [id, removal] : removals_)
      if (!ids.contains(id)) removal.set();
    std::erase_if(removals_, [&](const auto& entry) { return !ids.contains(entry.first); });
    for (const auto& id : ids) removals_.try_emplace(id);
  }

  /// Returns two reload intervals after `id` is removed, unless it is back by then. A file that was read
  /// while it was being written therefore revokes nothing. `id` and this object must outlive the task.
  task<> wait_until_revoked(const std::string& id) const {
    co_await sleep(credential_reload_interval);  // Most requests end sooner, and never take the lock.
    do {
      if (const auto removal = find(id)) co_await removal->wait();
      co_await sleep(2 * credential_reload_interval);
    } while (find(id));
  }

 private:
  std::optional<shared_event> find(const std::string& id) const {
    const std::lock_guard lock(mutex_);
    const auto found = removals_.find(id);
    return found == removals_.end() ? std::nullopt : std::optional(found->second);
  }

  mutable std::mutex mutex_;
  std::map<std::string, shared_event> removals_;
};

}  // namespace troupe::http
