// Finds the messages that two versions of a service would read differently.
//
// A version misreads a message if it takes the bytes of one field for another field or type. Added and
// removed fields, methods and values are not misread, and neither are renamed ones. The result is therefore
// symmetric: if a release may follow another, so may its rollback.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <capnp/schema.h>

namespace troupe::reflection {

struct misread {
  std::string method;       // its name in the older version
  std::string description;  // such as "Order.cents: changed from Int64 to Float64; add a new field instead"
  /// See `method_set::key_of`. Empty for an imported method, whose ordinal differs between imports.
  std::optional<std::uint64_t> method_key{};
};

/// Returns one entry for each affected method of `older`, including inherited ones. Both schemas must be
/// compiled into the program, or have passed `load_validated`. Thread-safe, and does not throw.
std::vector<misread> find_misreads(capnp::InterfaceSchema older, capnp::InterfaceSchema newer);

}  // namespace troupe::reflection
