// Removes internal details from the errors that a gateway sends to its clients, as the option
// `gateway.error_detail` demands. See framework/docs/guides/public-api.md.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include <troupe/call_error.hpp>
#include <troupe/result.hpp>

#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// The filter for one client. It is cheap to copy, and is not thread-safe.
class error_filter {
 public:
  using logger = std::function<void(const std::string&)>;

  /// `principal` is the client's identity, or empty if it is unknown. The filter writes each error whose
  /// message it hides to `log`, except for denied calls. `log` must outlive the filter.
  error_filter(const options& config, std::string_view principal, const logger& log);
  /// Returns a filter that changes nothing.
  static error_filter none() { return {}; }

  /// Returns what the client may see of a failed call. With minimal detail, that is the code, the target, the
  /// call ID, the typed error, `retry_after`, `may_have_executed`, and the message if it is public.
  call_error apply(call_error failure) const;
  /// Returns what the client may see of an error in the gateway. With minimal detail, that is only the code.
  error apply(error failure) const;

 private:
  error_filter() = default;

  const logger* log_ = nullptr;  // null if the client may see everything
};

}  // namespace troupe::gateway
