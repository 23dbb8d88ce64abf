// Sealed messages that were refused: why, in words, and how often.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/event_counts.hpp"
#include "security/packet_aead.hpp"

namespace troupe::security {

/// What is wrong with the message `what`, and what to do about it: "it is sealed with key 3f9a01bc, which
/// ..". REQUIRES: `why` is not `accepted`.
std::string refusal_text(decrypt_status why, bytes_view what);

class decrypt_errors {
 public:
  /// True the first time for each reason.
  bool note(decrypt_status why) { return ++times_[static_cast<std::size_t>(why)] == 1; }
  void count(event_counts& into) const;

 private:
  std::array<std::uint64_t, 8> times_{};  // by verdict
};

}  // namespace troupe::security
