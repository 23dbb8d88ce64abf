// The metadata that a gRPC server gets with a call. See framework/docs/guides/attach.md.
#pragma once

#include <string>

#include <troupe/metadata.hpp>
#include <troupe/principal.hpp>
#include <troupe/result.hpp>
#include <troupe/trace_context.hpp>

namespace troupe::attach {

/// What Troupe knows about a call, as opposed to what its caller has written.
struct call_origin {
  std::string call_id{};
  const principal* caller = nullptr;
  const end_user* user = nullptr;
  rpc::trace_context trace{};
};

/// Returns the caller's `metadata` with lowercase keys, followed by entries for `origin`. Leaves out protocol
/// headers, and the caller's own "troupe-*" entries, which could forge an identity. Fails with
/// `invalid_argument` if gRPC cannot carry an entry.
result<metadata_list> metadata_for_server(metadata_list metadata, const call_origin& origin);

}  // namespace troupe::attach
