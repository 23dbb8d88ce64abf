// Encoding and validation of the Cap'n Proto messages that the rows and entries of a store hold.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include <capnp/message.h>
#include <kj/debug.h>

#include <troupe/metadata.hpp>
#include <troupe/result.hpp>
#include <troupe/stored.capnp.h>

#include "base/format_bytes.hpp"
#include "base/nesting_limit.hpp"
#include "virtual_actors/records/flat_struct.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

/// The size limit of an actor's state, and of each item, message, payload or result that it stores.
inline constexpr std::size_t max_value_bytes = 16u << 20;
/// The limits for a value that is about to be stored. Checking it traverses it twice, and Cap'n Proto counts
/// one word for each element of a list of empty structs. The stored form nests the value a little deeper.
inline constexpr capnp::ReaderOptions write_limits{
    .traversalLimitInWords = 4 * max_value_bytes / sizeof(capnp::word), .nestingLimit = nesting_limit};
/// These limits are wider, so every value that was written can be read.
inline constexpr capnp::ReaderOptions read_limits{
    .traversalLimitInWords = 4 * write_limits.traversalLimitInWords,
    .nestingLimit = write_limits.nestingLimit + 8};

/// Validates the single-segment message in `bytes`, and returns what `convert` makes of its root. `convert`
/// may throw `kj::Exception`. Any failure is returned as `data_loss`.
template <class Root, class Convert, class Value = std::invoke_result_t<Convert, typename Root::Reader>>
result<Value> read_stored_row(std::string_view bytes, Convert convert) {
  Value converted;
  auto aligned = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  std::copy_n(bytes.begin(), aligned.asChars().size(), aligned.asChars().begin());
  const kj::ArrayPtr<const capnp::word> segment = aligned;
  const auto status = wire::catch_kj_errors("the stored row is corrupt", [&] {
    capnp::SegmentArrayMessageReader message({&segment, 1}, read_limits);
    KJ_REQUIRE(message.getRoot<Root>().totalSize().wordCount < aligned.size(),
               "objects in the message overlap");
    converted = convert(message.getRoot<Root>());
  });
  if (!status) return error{code::data_loss, status.error().message};
  return converted;
}

/// Throws if a list has structs of size zero, because a tiny corrupt row could hold millions of them.
auto checked_list(auto list) {
  KJ_REQUIRE(list.totalSize().wordCount >= list.size(), "the elements of a list are too small");
  return list;
}

/// Fails with `data_loss` if `bytes` is corrupt.
inline result<flat_struct> parse_struct(std::string_view bytes) {
  return read_stored_row<capnp::AnyStruct>(bytes, [](auto root) { return flat_struct(root); });
}

/// Returns the stored form of a `Root` that `build` fills in. `size_hint` is in bytes.
template <class Root, class Build>
std::string serialize_struct(std::size_t size_hint, Build build) {
  capnp::MallocMessageBuilder builder(static_cast<capnp::uint>(size_hint / sizeof(capnp::word) + 32));
  build(builder.initRoot<Root>());
  return std::string(flat_struct(builder.getRoot<Root>().asReader()).bytes());
}

using stored_metadata = capnp::List<stored::MessageCall::Entry>;

inline capnp::uint count_of(const auto& elements) { return static_cast<capnp::uint>(elements.size()); }

inline void write_metadata(stored_metadata::Builder list, const metadata_list& entries) {
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& [key, value] = entries[i];
    wire::fill(list[i].initKey(wire::size_of(key)), key);
    wire::fill(list[i].initValue(wire::size_of(value)), value);
  }
}

inline metadata_list read_metadata(stored_metadata::Reader list) {
  metadata_list entries;
  for (const auto entry : checked_list(list))
    entries.emplace_back(wire::text_of(entry.getKey()), wire::text_of(entry.getValue()));
  return entries;
}

/// Fails with `resource_exhausted` if a value of the application is too large to store, or could not be read
/// again. `subject` names it in the error.
inline result<void> check_storable(const flat_struct& value, std::string_view subject) {
  if (value.bytes().size() > max_value_bytes)
    return error{code::resource_exhausted, "cannot commit " + std::string(subject) + " of " +
                                               format_bytes(value.bytes().size()) + "; the limit is " +
                                               format_bytes(max_value_bytes) +
                                               ", so split it into items of a state_map or state_log"};
  if (!value) return {};
  const kj::ArrayPtr<const capnp::word> segment(reinterpret_cast<const capnp::word*>(value.bytes().data()),
                                                value.bytes().size() / sizeof(capnp::word));
  const auto status = wire::catch_kj_errors("it would fail to load later", [&] {
    capnp::SegmentArrayMessageReader message({&segment, 1}, write_limits);
    (void)flat_struct(message.getRoot<capnp::AnyStruct>());
  });
  if (status) return {};
  return error{code::resource_exhausted,
               "cannot commit " + std::string(subject) + ": " + status.error().message};
}

}  // namespace troupe::virtual_actors
