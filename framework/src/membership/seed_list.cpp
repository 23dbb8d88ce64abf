#include "membership/seed_list.hpp"

#include <algorithm>
#include <utility>

#include "os/thread.hpp"

namespace troupe::membership {

namespace {

/// Removes duplicates, preserving order. A DNS name and an IP address may refer to the same node.
std::vector<endpoint> deduplicate(const std::vector<endpoint>& addresses) {
  std::vector<endpoint> distinct;
  for (const auto& address : addresses)
    if (std::find(distinct.begin(), distinct.end(), address) == distinct.end()) distinct.push_back(address);
  return distinct;
}

}  // namespace

seed_list::seed_list(std::vector<std::string> seeds, resolver lookup, runtime::poster post,
                     std::function<void(resolution)> on_resolved)
    : seeds_(std::move(seeds)),
      lookup_(std::move(lookup)),
      post_(std::move(post)),
      on_resolved_(std::move(on_resolved)) {}

bool seed_list::has_names() const {
  return std::any_of(seeds_.begin(), seeds_.end(), [](const auto& seed) { return !parse_endpoint(seed); });
}

void seed_list::add(const std::vector<std::string>& seeds) {
  for (const auto& seed : seeds) {
    std::erase(seeds_, seed);
    seeds_.push_back(seed);
  }
  failures_.clear();
  const auto excess = seeds_.size() - std::min(seeds_.size(), max_seeds);
  seeds_.erase(seeds_.begin(), seeds_.begin() + static_cast<std::ptrdiff_t>(excess));
}

void seed_list::resolve() {
  schedule.lookup_started();
  resolution outcome;
  std::vector<std::string> names;
  for (const auto& seed : seeds_) {
    if (const auto address = parse_endpoint(seed))
      outcome.addresses.push_back(*address);
    else
      names.push_back(seed);
  }
  if (names.empty()) return apply_resolution(std::move(outcome));
  if (std::exchange(is_resolving_, true)) return;
  // The detached thread may outlive this object, so it uses `this` only inside the function that it posts.
  // That function is discarded if the owning actor has stopped.
  auto resolve_names = [this, post = post_, lookup = lookup_, names = std::move(names), outcome]() mutable {
    for (const auto& name : names) {
      const auto addresses = lookup(name);
      if (addresses)
        outcome.addresses.insert(outcome.addresses.end(), addresses->begin(), addresses->end());
      else
        outcome.errors.push_back(addresses.error().message);
    }
    post([this, outcome = std::move(outcome)] {
      is_resolving_ = false;
      apply_resolution(outcome);
    });
  };
  try {
    os::start_thread("DNS resolver thread", std::move(resolve_names)).detach();
  } catch (const os::thread_error& failure) {
    // Treat a failure to start the thread like a failed lookup: log, retry later and keep the known
    // addresses.
    is_resolving_ = false;
    if (!addresses_.empty()) outcome.addresses = addresses_;
    outcome.errors.emplace_back(failure.what());
    apply_resolution(std::move(outcome));
  }
}

void seed_list::record_failure(const endpoint& address, const error& reason) {
  if (std::find(addresses_.begin(), addresses_.end(), address) == addresses_.end()) return;
  failures_.insert_or_assign(
      address,
      reason.code == code::unavailable
          ? error{reason.code, "no response from seed " + to_string(address) + " (" + reason.message +
                                   "); check the address and that the node is running"}
          : error{reason.code, to_string(address) + " rejected this node: " + reason.message});
}

std::optional<error> seed_list::join_error() const {
  if (addresses_.empty() && !dns_error_.empty()) return error{code::unavailable, dns_error_};
  if (addresses_.empty() || failures_.size() < addresses_.size()) return std::nullopt;
  const auto is_unreachable = [](const auto& failure) { return failure.second.code == code::unavailable; };
  const auto rejection = std::find_if_not(failures_.begin(), failures_.end(), is_unreachable);
  if (rejection == failures_.end()) return failures_.begin()->second;
  // An unreachable seed node may still accept this node later, so a rejection is final only if it comes from
  // all seed nodes.
  const bool all_rejected = std::none_of(failures_.begin(), failures_.end(), is_unreachable);
  return error{all_rejected ? rejection->second.code : code::unavailable, rejection->second.message};
}

void seed_list::apply_resolution(resolution outcome) {
  outcome.addresses = deduplicate(outcome.addresses);
  // Ignore the order when comparing, because DNS servers may return the same addresses in a different order
  // each time.
  if (!outcome.addresses.empty() &&
      !std::is_permutation(addresses_.begin(), addresses_.end(), outcome.addresses.begin(),
                           outcome.addresses.end())) {
    addresses_ = outcome.addresses;
    outcome.changed = true;
    failures_.clear();
  }
  dns_error_ = addresses_.empty() && !outcome.errors.empty() ? outcome.errors.front() : std::string();
  on_resolved_(std::move(outcome));
}

}  // namespace troupe::membership
