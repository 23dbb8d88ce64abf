// The generator's back end, which turns the model of a schema file into a C++ header and source file.
//
// For an interface `Cart`, it generates:
// - `CartService`, a base class with two virtual functions for each method. `dispatch` calls the zero-copy
//   one, whose default implementation decodes the parameters and calls the one with values;
// - `troupe::client<Cart>`, the client stub, and `troupe::client<zero_copy::Cart>`;
// - the interface descriptor, which the runtime reads.
//
// External names are fully qualified (`::troupe`, `::capnp`), so that a user's namespace such as
// `acme::troupe` cannot hide them.
#pragma once

#include <string>

#include "model.hpp"

namespace troupe::capnpc {

/// Returns "shop/cart.troupe.hpp" for "shop/cart.capnp".
std::string header_path(const schema_file& file);
/// Returns "shop/cart.troupe.cpp" for "shop/cart.capnp".
std::string source_path(const schema_file& file);
/// Returns "shop/cart.caf.hpp" for "shop/cart.capnp".
std::string caf_header_path(const schema_file& file);

std::string emit_header(const schema_file& file);
std::string emit_source(const schema_file& file);
/// Returns the CAF typed actors. REQUIRES: the interfaces have value types.
std::string emit_caf_header(const schema_file& file);

}  // namespace troupe::capnpc
