// A copy of parameters or results that may be shown: without what the schema marks $Troupe.secret.
//
// What is known to be open is copied, not what is known to be secret erased. So the copy has neither the
// fields of a newer schema nor what an AnyPointer points to: nobody here knows what they are.
#pragma once

#include <cstddef>

#include <capnp/any.h>
#include <capnp/schema.h>

#include <troupe/base/result.hpp>

namespace troupe::reflection {

/// Not where it is marked, or the struct that it is in, or its type, or that of its elements; nor where these
/// have no schema.
bool may_be_shown(capnp::StructSchema::Field field);

/// The other fields have their defaults in `to`. Time and memory are bounded by `bytes_max`, whatever `from`
/// claims. Errors: invalid_argument where `from` cannot be read, or has more than about so many bytes; `to`
/// is half filled then.
result<void> copy_without_secrets(capnp::AnyPointer::Reader from, capnp::StructSchema type,
                                  capnp::AnyPointer::Builder to, std::size_t bytes_max);

}  // namespace troupe::reflection
