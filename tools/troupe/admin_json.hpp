// Converts responses of the admin service to JSON, for `-o json`.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <capnp/dynamic.h>

namespace troupe::command {

/// Converts an admin struct to a JSON object with the same field names. The fields `id` and `interfaceId` are
/// written as 16 hexadecimal digits.
nlohmann::ordered_json to_json(capnp::DynamicStruct::Reader message);

}  // namespace troupe::command
