#include <algorithm>
#include <functional>
#include <utility>

#include <troupe/membership/swim/message.hpp>

#include "base/name_validation.hpp"

namespace troupe::membership {

namespace {

// Cap'n Proto's layout, in bytes: gossip.capnp's structs are laid out once and for all, so these are exact.
constexpr std::size_t word_bytes = 8;
constexpr std::size_t update_fixed = 11 * word_bytes;       // 8 of data, 3 pointers
constexpr std::size_t registration_fixed = 3 * word_bytes;  // 1 of data, 2 pointers
constexpr std::size_t service_fixed = 4 * word_bytes;       // 2 of data, 2 pointers
constexpr std::size_t list_tag = word_bytes;

/// A text ends with a zero byte and is padded to whole words.
constexpr std::size_t text_bytes(std::size_t length) {
  return (length + 1 + word_bytes - 1) / word_bytes * word_bytes;
}

}  // namespace

std::string_view to_string(state value) {
  switch (value) {
    case state::alive:
      return "alive";
    case state::suspect:
      return "suspect";
    case state::dead:
      return "dead";
    case state::left:
      return "left";
  }
  return "unknown";
}

std::string_view to_string(mode value) {
  switch (value) {
    case mode::joining:
      return "joining";
    case mode::ready:
      return "ready";
    case mode::draining:
      return "draining";
  }
  return "unknown";
}

std::shared_ptr<const attributes> make_attributes(std::string name, endpoint address,
                                                  std::vector<node_id> lossy) {
  return std::make_shared<const attributes>(attributes{std::move(name), address, std::move(lossy)});
}

bool operator==(const update& one, const update& other) {
  const auto same = [](const auto& a, const auto& b) { return a == b || (a && b && *a == *b); };
  return one.subject == other.subject && one.incarnation == other.incarnation && one.state == other.state &&
         one.mode == other.mode && one.worker_lag == other.worker_lag &&
         one.reporter_health == other.reporter_health && one.reporter == other.reporter &&
         one.registration_version == other.registration_version && same(one.attributes, other.attributes) &&
         same(one.registration, other.registration);
}

std::size_t size_bound(const registration& document) {
  std::size_t bytes = registration_fixed + text_bytes(document.zone.size()) + list_tag;
  for (const auto& service : document.services)
    bytes += service_fixed + text_bytes(service.name.size()) + service.methods.bounds.size() * word_bytes;
  return bytes;
}

std::size_t size_bound(const update& what) {
  return update_fixed + text_bytes(what.attributes ? what.attributes->name.size() : 0) +
         (what.attributes ? what.attributes->lossy_peers.size() * word_bytes : 0) +
         (what.registration ? size_bound(*what.registration) : 0);
}

std::size_t size_bound(const packet& what) {
  std::size_t bytes = packet_overhead_bytes;
  for (const auto& fact : what.updates) bytes += size_bound(fact);
  return bytes;
}

bool is_within_limits(const registration& document) {
  const auto sensible_service = [](const service_entry& service) {
    return is_name(service.name, service_name_bytes_max) && service.weight >= 1 &&
           service.weight <= max_weight && service.methods.is_sensible();
  };
  return is_zone(document.zone) && document.services.size() <= max_services &&
         std::all_of(document.services.begin(), document.services.end(), sensible_service);
}

bool is_within_limits(const attributes& what) {
  return is_name(what.name, node_name_bytes_max) && what.address && !what.address.is_unspecified() &&
         what.lossy_peers.size() <= max_lossy_peers &&
         std::adjacent_find(what.lossy_peers.begin(), what.lossy_peers.end(), std::greater_equal<>{}) ==
             what.lossy_peers.end();
}

}  // namespace troupe::membership
