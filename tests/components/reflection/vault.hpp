// Helpers for the `test.Vault` service of vault.capnp: its only method, and that method's parameters parsed
// from JSON.
#pragma once

#include <string>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/reflection/json.hpp>

#include "vault.capnp.h"

namespace vault {

inline const troupe::reflection::interface_view& view() {
  static const auto loaded =
      troupe::reflection::interface_view::load("test.Vault", capnp::Schema::from<zero_copy::Vault>());
  return *loaded;
}
inline const troupe::reflection::method_view& open_method() { return view().methods().front(); }

struct params {
  explicit params(const std::string& json) { REQUIRE(fill_params(open_method(), json, builder)); }

  capnp::MallocMessageBuilder message;
  capnp::DynamicStruct::Builder builder = message.initRoot<capnp::DynamicStruct>(open_method().params);
};

}  // namespace vault
