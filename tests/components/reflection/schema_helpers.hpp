// Helpers that load an interface from its serialized schema, as a client without generated code does, and
// that build parameters from JSON.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <capnp/dynamic.h>
#include <capnp/message.h>
#include <capnp/schema.h>
#include <doctest/doctest.h>

#include <troupe/admin.capnp.h>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/reflection/json.hpp>

#include "desk.capnp.h"
#include "wire/schema_nodes.hpp"

namespace described {

template <class Interface>
troupe::reflection::interface_view load_interface(const std::string& service) {
  capnp::MallocMessageBuilder message;
  auto description = message.initRoot<troupe::admin::Admin::DescribeResults>();
  const auto schema = capnp::Schema::from<Interface>();
  const auto schemas = troupe::reflection::schema_nodes(schema);
  auto nodes = description.initNodes(static_cast<capnp::uint>(schemas.size()));
  for (capnp::uint i = 0; i < nodes.size(); ++i) nodes.setWithCaveats(i, schemas[i].getProto());
  auto view = troupe::reflection::interface_view::load(service, schema.getProto().getId(),
                                                       description.asReader().getNodes());
  REQUIRE(view);
  return std::move(*view);
}

/// Loads the `test.Desk` service of desk.capnp.
inline troupe::reflection::interface_view desk_service() {
  return load_interface<desk::zero_copy::Desk>("test.Desk");
}

/// The parameters of `method`, parsed from JSON. `outcome` holds the error if parsing failed.
struct params {
  capnp::MallocMessageBuilder message;
  troupe::result<void> outcome;
  capnp::DynamicStruct::Builder builder;

  params(const troupe::reflection::method_view& method, std::string_view json)
      : builder(message.initRoot<capnp::DynamicStruct>(method.params)) {
    outcome = troupe::reflection::fill_params(method, json, builder);
  }
};

}  // namespace described
