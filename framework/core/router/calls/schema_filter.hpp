// Limits a call that was built with a schema from the cluster to the replicas that read it as it was built.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::detail {

/// Thread-safe. The result for a digest changes once its schema has been fetched.
class schema_filter {
 public:
  /// Returns true if a call to `method` may go to a replica that announces `schema_digest`.
  virtual bool accepts(std::uint64_t schema_digest, std::string_view method) const = 0;

 protected:
  ~schema_filter() = default;
};

}  // namespace troupe::detail
