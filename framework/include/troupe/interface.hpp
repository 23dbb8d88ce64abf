// Static descriptors of a service interface and its methods. The code generator emits them from the IDL.
// Client stubs and server-side code use them to look up names, ids and annotations.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/any.h>
#include <capnp/schema.h>

#include <troupe/actor_key.hpp>
#include <troupe/detail/method_set.hpp>
#include <troupe/method_traits.hpp>

namespace troupe {

using rpc::criticality;
using rpc::hedging;

/// Describes one method, which may be inherited. Descriptors have static storage duration.
struct method_descriptor {
  std::uint64_t interface_id = 0;  // id of the interface that declares the method
  std::uint16_t ordinal = 0;
  std::string_view name;  // unqualified, such as "get"
  rpc::method_traits traits;
  /// A function that returns the hash of the affinity key (the field by which calls are routed) in `params`.
  /// The pointer is null if the method has no affinity key.
  std::uint64_t (*affinity)(capnp::AnyPointer::Reader params) = nullptr;
  /// Returns the `$Troupe.cost` parameter divided by its typical value. Null without that annotation.
  double (*cost)(capnp::AnyPointer::Reader params) = nullptr;
  /// Extracts the virtual actor's key from `params`. Null unless the service consists of virtual actors.
  actor_key (*key)(capnp::AnyPointer::Reader params) = nullptr;
  /// Updates `params` so that a new call resumes the stream after `item`. Null if the stream is not
  /// resumable.
  void (*resume)(capnp::AnyPointer::Builder params, capnp::AnyPointer::Reader item) = nullptr;
  /// The Cap'n Proto id of the struct that the method declares with `Troupe.Error`, or 0 if it declares none.
  std::uint64_t error_type = 0;
  bool is_streaming = false;  // true if the method takes or returns a stream
  bool takes_stream = false;
  /// True if the method belongs to a virtual actor and runs outside its turns, because it returns a stream or
  /// has `$Troupe.interleave`.
  bool is_interleaved = false;
  /// The principals that may call the method, from `$Troupe.allow`; see framework/docs/guides/security.md.
  std::string_view allow;
  /// For a method that was imported from a .proto file, describes where its fields are stored, so that a
  /// replica can convert the messages of a caller with another version. Otherwise empty.
  std::string_view layout;
};

/// For internal use. The parts of an `interface_descriptor` that cannot be plain functions if the schema was
/// loaded at run time.
class loaded_interface {
 public:
  using cost_function = std::function<double(capnp::AnyPointer::Reader params)>;

  virtual capnp::InterfaceSchema schema() const = 0;
  /// Replaces `method.cost`. Returns an empty function if the method has no `$Troupe.cost` parameter.
  virtual cost_function cost_function_of(const method_descriptor& method) const = 0;

 protected:
  ~loaded_interface() = default;
};

/// Describes an interface that has a `$Troupe.service` annotation. Descriptors have static storage duration.
struct interface_descriptor {
  std::uint64_t id = 0;
  std::string_view service;  // such as "shop.Cart"
  std::span<const method_descriptor> methods;
  capnp::InterfaceSchema (*schema)() = nullptr;
  /// The load-balancing policy declared with `$Troupe.policy`. If empty, callers use their own default.
  std::string_view policy;
  /// One flag per entry of `methods`, which is true if the service class does not override that method (see
  /// `descriptor_of`). If empty, all methods are implemented.
  std::span<const bool> unimplemented_methods;
  /// For internal use. Set if the schema was loaded at run time, and then replaces `schema` and the `cost` of
  /// each method. Such a descriptor lives as long as the node that hosts it.
  const loaded_interface* loaded = nullptr;

  /// Returns the method with the given ids, or null.
  const method_descriptor* find(std::uint64_t interface_id, std::uint16_t ordinal) const {
    for (const auto& method : methods)
      if (method.interface_id == interface_id && method.ordinal == ordinal) return &method;
    return nullptr;
  }
  /// Looks up a method by its 1-based position in `methods`, as used in the server's statistics. Returns null
  /// if `number` is 0 or out of range.
  const method_descriptor* find_by_number(std::uint64_t number) const {
    return number >= 1 && number <= methods.size() ? &methods[number - 1] : nullptr;
  }
  /// Returns the set of implemented methods, which a replica advertises to the cluster.
  method_set implemented() const {
    std::vector<std::uint64_t> keys;
    for (std::size_t i = 0; i < methods.size(); ++i)
      if (unimplemented_methods.empty() || !unimplemented_methods[i])
        keys.push_back(method_set::key_of({methods[i].interface_id, methods[i].ordinal}));
    return method_set::from_keys(std::move(keys));
  }
};

/// Returns the descriptor of `Service`, with the methods that the class does not override marked as
/// unimplemented. For a class without a generated base, returns `Service::descriptor()` unchanged.
template <class Service>
const interface_descriptor& descriptor_of() {
  if constexpr (requires { Service::template unimplemented_by<Service>(); }) {
    static constexpr auto unimplemented_flags = Service::template unimplemented_by<Service>();
    static const auto served = [] {
      auto descriptor = Service::descriptor();
      descriptor.unimplemented_methods = unimplemented_flags;
      return descriptor;
    }();
    return served;
  } else {
    return Service::descriptor();
  }
}

}  // namespace troupe
