// The vault's one method, and its parameters from JSON.
#pragma once

#include <string>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/reflection/json.hpp>

#include "vault.capnp.h"

namespace vault {

inline const troupe::reflection::interface_view& view() {
  static const auto loaded =
      troupe::reflection::interface_view::load("test.Vault", capnp::Schema::from<Vault>());
  return *loaded;
}
inline const troupe::reflection::method_view& opening() { return view().methods().front(); }

struct params {
  explicit params(const std::string& json) { REQUIRE(fill_params(opening(), json, filled)); }

  capnp::MallocMessageBuilder message;
  capnp::DynamicStruct::Builder filled = message.initRoot<capnp::DynamicStruct>(opening().params);
};

}  // namespace vault
