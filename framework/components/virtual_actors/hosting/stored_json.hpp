// Converts the stored data of virtual actors to JSON, for `troupe actor inspect` and `troupe actor store
// dump`.
#pragma once

#include <string>
#include <vector>

#include <troupe/store.hpp>

#include "wire/annotations.hpp"

namespace troupe::virtual_actors {

/// Returns {"key": ..., "value": ...} for an item of a map, or {"position": ..., "value": ...} for one of a
/// log, on one line. If the item is a topic's message with one of `message_types`, "message" follows, with
/// its decoded data. Fails with `data_loss` if the item is corrupt.
result<std::string> item_to_json(const storage::entry& item, const wire::collection_field& collection,
                                 const std::vector<capnp::StructSchema>& message_types);

}  // namespace troupe::virtual_actors
