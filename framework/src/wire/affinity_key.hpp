// Which field of a method's parameters is its affinity key ($Troupe.affinityKey).
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <capnp/schema.h>

namespace troupe::wire {

/// A field that is marked as the affinity key.
struct marked_field {
  std::vector<capnp::StructSchema::Field>
      path;               // the groups and structs that it is in, then itself; never empty
  bool in_union = false;  // it, or what it is in

  /// "owner.id"
  std::string name() const;
};

/// Those of a struct itself, its groups included.
std::vector<marked_field> marked_fields(capnp::StructSchema in);

/// Looks for the keys of methods, one after the other: what no key is in is looked through once.
class affinity_search {
 public:
  /// The marked parameters: more than one is one too many, and the first one counts. Where there is none, the
  /// nearest marked field of the structs that are parameters, as `id` is in `rename(user :User, ...)`; not in
  /// generic ones, in lists, or in what may be absent.
  std::vector<marked_field> in(capnp::StructSchema params);

 private:
  std::set<std::uint64_t> without_;  // structs: no key is in them, nor in what they hold
};

}  // namespace troupe::wire
