// Starts a Cap'n Proto RPC request by its method id, with any supported version of Cap'n Proto.
#pragma once

#include <cstdint>

#include <capnp/capability.h>

namespace troupe::test {

inline auto typeless_request(capnp::Capability::Client target, std::uint64_t interface_id,
                             std::uint16_t ordinal, kj::Maybe<capnp::MessageSize> size_hint = nullptr) {
#if CAPNP_VERSION >= 1'000'000
  return target.typelessRequest(interface_id, ordinal, size_hint, {});
#else
  return target.typelessRequest(interface_id, ordinal, size_hint);
#endif
}

}  // namespace troupe::test
