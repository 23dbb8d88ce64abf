// Error messages and counters for gossip messages that failed to decrypt.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/metric.hpp"
#include "membership/encryption/packet_aead.hpp"

namespace troupe::security {

/// Explains why `message` was rejected and, if possible, how to fix the cause. REQUIRES: `status` is not
/// `accepted`.
std::string describe_decrypt_error(decrypt_status status, bytes_view message);

class decrypt_errors {
 public:
  /// Counts a failure. Returns true if it is the first one with this status.
  bool record(decrypt_status status) { return ++counts_[static_cast<std::size_t>(status)] == 1; }
  void append_counters(metric_list& counts) const;

 private:
  std::array<std::uint64_t, 8> counts_{};  // Indexed by `decrypt_status`.
};

}  // namespace troupe::security
