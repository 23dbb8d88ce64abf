#include "wire/schemas/misreads.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <troupe/detail/method_set.hpp>

#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/schemas/imported_changes.hpp"
#include "wire/schemas/type_changes.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

using schema_method = capnp::InterfaceSchema::Method;

void collect_methods(capnp::InterfaceSchema interface, std::set<std::uint64_t>& seen,
                     std::vector<schema_method>& methods) {
  if (!seen.insert(interface.getProto().getId()).second) return;
  for (const auto method : interface.getMethods())
    if (!wire::is_removed(method.getProto().getAnnotations())) methods.push_back(method);
  for (const auto base : interface.getSuperclasses()) collect_methods(base, seen, methods);
}

std::vector<schema_method> all_methods_of(capnp::InterfaceSchema interface) {
  std::set<std::uint64_t> seen;
  std::vector<schema_method> methods;
  collect_methods(interface, seen, methods);
  return methods;
}

std::string method_name_of(schema_method method) { return wire::text_of(method.getProto().getName()); }

std::optional<std::string_view> imported_name_of(schema_method method) {
  return wire::text_annotation(method.getProto().getAnnotations(), wire::proto_name_annotation.id);
}

bool is_in_same_interface(schema_method left, schema_method right) {
  return left.getContainingInterface().getProto().getId() ==
         right.getContainingInterface().getProto().getId();
}

/// Returns true if a server that has `candidate` executes it for a request to `called`.
bool is_same_method(schema_method called, schema_method candidate) {
  if (imported_name_of(called) && imported_name_of(candidate))
    return imported_name_of(called) == imported_name_of(candidate);
  return is_in_same_interface(called, candidate) && called.getOrdinal() == candidate.getOrdinal();
}

/// Compares methods, and each type only for the first method that uses it.
class method_comparison {
 public:
  explicit method_comparison(const std::vector<schema_method>& newer) : newer_(newer) {}

  /// Returns a description of the first misread, or an empty string.
  std::string compare(schema_method older) {
    changes_.clear();
    const auto name = method_name_of(older);
    const auto status = wire::catch_kj_errors("its versions cannot be compared", [&] {
      for (const auto newer : newer_) compare_pair(name, older, newer);
    });
    if (!status) return name + ": " + status.error().message;
    for (const auto& found : changes_)
      if (found.breaks == idl_check::breaks::wire && !found.is_removal)
        return found.location + ": " + found.description;
    return "";
  }

 private:
  void compare_pair(const std::string& name, schema_method older, schema_method newer) {
    const bool is_imported = imported_name_of(older) && imported_name_of(newer);
    if (is_same_method(older, newer)) {
      const idl_check::method_types before{older.getParamType(), older.getResultType()},
          after{newer.getParamType(), newer.getResultType()};
      return is_imported ? imported_.compare_method(name, before, after)
                         : written_.compare_method(name, before, after);
    }
    if (!is_imported && is_in_same_interface(older, newer) &&
        wire::view_of(newer.getProto().getName()) == name)
      changes_.push_back({idl_check::breaks::wire, idl_check::all_callers, name,
                          idl_check::describe_renumbering(older.getOrdinal(), newer.getOrdinal())});
  }

  const std::vector<schema_method>& newer_;
  std::vector<idl_check::change> changes_;
  idl_check::type_changes written_{changes_};
  idl_check::imported_changes imported_{changes_};
};

}  // namespace

std::vector<misread> find_misreads(capnp::InterfaceSchema older, capnp::InterfaceSchema newer) {
  const auto older_methods = all_methods_of(older), newer_methods = all_methods_of(newer);
  std::vector<misread> misreads;
  std::optional<method_comparison> comparison(newer_methods);
  for (const auto method : older_methods) {
    auto description = comparison->compare(method);
    if (description.empty()) continue;
    misreads.push_back({method_name_of(method), std::move(description)});
    if (!imported_name_of(method))
      misreads.back().method_key =
          method_set::key_of({method.getContainingInterface().getProto().getId(), method.getOrdinal()});
    comparison.emplace(newer_methods);  // Later methods may use the same type.
  }
  return misreads;
}

}  // namespace troupe::reflection
