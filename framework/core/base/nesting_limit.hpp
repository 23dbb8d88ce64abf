// The limit on the depth of a message, which bounds the stack that reading it takes.
#pragma once

namespace troupe {

/// The levels of structs and lists that a received or stored message may have. It is four times Cap'n Proto's
/// default, because one level of JSON in a `google.protobuf.Struct` takes five.
inline constexpr int nesting_limit = 256;

}  // namespace troupe
