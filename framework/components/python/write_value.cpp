#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "base/did_you_mean.hpp"
#include "base/strings.hpp"
#include "python/values.hpp"
#include "reflection/value_builder.hpp"
#include "wire/kj_errors.hpp"
#include "wire/schemas/type_properties.hpp"

namespace troupe::python {

namespace {

using reflection::struct_builder;
using reflection::value_builder;

/// Returns `repr(value)`, shortened for an error message.
std::string show(py::handle value) {
  return py::module_::import("reprlib").attr("repr")(value).cast<std::string>();
}

/// The place of a value, such as `order.items[2]`. Its text is built only for an error.
struct value_path {
  const value_path* parent = nullptr;
  py::handle field{}, key{};  // if neither is set, the value is the element `index`
  std::size_t index = 0;
  std::size_t depth = parent != nullptr ? parent->depth + 1 : 0;

  std::string text() const {
    if (parent == nullptr) return {};
    const auto prefix = parent->text();
    if (field) return prefix + (prefix.empty() ? "" : ".") + field.cast<std::string>();
    return prefix + "[" + (key ? show(key) : std::to_string(index)) + "]";
  }
};

bool is_mapping(py::handle value) {
  return PyDict_Check(value.ptr()) ||
         py::isinstance(value, py::module_::import("collections.abc").attr("Mapping"));
}

/// Returns a snapshot, because converting one entry can run Python code that changes the mapping.
py::list entries_of(py::handle mapping) { return checked(PyMapping_Items(mapping.ptr())); }

/// Returns a suggestion for `name`, or else all valid names.
std::string suggest(py::handle name, const py::dict& valid) {
  std::vector<std::string_view> names;
  for (const auto& entry : valid) names.push_back(entry.first.cast<std::string_view>());
  const auto mistyped = py::str(name).attr("encode")("utf-8", "replace").cast<std::string>();
  if (auto hint = did_you_mean(mistyped, names); !hint.empty()) return hint;
  return names.empty() ? "; there are none" : "; choose from " + strings::join(names, ", ");
}

class python_writer {
 public:
  python_writer(schema& types, std::string_view subject) : types_(types), subject_(subject) {}

  void write(const value_path& path, py::handle value, value_builder target) {
    constexpr std::size_t max_depth = 256;
    if (path.depth > max_depth) fail_value({}, "is nested too deeply, or contains itself");
    switch (target.type().form) {
      case value_form::none:
      case value_form::opaque:
        return require(value.is_none(), path, value, "None");
      case value_form::boolean:
        require(PyBool_Check(value.ptr()), path, value, "a bool");
        return target.set_bits(value.ptr() == Py_True ? 1 : 0);
      case value_form::signed_integer:
      case value_form::unsigned_integer:
        return write_integer(path, value, target);
      case value_form::real:
        return write_real(path, value, target);
      case value_form::text:
        return write_text(path, value, target);
      case value_form::data:
        return write_data(path, value, target);
      case value_form::enumeration:
        return write_integer(path, enum_number(path, value, target.type()), target);
      case value_form::proto_enum: {
        auto number = target.init_only_field();
        return write_integer(path, enum_number(path, value, target.type()), number);
      }
      case value_form::wrapper:
        return write(path, value, target.init_only_field());
      case value_form::list:
        return write_list(path, value, target);
      case value_form::map:
        return write_map(path, value, target);
      case value_form::structure:
        return write_struct(path, value, target.init_struct());
    }
  }

  std::string describe(const value_path& path, const std::string& problem) const {
    const auto place = path.text();
    return std::string(subject_) + ": " + (place.empty() ? "the value" : place) + " " + problem;
  }

 private:
  [[noreturn]] void fail_value(const value_path& path, const std::string& problem) const {
    throw py::value_error(describe(path, problem));
  }

