// Uniform accessors for the two representations of a member: the compact record inside the SWIM state
// machine, and the public struct that membership events carry.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/ids.hpp>

#include "membership/swim/swim.hpp"

namespace troupe::simulator {

template <class Member>
const std::string& member_name(const Member& member) {
  if constexpr (requires { member.attributes; })
    return member.attributes->name;
  else
    return member.name;
}

template <class Member>
endpoint member_address(const Member& member) {
  if constexpr (requires { member.attributes; })
    return member.attributes->address;
  else
    return member.address;
}

/// Returns a hash of the member's name, address and mode. These attributes may change only when the member's
/// SWIM incarnation number does.
template <class Member>
std::uint64_t attributes_hash(const Member& member) {
  const auto address = member_address(member);
  const auto hash = hash_of(std::string_view(member_name(member))) ^
                    hash_of(address.address.data(), address.address.size());
  return mix(hash ^ address.port ^ static_cast<std::uint64_t>(member.mode) << 16);
}

inline std::uint64_t content_hash(const membership::registration& registration) {
  auto hash = mix(registration.version ^ hash_of(registration.zone));
  for (const auto& service : registration.services)
    hash = mix(hash ^ hash_of(service.name) ^
               mix(service.interface_id ^ static_cast<std::uint64_t>(service.weight) << 40));
  return hash;
}

template <class Member>
std::uint64_t registration_version_of(const Member& member) {
  if constexpr (requires { member.registration->version; })
    return member.registration ? member.registration->version : 0;
  else
    return member.registration.version;
}

/// Returns a hash of the member's registration (its zone and services), or 0 if it has none.
template <class Member>
std::uint64_t registration_hash(const Member& member) {
  if (registration_version_of(member) == 0) return 0;
  if constexpr (requires { member.registration->version; })
    return content_hash(*member.registration);
  else
    return content_hash(member.registration);
}

}  // namespace troupe::simulator
