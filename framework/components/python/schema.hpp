// A service's schema, together with the Python classes of its types. troupe/_types.py creates the classes.
#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "python/interpreter.hpp"
#include "reflection/schema_resolver.hpp"
#include "reflection/type_table.hpp"

namespace troupe::python {

using reflection::field_entry;
using reflection::type_entry;
using reflection::value_form;

/// The Python class of a struct or an enum.
struct bound_type {
  struct field {
    const field_entry* entry;
    py::object name;
    bool is_nullable;  // a null pointer is None
  };

  py::object python_class;
  py::object key;             // equal for all versions of the type
  std::vector<field> fields;  // of a struct
  py::dict by_name;           // the index in `fields`, or the number of an enum's value
  py::dict by_number;         // the members of an enum
};

class schema : public std::enable_shared_from_this<schema> {
 public:
  explicit schema(reflection::interface_ptr view) : view_(std::move(view)) {}

  const reflection::interface_view& view() const { return *view_; }
  /// REQUIRES: `type` is a struct or an enum of this schema. The result is valid as long as the schema.
  const bound_type& bind(const type_entry& type);
  /// Returns a dict for each method, with the attributes of `Method` in troupe/_schema.py.
  py::list describe_methods();

 private:
  const reflection::interface_ptr view_;
  std::unordered_map<const type_entry*, bound_type> bound_;
};

/// A type as Python sees it. A wrapper is the type inside it.
class type_handle {
 public:
  type_handle(std::shared_ptr<schema> owner, const type_entry& type);

  schema& owner() const { return *owner_; }
  const type_entry& entry() const { return *type_; }

  /// Returns "struct", "enum", "list", "dict", or the name of a built-in Python type.
  const char* kind() const;
  /// Returns the id and the name of a struct or an enum. The name includes generic arguments.
  py::tuple key() const;
  /// Returns the element type of a list, or the key and value types of a map.
  std::vector<type_handle> arguments() const;
  /// Returns (name, type, is_nullable, is_in_union, is_secret) for each field that Python can represent.
  py::list fields() const;
  /// Returns (name, number) for each value of an enum.
  py::list values() const;

 private:
  std::shared_ptr<schema> owner_;
  const type_entry* type_;
};

}  // namespace troupe::python
