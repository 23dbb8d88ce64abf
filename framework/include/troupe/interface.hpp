// What generated code says about an interface: its name, its methods, and what its author declared.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/any.h>
#include <capnp/schema.h>

#include <troupe/actor_key.hpp>
#include <troupe/detail/base/method_set.hpp>
#include <troupe/rpc/method_traits.hpp>

namespace troupe {

using rpc::criticality;
using rpc::hedging;

/// One method, inherited ones included. Lives in static storage of the generated code.
struct method_descriptor {
  std::uint64_t interface_id = 0;  // of the interface that declares it
  std::uint16_t ordinal = 0;
  std::string_view name;  // "get"
  rpc::method_traits traits;
  /// The hash of the affinity key in a parameter struct; null where no key is declared.
  std::uint64_t (*affinity)(capnp::AnyPointer::Reader params) = nullptr;
  /// The key itself; null but in a service of virtual actors.
  actor_key (*key)(capnp::AnyPointer::Reader params) = nullptr;
  /// Has parameters ask for what follows an item of its stream; null where positions are not declared.
  void (*resume)(capnp::AnyPointer::Builder params, capnp::AnyPointer::Reader item) = nullptr;
  std::string_view
      allow;  // its `$Troupe.allow` annotations (security/authorization/authorization_policy.hpp)
};

/// One interface with a `$Troupe.service` annotation. Lives in static storage of the generated code.
struct interface_descriptor {
  std::uint64_t id = 0;
  std::string_view service;  // "shop.Cart"
  std::span<const method_descriptor> methods;
  capnp::InterfaceSchema (*schema)() = nullptr;
  std::string_view policy;  // by which callers choose a replica, where nobody says otherwise; empty: theirs
  /// For each of `methods`, whether the class that serves it leaves it out (descriptor_of); empty: none.
  std::span<const bool> unimplemented_methods;

  const method_descriptor* find(std::uint64_t interface_id, std::uint16_t ordinal) const {
    for (const auto& method : methods)
      if (method.interface_id == interface_id && method.ordinal == ordinal) return &method;
    return nullptr;
  }
  /// By its position in `methods`, counted from 1, as the server's statistics number it. Null for 0.
  const method_descriptor* find_by_number(std::uint64_t number) const {
    return number >= 1 && number <= methods.size() ? &methods[number - 1] : nullptr;
  }
  /// What a replica tells the cluster.
  method_set implemented() const {
    std::vector<std::uint64_t> keys;
    for (std::size_t i = 0; i < methods.size(); ++i)
      if (unimplemented_methods.empty() || !unimplemented_methods[i])
        keys.push_back(method_set::key_of({methods[i].interface_id, methods[i].ordinal}));
    return method_set::of(std::move(keys));
  }
};

/// The interface of a user's service, with the methods that it does not override as left out. A class
/// without a generated base says that itself.
template <class Service>
const interface_descriptor& descriptor_of() {
  if constexpr (requires { Service::template unimplemented_by<Service>(); }) {
    static constexpr auto left_out = Service::template unimplemented_by<Service>();
    static const auto served = [] {
      auto made = Service::descriptor();
      made.unimplemented_methods = left_out;
      return made;
    }();
    return served;
  } else {
    return Service::descriptor();
  }
}

}  // namespace troupe
