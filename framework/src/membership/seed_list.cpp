#include "membership/seed_list.hpp"

#include <algorithm>
#include <utility>

#include "os/thread.hpp"

namespace troupe::membership {

namespace {

/// In the order of their first places: a name and an address may mean one node.
std::vector<endpoint> each_once(const std::vector<endpoint>& named) {
  std::vector<endpoint> once;
  for (const auto& one : named)
    if (std::find(once.begin(), once.end(), one) == once.end()) once.push_back(one);
  return once;
}

}  // namespace

seed_list::seed_list(std::vector<std::string> said, resolver look_up, runtime::poster later,
                     std::function<void(resolution)> resolved)
    : said_(std::move(said)),
      look_up_(std::move(look_up)),
      later_(std::move(later)),
      resolved_(std::move(resolved)) {}

bool seed_list::has_names() const {
  return std::any_of(said_.begin(), said_.end(), [](const auto& seed) { return !parse_endpoint(seed); });
}

void seed_list::add(const std::vector<std::string>& seeds) {
  for (const auto& seed : seeds) {
    std::erase(said_, seed);
    said_.push_back(seed);
  }
  failures_.clear();
  const auto excess = said_.size() - std::min(said_.size(), seeds_max);
  said_.erase(said_.begin(), said_.begin() + static_cast<std::ptrdiff_t>(excess));
}

void seed_list::resolve() {
  schedule.lookup_started();
  resolution outcome;
  std::vector<std::string> names;
  for (const auto& seed : said_) {
    if (const auto where = parse_endpoint(seed))
      outcome.found.push_back(*where);
    else
      names.push_back(seed);
  }
  if (names.empty()) return take(std::move(outcome));
  if (std::exchange(resolving_, true)) return;
  // `this` is touched by what is posted only, and that runs while the owner is there.
  auto resolve_names = [this, later = later_, look_up = look_up_, names = std::move(names),
                        outcome]() mutable {
    for (const auto& name : names) {
      const auto addresses = look_up(name);
      if (addresses)
        outcome.found.insert(outcome.found.end(), addresses->begin(), addresses->end());
      else
        outcome.problems.push_back(addresses.error().message);
    }
    later([this, outcome = std::move(outcome)] {
      resolving_ = false;
      take(outcome);
    });
  };
  try {
    os::start_thread("DNS resolver thread", std::move(resolve_names)).detach();
  } catch (const os::thread_error& failure) {
    // Treated like a failed lookup, which is logged and retried. Known addresses are kept.
    resolving_ = false;
    if (!addresses_.empty()) outcome.found = addresses_;
    outcome.problems.emplace_back(failure.what());
    take(std::move(outcome));
  }
}

void seed_list::failed(const endpoint& which, const error& why) {
  if (std::find(addresses_.begin(), addresses_.end(), which) == addresses_.end()) return;
  failures_.insert_or_assign(
      which, why.code == code::unavailable
                 ? error{why.code, "nobody answers at " + to_string(which) + " (" + why.message +
                                       "): check the address, and that the node runs"}
                 : error{why.code, to_string(which) + " refuses this node: " + why.message});
}

std::optional<error> seed_list::problem() const {
  if (addresses_.empty() && !unresolved_.empty()) return error{code::unavailable, unresolved_};
  if (addresses_.empty() || failures_.size() < addresses_.size()) return std::nullopt;
  const auto is_silent = [](const auto& one) { return one.second.code == code::unavailable; };
  const auto refused = std::find_if_not(failures_.begin(), failures_.end(), is_silent);
  if (refused == failures_.end()) return failures_.begin()->second;
  // Whoever is silent now may take this node in.
  const bool by_all = std::none_of(failures_.begin(), failures_.end(), is_silent);
  return error{by_all ? refused->second.code : code::unavailable, refused->second.message};
}

void seed_list::take(resolution outcome) {
  outcome.found = each_once(outcome.found);
  // The servers of a name give its addresses in another order each time.
  if (!outcome.found.empty() && !std::is_permutation(addresses_.begin(), addresses_.end(),
                                                     outcome.found.begin(), outcome.found.end())) {
    addresses_ = outcome.found;
    outcome.changed = true;
    failures_.clear();
  }
  unresolved_ = addresses_.empty() && !outcome.problems.empty() ? outcome.problems.front() : std::string();
  resolved_(std::move(outcome));
}

}  // namespace troupe::membership
