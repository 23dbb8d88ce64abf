// The services that this node calls or has heard of: their names, interned, and what is kept for each; and
// what people may choose for one of them while it runs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/policy.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/router/core/call.hpp>
#include <troupe/router/core/options.hpp>
#include <troupe/router/core/service_options.hpp>

#include "router/core/service_state.hpp"

namespace troupe::router {

/// How long calls of a group of methods took lately.
struct method_times {
  method_id
      method;  // the last of replica_set::groups_max also covers all methods that were first called later
  duration median{0};
  duration p99{0};
};

class service_table {
 public:
  /// `settings` must be valid, and outlive the table. `salt` differs from router to router.
  service_table(const options& settings, std::uint64_t salt, time_point now);

  /// The service of that name. Beyond `names_usual` a reference may pass to another name, once nobody serves
  /// it, no call of it is under way, and no order was given for it.
  service_ref intern(std::string_view name);
  static constexpr std::uint32_t names_usual = 1'000;
  /// Nothing where it is not interned.
  std::optional<service_ref> find(std::string_view name) const;
  std::uint32_t size() const { return static_cast<std::uint32_t>(states_.size()); }
  const std::map<std::string, service_ref, std::less<>>& by_name() const { return by_name_; }

  // REQUIRES, here and below: `service` was interned.
  service_state& operator[](service_ref service) { return *states_[service]; }
  const service_state& operator[](service_ref service) const { return *states_[service]; }

  /// Every service, in the order of its reference.
  auto begin() const { return states_.begin(); }
  auto end() const { return states_.end(); }

  // Errors of all three: not_found when no such service is interned.
  result<void> set_policy(std::string_view service, balancing::policy_kind kind);
  result<void> set_policy(std::string_view service, std::unique_ptr<balancing::policy> own);
  /// Errors, too: invalid_argument for weights that make no sense; then nothing has changed. An aperture that
  /// has changed is acted upon when the windows are moved.
  result<void> set_options(std::string_view service, const service_options& wanted);
  /// Takes back what was ordered: options and declarations hold again. Errors: not_found.
  result<void> restore(std::string_view service);
  /// What the interface's author declared. Counts where nobody has chosen yet; a name that is no policy's
  /// does not.
  void declare_policy(service_ref service, std::string_view policy) {
    service_state& state = *states_[service];
    if (state.owners) return;
    if (policy == rpc::owner_policy)
      state.owners.emplace();
    else if (state.chosen == balancing::policy_source::built_in_default)
      take_declared(service, policy);
  }

  /// See router_core::explain.
  balancing::explanation explain(service_ref service, method_id method, std::optional<std::uint64_t> key,
                                 time_point now, std::string_view declared = {}) const;
  /// Of those that were measured.
  std::vector<method_times> times_of(service_ref service) const;
  /// Of every service that was called.
  std::vector<service_account> accounts(time_point now) const;

 private:
  /// A service that was never called, as it will be with links. No policy where that is a user's own.
  std::unique_ptr<service_state> foresee(const service_state& real, std::string_view declared,
                                         time_point now) const;
  /// Whose state may go to another name, if there is one among the next few.
  std::optional<service_ref> find_idle();
  void take_declared(service_ref service, std::string_view policy);

  const options& settings_;
  const std::uint64_t salt_;
  const time_point born_;
  std::vector<std::unique_ptr<service_state>> states_;
  std::map<std::string, service_ref, std::less<>> by_name_;
  service_ref next_look_ = 0;
};

}  // namespace troupe::router
