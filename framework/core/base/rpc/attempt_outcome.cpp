#include "base/rpc/attempt_outcome.hpp"

namespace troupe::rpc {

std::string_view to_string(attempt_outcome value) {
  switch (value) {
    case attempt_outcome::never_sent:
      return "never sent";
    case attempt_outcome::redirected:
      return "redirected, not executed";
    case attempt_outcome::rejected:
      return "rejected, not executed";
    case attempt_outcome::lost:
      return "lost after sending";
    case attempt_outcome::responded:
      return "responded";
  }
  return "?";
}

}  // namespace troupe::rpc
