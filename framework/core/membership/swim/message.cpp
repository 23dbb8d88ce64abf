#include "membership/swim/message.hpp"

#include <algorithm>
#include <utility>

#include "base/name_validation.hpp"

namespace troupe::membership {

namespace {

// The encoded sizes of the structs in gossip.capnp, in bytes. Their layout is fixed, so the sizes are exact.
constexpr std::size_t word_bytes = 8;
constexpr std::size_t update_fixed_bytes = 10 * word_bytes;       // 8 data words, 2 pointers
constexpr std::size_t registration_fixed_bytes = 4 * word_bytes;  // 1 data word, 3 pointers
constexpr std::size_t service_fixed_bytes = 8 * word_bytes;       // 4 data words, 4 pointers
constexpr std::size_t list_tag_bytes = word_bytes;

/// Cap'n Proto terminates a string with a zero byte and pads it to a whole number of words.
constexpr std::size_t text_bytes(std::size_t length) {
  return (length + 1 + word_bytes - 1) / word_bytes * word_bytes;
}
std::size_t optional_text_bytes(const std::string& text) {
  return text.empty() ? 0 : text_bytes(text.size());
}

}  // namespace

std::shared_ptr<const attributes> make_attributes(std::string name, endpoint address) {
  return std::make_shared<const attributes>(attributes{std::move(name), address});
}

bool operator==(const update& lhs, const update& rhs) {
  const auto equal_by_value = [](const auto& a, const auto& b) { return a == b || (a && b && *a == *b); };
  return lhs.subject == rhs.subject && lhs.incarnation == rhs.incarnation && lhs.state == rhs.state &&
         lhs.mode == rhs.mode && lhs.reporter_health == rhs.reporter_health && lhs.reporter == rhs.reporter &&
         lhs.registration_version == rhs.registration_version &&
         equal_by_value(lhs.attributes, rhs.attributes) && equal_by_value(lhs.registration, rhs.registration);
}

std::size_t size_bound(const registration& value) {
  std::size_t bytes = registration_fixed_bytes + text_bytes(value.zone.size()) + list_tag_bytes;
  for (const auto& service : value.services)
    bytes += service_fixed_bytes + text_bytes(service.name.size()) +
             service.methods.bounds.size() * word_bytes + optional_text_bytes(service.access_rules) +
             optional_text_bytes(service.config);
  return bytes + optional_text_bytes(value.version_label);
}

std::size_t size_bound(const update& value) {
  return update_fixed_bytes + text_bytes(value.attributes ? value.attributes->name.size() : 0) +
         (value.registration ? size_bound(*value.registration) : 0);
}

std::size_t size_bound(const packet& value) {
  std::size_t bytes = packet_overhead_bytes;
  for (const auto& member_update : value.updates) bytes += size_bound(member_update);
  return bytes;
}

bool is_within_limits(const registration& value) {
  const auto is_valid_service = [](const service_entry& service) {
    return is_valid_name(service.name, max_service_name_bytes) && service.weight >= 1 &&
           service.weight <= max_weight && service.methods.is_valid();
  };
  return (value.version_label.empty() || is_valid_name(value.version_label, max_version_bytes)) &&
         is_valid_zone(value.zone) && value.services.size() <= max_services &&
         std::all_of(value.services.begin(), value.services.end(), is_valid_service);
}

bool is_within_limits(const attributes& value) {
  return is_valid_name(value.name, max_node_name_bytes) && value.address && !value.address.is_unspecified();
}

}  // namespace troupe::membership
