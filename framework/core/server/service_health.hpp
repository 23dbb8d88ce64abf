// The health of a node's services, as gossip, `/ready` and the admin service report it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/member.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::server {

/// Whether a service, or one of its instances, accepts requests.
struct readiness_status {
  ready_state state = ready_state::ready;
  std::string reason;               // may be empty
  bool has_exception_text = false;  // in `reason`

  /// Returns the status for a reader who may not see exceptions.
  readiness_status redacted() const {
    return has_exception_text ? readiness_status{state, "it has failed, and the node's log has the cause"}
                              : *this;
  }
  /// Returns a phrase such as "not ready: the database is down".
  std::string describe() const {
    return std::string(to_string(state)) + (reason.empty() ? "" : ": " + reason);
  }
  friend bool operator==(const readiness_status&, const readiness_status&) = default;
};

struct service_health {
  readiness_status status;
  bool stuck = false;           // no running instance is making progress
  bool has_store = false;       // a virtual actor service has passed the checks of its store
  bool has_lost_store = false;  // the service has been ready, and only a store outage makes it unready
  friend bool operator==(const service_health&, const service_health&) = default;
};

/// The latest health that the supervisor has reported for each service, combined with the check of its
/// schema and the health of its actor store. Thread-safe.
class service_health_table {
 public:
  void set(const std::string& service, service_health health, time_point now) {
    const std::lock_guard lock(mutex_);
    auto& known = services_[service];
    known.stuck_since = health.stuck ? std::min(known.stuck_since, now) : never;
    known.reported = std::move(health);
  }
  /// Sets why a virtual actor service cannot use its store, or clears that if `reason` is empty. The service
  /// is `starting` until the reason is first cleared. Unlike the supervisor's reports, this does not make the
  /// node reject requests, because the service itself responds with the cause and the owner.
  /// `is_refused` means that the store is the wrong one, and not that it is down.
  void set_store_problem(const std::string& service, std::string reason, bool is_refused) {
    const std::lock_guard lock(mutex_);
    services_[service].is_store_refused = is_refused;
    auto& known = services_[service].store_status;
    auto& status = known ? *known : known.emplace(readiness_status{ready_state::starting});
    if (reason.empty())
      status.state = ready_state::ready;
    else if (status.state == ready_state::ready)
      status.state = ready_state::not_ready;
    status.reason = std::move(reason);
  }
  /// Sets the outcome of the comparison with other versions' schemas, and returns the previous state.
  ready_state set_schema_status(const std::string& service, readiness_status status) {
    const std::lock_guard lock(mutex_);
    return std::exchange(services_[service].schema_status, std::move(status)).state;
  }
  void confirm_store(const std::string& service) {
    const std::lock_guard lock(mutex_);
    services_[service].has_store = true;
  }
  /// A service without a report is healthy.
  service_health get(std::string_view service) const {
    const std::lock_guard lock(mutex_);
    const auto found = services_.find(service);
    return found != services_.end() ? found->second.combined() : service_health();
  }
  bool is_starting() const {
    const std::lock_guard lock(mutex_);
    return std::ranges::any_of(services_, [](const auto& service) {
      return service.second.combined().status.state == ready_state::starting;
    });
  }
  /// Fails with `unavailable` and names the service if one is still starting, or is refused.
  result<void> check_started() const {
    const std::lock_guard lock(mutex_);
    for (const auto& [name, state] : services_)
      if (const auto health = state.combined();
          health.status.state == ready_state::starting || health.status.state == ready_state::refused)
        return error{code::unavailable, "service " + name + " is " + health.status.describe()};
    return {};
  }
  /// Returns the name of a service that has been reported as stuck ever since `time`, if there is one.
  std::optional<std::string> find_stuck_since(time_point time) const {
    const std::lock_guard lock(mutex_);
    for (const auto& [name, state] : services_)
      if (state.stuck_since <= time) return name;
    return std::nullopt;
  }

 private:
  struct entry {
    service_health combined() const {
      if (schema_status.state != ready_state::ready) return {schema_status, reported.stuck, has_store};
      if (!store_status || reported.status.state != ready_state::ready)
        return {reported.status, reported.stuck, has_store};
      const bool is_outage = store_status->state == ready_state::not_ready && !is_store_refused;
      return {*store_status, reported.stuck, has_store, is_outage};
    }

    service_health reported;
    time_point stuck_since = never;
    readiness_status schema_status;
    std::optional<readiness_status> store_status;
    bool has_store = false, is_store_refused = false;
  };

  mutable std::mutex mutex_;
  std::map<std::string, entry, std::less<>> services_;
};

}  // namespace troupe::server