  // The message has only the type of the value, which may be a secret.
  void require(bool has_type, const value_path& path, py::handle value, std::string_view expected) const {
    if (has_type) return;
    std::string actual = value.is_none()           ? "None"
                         : value.ptr() == Py_False ? "False"
                                                   : Py_TYPE(value.ptr())->tp_name;
    if (expected.starts_with(actual + " ")) actual = "the " + actual + " of another schema";
    throw py::type_error(describe(path, "must be " + std::string(expected) + ", not " + actual));
  }

  void write_integer(const value_path& path, py::handle value, value_builder& target) const {
    const auto number = py::reinterpret_steal<py::object>(PyNumber_Index(value.ptr()));
    if (!number && PyErr_ExceptionMatches(PyExc_TypeError) == 0) throw py::error_already_set();
    PyErr_Clear();
    require(number && !PyBool_Check(value.ptr()), path, value, "an int");
    const bool is_signed = target.type().form == value_form::signed_integer;
    const auto max =
        std::numeric_limits<std::uint64_t>::max() >> (64 - target.type().width + (is_signed ? 1 : 0));
    const auto bits = is_signed ? static_cast<std::uint64_t>(PyLong_AsLongLong(number.ptr()))
                                : PyLong_AsUnsignedLongLong(number.ptr());
    // In two's complement, a negative number is in range if its inverted bits are.
    if (PyErr_Occurred() == nullptr && (bits <= max || (is_signed && ~bits <= max)))
      return target.set_bits(bits);
    PyErr_Clear();
    fail_value(path, "must be from " + (is_signed ? std::to_string(static_cast<std::int64_t>(~max)) : "0") +
                         " to " + std::to_string(max) + ", but is " + show(number));
  }

  void write_real(const value_path& path, py::handle value, value_builder& target) const {
    require(
        PyFloat_Check(value.ptr()) || (!PyBool_Check(value.ptr()) &&
                                       py::isinstance(value, py::module_::import("numbers").attr("Real"))),
        path, value, "a float");
    const double number = PyFloat_AsDouble(value.ptr());
    const bool overflows = target.type().width == 32 && std::isfinite(number) &&
                           std::abs(number) > double{std::numeric_limits<float>::max()};
    if (PyErr_Occurred() == nullptr && !overflows) return target.set_real(number);
    PyErr_Clear();
    fail_value(path,
               "is out of range for " + reflection::type_name(target.type().schema) + ": " + show(value));
  }

  void write_text(const value_path& path, py::handle value, value_builder& target) const {
    require(PyUnicode_Check(value.ptr()), path, value, "a str");
    const auto encoded =
        py::reinterpret_steal<py::object>(PyUnicode_AsEncodedString(value.ptr(), "utf-8", "surrogateescape"));
    if (encoded) return target.set_bytes(encoded.cast<std::string_view>());
    PyErr_Clear();
    fail_value(path, "has an unpaired surrogate, which UTF-8 cannot encode");
  }

  void write_data(const value_path& path, py::handle value, value_builder& target) const {
    require(PyBytes_Check(value.ptr()) || PyByteArray_Check(value.ptr()) || PyMemoryView_Check(value.ptr()),
            path, value, "bytes");
    target.set_bytes(checked(PyBytes_FromObject(value.ptr())).cast<std::string_view>());
  }

  /// Returns true if `value` is an instance of any version of the class.
  static bool is_instance(py::handle value, const bound_type& bound) {
    const auto type = py::type::handle_of(value);
    return type.is(bound.python_class) || py::getattr(type, "_key", py::none()).equal(bound.key);
  }

  py::object enum_number(const value_path& path, py::handle value, const type_entry& type) const {
    const auto& bound = types_.bind(type);
    if (PyLong_CheckExact(value.ptr()) || is_instance(value, bound))
      return py::reinterpret_borrow<py::object>(value);
    require(PyUnicode_Check(value.ptr()), path, value, class_name(bound) + " or its name");
    if (!bound.by_name.contains(value))
      fail_value(path, "cannot be " + show(value) + suggest(value.attr("upper")(), bound.by_name));
    return bound.by_name[value];
  }

