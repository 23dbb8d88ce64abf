// Derives an older version of a random schema, as if its last fields and enumerants had not been added yet.
#pragma once

#include <string>

#include <troupe/random.hpp>

/// Removes a random number of the highest ordinals from each struct and enum of `schema`, which
/// `random_schema::generate_service` has written. These members always stay:
/// - An enumerant that a default value names.
/// - A second member of each union that stays, because a union needs two.
/// - A field whose type names a struct. Without it, an older struct may not be recursive. It then has no
///   `troupe::box`, and cannot tell an empty box from one that holds a default value.
std::string make_older_schema(const std::string& schema, troupe::random_source& random);
