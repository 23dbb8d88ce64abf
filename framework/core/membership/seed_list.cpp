#include "membership/seed_list.hpp"

#include <algorithm>
#include <utility>

#include "base/os/thread.hpp"

namespace troupe::membership {

seed_list::seed_list(std::vector<std::string> seeds, resolver resolve_name,
                     std::function<void(resolution)> on_resolved)
    : resolve_name_(std::move(resolve_name)), on_resolved_(std::move(on_resolved)) {
  for (auto& name : seeds)
    if (std::ranges::find(seeds_, name, &seed::name) == seeds_.end()) seeds_.push_back({std::move(name)});
}

bool seed_list::has_names() const {
  return std::ranges::any_of(seeds_, [](const seed& entry) { return !parse_endpoint(entry.name); });
}

bool seed_list::is_incomplete() const { return !std::ranges::all_of(seeds_, &seed::was_resolved); }

void seed_list::add(const std::vector<std::string>& seeds) {
  for (const auto& name : seeds) {
    if (const auto known = std::ranges::find(seeds_, name, &seed::name); known != seeds_.end())
      std::rotate(known, known + 1, seeds_.end());
    else
      seeds_.push_back({name});
    seeds_.back().is_added = true;
  }
  failures_.clear();
  const auto excess = seeds_.size() - std::min(seeds_.size(), max_seeds);
  seeds_.erase(seeds_.begin(), seeds_.begin() + static_cast<std::ptrdiff_t>(excess));
}

void seed_list::resolve(const lookup_listener& on_lookup) {
  schedule.lookup_started();
  resolution outcome;
  bool has_new_address = false;
  for (auto& entry : seeds_) {
    if (const auto address = parse_endpoint(entry.name)) {
      has_new_address = has_new_address || entry.is_added || !entry.was_resolved;
      record_lookup(entry, std::vector{*address}, outcome);
    } else if (!std::exchange(entry.is_resolving, true)) {
      start_lookup(entry.name, on_lookup);
    }
  }
  if (has_new_address) report(std::move(outcome));
}

void seed_list::start_lookup(const std::string& name, const lookup_listener& on_lookup) {
  try {
    os::start_thread("DNS resolver thread", [on_lookup, resolve_name = resolve_name_, name] {
      on_lookup({name, resolve_name(name)});
    }).detach();
  } catch (const os::thread_error& failure) {
    on_lookup({name, error{code::resource_exhausted, failure.what()}});
  }
}

void seed_list::finish_lookup(const lookup& finished) {
  resolution outcome;
  if (const auto entry = std::ranges::find(seeds_, finished.name, &seed::name); entry != seeds_.end())
    record_lookup(*entry, finished.addresses, outcome);
  report(std::move(outcome));
}

void seed_list::record_lookup(seed& entry, const result<std::vector<endpoint>>& found, resolution& outcome) {
  entry.is_resolving = false;
  entry.was_resolved = true;
  entry.dns_error = outcome.error = found ? std::string() : found.error().message;
  if (!found || found->empty()) return;
  entry.addresses = *found;
  if (std::exchange(entry.is_added, false))
    outcome.added.insert(outcome.added.end(), found->begin(), found->end());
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
  if (is_incomplete()) return std::nullopt;
  for (const auto& entry : seeds_)
    if (addresses_.empty() && !entry.dns_error.empty()) return error{code::unavailable, entry.dns_error};
  if (addresses_.empty() || failures_.size() < addresses_.size()) return std::nullopt;
  const auto is_unreachable = [](const auto& failure) { return failure.second.code == code::unavailable; };
  const auto rejection = std::find_if_not(failures_.begin(), failures_.end(), is_unreachable);
  if (rejection == failures_.end()) return failures_.begin()->second;
  // An unreachable seed node may still accept this node later, so a rejection is final only if it comes from
  // all seed nodes.
  const bool all_rejected = std::none_of(failures_.begin(), failures_.end(), is_unreachable);
  return error{all_rejected ? rejection->second.code : code::unavailable, rejection->second.message};
}

void seed_list::report(resolution outcome) {
  // A DNS name and an IP address may refer to the same node.
  std::vector<endpoint> distinct;
  for (const auto& entry : seeds_)
    for (const auto& address : entry.addresses)
      if (std::ranges::find(distinct, address) == distinct.end()) distinct.push_back(address);
  // Ignore the order when comparing, because DNS servers may return the same addresses in a different order
  // each time.
  outcome.changed = !std::ranges::is_permutation(addresses_, distinct);
  if (outcome.changed) {
    addresses_ = std::move(distinct);
    std::erase_if(failures_,
                  [&](const auto& item) { return std::ranges::count(addresses_, item.first) == 0; });
  }
  on_resolved_(std::move(outcome));
}

}  // namespace troupe::membership
