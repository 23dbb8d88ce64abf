// Random service schemas and random values of their types, for property-based tests of the conversions
// between Cap'n Proto and other formats. A seed produces the same schema and values on every machine. To use
// this header, link `troupe_test_random_schema`.
//
//   const auto service = random_schema::generate_service(seed);
//   troupe::random_source random(seed);
//   for (const auto& method : service.view.methods()) {
//     capnp::MallocMessageBuilder message;
//     auto params = message.initRoot<capnp::DynamicStruct>(method.params);
//     random_schema::fill_struct(params, random);
//     CHECK(random_schema::find_difference(params.asReader(), round_trip(params)) == "");
//   }
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <capnp/any.h>
#include <capnp/dynamic.h>

#include <troupe/random.hpp>
#include <troupe/reflection/interface_view.hpp>

namespace random_schema {

/// Compiles the schema file `text`, and loads its interface `Service` as the service `name`. The file may
/// import Troupe's and Cap'n Proto's schemas, and the `siblings`, which map file names to their text. Throws
/// `std::runtime_error` if the schema is invalid.
troupe::reflection::interface_view compile_service(const std::string& text,
                                                   const std::string& name = "test.Random",
                                                   const std::map<std::string, std::string>& siblings = {});

struct schema_options {
  std::string service_name = "test.Random";
  /// Whether structs may have fields that are an AnyPointer or a capability. `fill_struct` leaves them null.
  bool has_opaque_fields = false;
  /// Whether to avoid all that capnpc-troupe rejects. `Service` then has no annotation, and one method whose
  /// parameter struct `Root` contains all other types.
  bool is_for_value_types = false;
};

struct service {
  std::string text;  // The schema file, to print if a test fails.
  troupe::reflection::interface_view view;
};

/// Generates a service with unary, streaming and resumable methods, some of which have a typed error. The
/// types include every primitive type, enums, nested lists, groups, unions, generic and recursive structs,
/// optional fields, wrappers, maps, explicit defaults, ordinals that are not in code order, and `$Json.name`.
service generate_service(std::uint64_t seed, const schema_options& options = {});

/// Gives the fields of a new struct random values. They favor the edge cases: the limits of each type, NaN,
/// infinities, -0, null pointers, null list elements, undefined enum values, and text with control and
/// non-ASCII characters. Text is always valid UTF-8.
void fill_struct(capnp::DynamicStruct::Builder builder, troupe::random_source& random);
/// Like `fill_struct`, for a stream item. REQUIRES: `type` is a struct, a list, Text or Data.
void fill_item(capnp::AnyPointer::Builder item, capnp::Type type, troupe::random_source& random);
/// Reads a stream item. REQUIRES: `type` is a struct, a list, Text or Data.
capnp::DynamicValue::Reader read_item(capnp::AnyPointer::Reader item, capnp::Type type);

/// Selects the pointer fields for which null differs from the value that a null pointer reads as. It always
/// differs in an optional field, and never in another field that holds a wrapper.
struct presence_rules {
  bool in_plain_fields = true;
  bool in_union_members = true;
  bool in_fields_with_default = false;  // Takes priority over `in_union_members`.
  bool of_empty_lists = true;           // If false, a null list, map, Text or Data equals an empty one.
};

/// Describes the first difference between two values of one type, such as "value.items[2].id: expected 1,
/// found 2". Returns an empty string if they are equal. All NaNs are equal, and -0 differs from 0. A null
/// list element or map value equals an empty one. Maps are compared by key. The contents of AnyPointers and
/// capabilities are ignored.
std::string find_difference(const capnp::DynamicValue::Reader& expected,
                            const capnp::DynamicValue::Reader& actual, const presence_rules& presence = {});

}  // namespace random_schema
