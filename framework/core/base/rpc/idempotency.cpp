#include <troupe/method_traits.hpp>

namespace troupe::rpc {

std::string_view to_string(idempotency value) {
  switch (value) {
    case idempotency::none:
      return "none";
    case idempotency::idempotent:
      return "idempotent";
    case idempotency::read_only:
      return "readOnly";
    case idempotency::exactly_once:
      return "exactlyOnce";
  }
  return "?";
}

std::string_view to_string(call_cycle value) {
  switch (value) {
    case call_cycle::admit:
      return "admit";
    case call_cycle::queue:
      return "queue";
    case call_cycle::reject:
      return "reject";
  }
  return "?";
}

}  // namespace troupe::rpc