  static std::string class_name(const bound_type& bound) {
    return bound.python_class.attr("__name__").cast<std::string>();
  }

  void write_list(const value_path& path, py::handle value, value_builder& target) {
    auto* const object = value.ptr();
    require(PyList_Check(object) || (!PyUnicode_Check(object) && !PyBytes_Check(object) &&
                                     !is_mapping(value) && py::isinstance<py::iterable>(value)),
            path, value, "a list");
    const py::tuple elements = checked(PySequence_Tuple(object));
    auto list = target.init_list(count_of(path, elements.size()));
    for (std::uint32_t i = 0; i < elements.size(); ++i)
      write({.parent = &path, .index = i}, elements[i], list[i]);
  }

  void write_map(const value_path& path, py::handle value, value_builder& target) {
    require(is_mapping(value), path, value, "a dict");
    const auto entries = entries_of(value);
    auto list = target.init_only_field().init_list(count_of(path, entries.size()));
    for (std::uint32_t i = 0; i < entries.size(); ++i) {
      const auto [key, mapped] = entries[i].cast<std::pair<py::object, py::object>>();
      auto entry = list[i].init_struct();
      const auto fields = entry.type().fields();
      const value_path entry_path{.parent = &path, .key = key};
      write({.parent = &entry_path, .field = key_name_}, key, entry[fields[0]]);
      write(entry_path, mapped, entry[fields[1]]);
    }
  }

  std::uint32_t count_of(const value_path& path, std::size_t size) const {
    if (size >= 1u << 29) fail_value(path, "has too many elements for one message");
    return static_cast<std::uint32_t>(size);
  }

  void write_struct(const value_path& path, py::handle value, struct_builder target) {
    const auto& bound = types_.bind(target.type());
    const bound_type::field* union_member = nullptr;
    const auto write_field = [&](py::handle name, py::handle field_value) {
      const auto& field = find_field(path, bound, name);
      const value_path field_path{.parent = &path, .field = field.name};
      if (field_value.is_none() && (field.is_nullable || field.entry->discriminant)) return;
      if (!field.entry->discriminant) return write(field_path, field_value, target[*field.entry]);
      if (const auto* const other = std::exchange(union_member, &field))
        fail_value(field_path,
                   "is in a union with " + other->name.cast<std::string>() + "; set only one of them");
      if (field.entry->type->form != value_form::none)
        return write(field_path, field_value, target[*field.entry]);
      require(field_value.ptr() == Py_True, field_path, field_value, "True or None");
      target.clear(*field.entry);
    };
    if (!PyDict_Check(value.ptr()) && is_instance(value, bound)) {
      for (const auto name : value.attr("__match_args__")) write_field(name, py::getattr(value, name));
      return;
    }
    if (!is_mapping(value)) require(false, path, value, class_name(bound) + " or a dict");
    for (const auto entry : entries_of(value)) {
      const auto [name, field_value] = entry.cast<std::pair<py::object, py::object>>();
      write_field(name, field_value);
    }
  }

  const bound_type::field& find_field(const value_path& path, const bound_type& bound,
                                      py::handle name) const {
    if (const py::handle index = PyDict_GetItem(bound.by_name.ptr(), name.ptr()))
      return bound.fields[index.cast<std::size_t>()];
    const auto place = path.text();
    throw py::type_error(std::string(subject_) + ": unknown field " + show(name) +
                         (place.empty() ? "" : " in " + place) + suggest(name, bound.by_name));
  }

  schema& types_;
  const std::string_view subject_;
  const py::str key_name_{"key"};
};

}  // namespace

void write_value(schema& types, const type_entry& type, py::handle value, capnp::AnyPointer::Builder target,
                 std::string_view subject) {
  python_writer writer(types, subject);
  try {
    writer.write({}, value, {type, target});
  } catch (const kj::Exception& failure) {
    throw py::value_error(writer.describe({}, "cannot be encoded: " + wire::describe_exception(failure)));
  }
}

}  // namespace troupe::python
