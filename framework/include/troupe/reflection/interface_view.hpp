// Run-time reflection for service interfaces. An `interface_view` is loaded from a Cap'n Proto schema,
// usually one fetched from a node, and describes the methods and their annotations without generated code.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/dynamic.h>
#include <capnp/schema-loader.h>
#include <capnp/schema.capnp.h>
#include <capnp/schema.h>

#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/result.hpp>

namespace troupe::reflection {

class type_entry;
class type_table;

/// Describes one method. Its schemas are valid only as long as the `interface_view` that contains it.
struct method_view {
  method_info info;
  capnp::InterfaceSchema::Method declaration;
  capnp::StructSchema params;
  capnp::StructSchema results;
  /// The item type of the result stream, if the method returns one.
  std::optional<capnp::Type> result_item_type;
  /// The item type of the parameter stream, if the method takes one.
  std::optional<capnp::Type> param_item_type;
  /// The struct that the method declares with `Troupe.Error`, if any.
  std::optional<capnp::StructSchema> error_type;
  /// Set if the result stream is resumable. The pair holds a method parameter and a field of the item type.
  /// To resume after an item, copy that field of the item into the parameter.
  std::optional<std::pair<capnp::StructSchema::Field, capnp::StructSchema::Field>> resume_fields;
  /// The path from the parameter struct to the affinity key, outermost field first. Empty if the method has
  /// no affinity key.
  std::vector<capnp::StructSchema::Field> affinity;
  /// The path to the field with `$Troupe.cost`, which may be empty, and the annotation's value.
  std::vector<capnp::StructSchema::Field> cost;
  double typical_cost = 1;
  /// The value of `$Troupe.expose` that applies to the method in this service, or empty if none does.
  std::optional<bool> expose;
  /// True if the `$Troupe.allow` annotation of the method, or else of its interface, lists "anonymous".
  bool allows_anonymous = false;
  /// True if the method is `readOnly`. In a merged view, this follows the oldest version, whereas
  /// `info.traits` has the idempotency that is safe for all.
  bool is_read_only = false;
  /// In a merged view, the position of the oldest version that has the method.
  std::size_t first_version = 0;
  /// If the service was imported from a .proto file, the method's name in that file, and the serialized
  /// `google.protobuf.FileDescriptorSet` of the service. Both are empty otherwise, and for an inherited
  /// method.
  std::string_view proto_name;
  std::string_view proto_descriptors;
  /// For internal use. The types above, as the converters need them. An item type is null without a stream.
  struct {
    const type_entry *params = nullptr, *results = nullptr, *param_item = nullptr, *result_item = nullptr;
  } entries;

  /// Returns the signature in IDL syntax: "get (user :Text) -> (items :List(Item))".
  std::string signature() const;
  /// Returns true if the method has results other than a stream and an error. If it returns a stream, these
  /// results precede the items.
  bool has_result_values() const;
};

class interface_view {
 public:
  /// Loads an interface from schema nodes received over the network, which may be untrusted. Returns
  /// `data_loss` if they fail validation.
  static result<interface_view> load(const std::string& service, std::uint64_t interface_id,
                                     capnp::List<capnp::schema::Node>::Reader nodes);

  /// Loads an interface that is compiled into this program.
  static result<interface_view> load(const std::string& service, capnp::InterfaceSchema compiled);

  /// Returns a view with every method and field of `versions`, which are those of one service's replicas,
  /// oldest first. Names, types and annotations are those of the oldest version that has the method or field,
  /// except that a method is idempotent only if it is in all versions. A version is left out if it would
  /// misread an older one's messages, or if its union with them is invalid or fails `is_usable`.
  /// REQUIRES: `versions` is not empty.
  static result<interface_view> merge(const std::vector<const interface_view*>& versions,
                                      const std::function<bool(const interface_view&)>& is_usable = nullptr);
  /// Describes the conflicts that `merge` has found, with the remedy. Empty if there are none.
  const std::string& conflicts() const { return conflicts_; }

  const std::string& service() const { return service_; }
  /// Returns the load-balancing policy that the interface declares, or an empty string if it declares none.
  const std::string& policy() const { return policy_; }
  /// Returns the interface's own methods, followed by the inherited ones. They stay valid as long as this
  /// view does, even if it is moved.
  const std::vector<method_view>& methods() const { return methods_; }
  /// Looks up a method. Returns null if there is no such method.
  const method_view* find(std::string_view name) const;
  const method_view* find(std::uint64_t interface_id, std::uint16_t ordinal) const;
  /// Returns this version of a method of another version, which may have another name. Returns null if there
  /// is none.
  const method_view* find_counterpart(const method_view& other) const;
  /// For internal use. Sets `method_info::readers` of all methods.
  void set_readers(const std::weak_ptr<const detail::schema_filter>& readers);
  /// Returns the schema, which stays valid as long as this view does, even if it is moved.
  capnp::InterfaceSchema schema() const { return schema_; }

 private:
  template <class Nodes>
  static result<interface_view> load_all(const std::string& service, std::uint64_t interface_id,
                                         const Nodes& nodes);
  void add_methods(capnp::InterfaceSchema interface, std::vector<std::uint64_t>& seen,
                   std::size_t& layout_bytes);

  std::string service_;
  std::string policy_;
  std::string conflicts_;
  std::unique_ptr<capnp::SchemaLoader> loader_;  // owns the data that the schemas point to
  std::shared_ptr<const type_table> types_;
  capnp::InterfaceSchema schema_;
  std::vector<method_view> methods_;
};

/// Returns the hash of the affinity key in `params`, as a generated stub computes it, or `std::nullopt` if
/// the method has no affinity key.
std::optional<std::uint64_t> affinity_key(const method_view& method, capnp::DynamicStruct::Reader params);

/// Returns the affinity key in `params` in the form of `actor_key::text`, or an empty string if there is
/// none.
std::string affinity_text(const method_view& method, capnp::DynamicStruct::Reader params);

/// Returns the path of the affinity key, such as "user" or "owner.id", or an empty string if the method has
/// none.
std::string affinity_name(const method_view& method);

/// Returns the amount of the method's `$Troupe.cost` parameter in `params`. REQUIRES: it has one.
double cost_amount(const method_view& method, capnp::DynamicStruct::Reader params);

/// Describes the method's cost, such as "maxTokens / 200", or returns an empty string if it has none.
std::string cost_text(const method_view& method);

}  // namespace troupe::reflection
