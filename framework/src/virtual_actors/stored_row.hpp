// Validation of the Cap'n Proto messages that the rows of a store hold.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include <capnp/message.h>
#include <kj/debug.h>

#include <troupe/base/result.hpp>
#include <troupe/detail/wire/kj_errors.hpp>

namespace troupe::virtual_actors {

inline constexpr std::size_t max_record_bytes = 16u << 20;
/// The limits for writing a row. Writing traverses the message twice, and Cap'n Proto counts one word for
/// each element of a list of empty structs.
inline constexpr capnp::ReaderOptions write_limits{.traversalLimitInWords =
                                                       4 * max_record_bytes / sizeof(capnp::word)};
/// Reading traverses a message at most twice as often, so every row that was written can be read.
inline constexpr capnp::ReaderOptions read_limits{.traversalLimitInWords =
                                                      2 * write_limits.traversalLimitInWords};

/// Validates the single-segment message in `bytes` and passes its root to `consume`, which may throw
/// `kj::Exception`. Any failure is returned as `data_loss`.
template <class Root, class Consume>
result<void> read_stored_row(std::string_view bytes, Consume consume) {
  auto aligned = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  std::copy_n(bytes.begin(), aligned.asChars().size(), aligned.asChars().begin());
  const kj::ArrayPtr<const capnp::word> segment = aligned;
  const auto status = wire::catch_kj_errors("the stored row is corrupt", [&] {
    capnp::SegmentArrayMessageReader message({&segment, 1}, read_limits);
    KJ_REQUIRE(message.getRoot<Root>().totalSize().wordCount < aligned.size(),
               "objects in the message overlap");
    consume(message.getRoot<Root>());
  });
  return status ? status : error{code::data_loss, status.error().message};
}

}  // namespace troupe::virtual_actors
