// A service that is made slow or failing on purpose, to see what its callers do.
#pragma once

#include <cstdint>

#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>

namespace troupe::admission {

struct injected_fault {
  duration delay{0};  // of each request, before it is handed to the service
  // Of the requests, 0 to 100 together: sent away unexecuted, which shows a failover; and answered with an
  // error as if they had been executed, which shows what callers do with that.
  unsigned refuse_percent = 0;
  unsigned fail_percent = 0;

  enum class strike : std::uint8_t { none, refused, failed };
  /// What becomes of the next request. Draws only where some are struck.
  strike next(random_source& random) const {
    if (refuse_percent + fail_percent == 0) return strike::none;
    const auto drawn = random.below(100);
    return drawn < refuse_percent                  ? strike::refused
           : drawn < refuse_percent + fail_percent ? strike::failed
                                                   : strike::none;
  }
};

}  // namespace troupe::admission
