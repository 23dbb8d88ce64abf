#include "router/policy_directory.hpp"

#include <utility>

#include <troupe/ids.hpp>

namespace troupe::router {

void policy_directory::replace(std::shared_ptr<const rpc::traffic_policies> policies) {
  std::uint64_t filter = 0;
  for (const auto& [service, policy] : *policies)
    if (!policy->methods.empty() || policy->all_methods != rpc::method_policy())
      filter |= filter_bit(service);
  const std::lock_guard lock(mutex_);
  std::swap(policies_, policies);
  filter_ = filter;
  ++version_;
}

std::shared_ptr<const rpc::traffic_policies> policy_directory::all() const {
  const std::lock_guard lock(mutex_);
  return policies_;
}

std::uint64_t policy_directory::filter_bit(std::string_view service) {
  return std::uint64_t{1} << hash_of(service) % 64;
}

void policy_directory::look_up(call_spec& spec) const {
  const std::lock_guard lock(mutex_);
  const auto found = policies_->find(spec.service_name);
  if (found == policies_->end()) return;
  const auto settings = found->second->for_method(spec.method_name);
  settings.apply_to(spec.traits);
  spec.retry_on = settings.retry_on.value_or(spec.retry_on);
  spec.max_attempts = settings.max_attempts.value_or(spec.max_attempts);
}

}  // namespace troupe::router
