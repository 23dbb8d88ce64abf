#include <troupe/rpc/idempotency.hpp>

namespace troupe::rpc {

std::string_view to_string(safety value) {
  switch (value) {
    case safety::unsafe:
      return "unsafe";
    case safety::idempotent:
      return "idempotent";
    case safety::read_only:
      return "readOnly";
  }
  return "?";
}

std::string_view to_string(reentrancy value) {
  switch (value) {
    case reentrancy::allowed:
      return "allowed";
    case reentrancy::queued:
      return "queued";
    case reentrancy::refused:
      return "refused";
  }
  return "?";
}

}  // namespace troupe::rpc
