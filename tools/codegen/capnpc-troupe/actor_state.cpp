#include "actor_state.hpp"

#include "types.hpp"
#include "wire/retention.hpp"

namespace troupe::capnpc {

namespace {

bool is_collection_type(capnp::Type type) {
  const auto id = type.isInterface() ? type.asInterface().getProto().getId() : 0;
  return id == wire::state_map_id || id == wire::state_log_id;
}

auto retention_of(capnp::StructSchema::Field field) {
  return wire::find_annotation(field.getProto().getAnnotations(), wire::retention_annotation.id);
}

bool is_map_key(capnp::Type type) {
  const auto wrapped = wire::wrapped_value(type);
  if (!wrapped || wire::is_proto_enum(type)) return type.isText();
  const auto kind = wrapped->getType().which();
  return kind >= schema::Type::INT8 && kind <= schema::Type::UINT64;
}

/// Returns the member for `collection`, or a diagnostic.
result<actor_state::member> read_collection(const wire::collection_field& collection,
                                            const value_names& names) {
  const auto problem = [](std::string message) { return error{code::invalid_argument, std::move(message)}; };
  const auto value = names.type_of(collection.value);
  actor_state::member member{.name = snake_case(member_name(collection.field.getProto())) + "_",
                             .arguments = ", " + std::to_string(collection.slot)};
  if (member.name == "state_") return problem("the actor already has a member state_; rename the field");
  if (value == "::troupe::opaque_value")
    return problem(
        "the items need a value type; write, for example, Troupe.StateMap(Text, Member) or "
        "Troupe.StateLog(Post)");
  if (collection.key && !is_map_key(*collection.key))
    return problem("the key must be Text, or the wrapper of an integer such as Troupe.UInt64Value");
  member.type = collection.key ? "::troupe::state_map<" + names.type_of(*collection.key) + ", " + value + ">"
                               : "::troupe::state_log<" + value + ">";
  if (retention_of(collection.field)) {
    const auto limits = wire::read_retention(collection.field);
    if (!limits) return problem("$Troupe.retention: " + limits.error().message);
    member.arguments += ", {" + std::to_string(limits->max_items) + "u, " +
                        std::to_string(limits->max_bytes) + "u, ::troupe::duration(" +
                        std::to_string(limits->max_age.count()) + ")}";
  }
  return member;
}

void check_ordinary_field(capnp::StructSchema::Field field, bool may_be_collection,
                          const problem_sink& report) {
  const auto id = field.getContainingStruct().getProto().getId();
  const std::string name = field.getProto().getName().cStr();
  if (is_collection_type(innermost_type(field.getType())) && !may_be_collection)
    report(id, name,
           "a collection must be a direct field of the struct State in a virtual actor's interface, outside "
           "unions and lists");
  if (is_collection_type(field.getType()) && !marker_argument(field.getProto()))
    report(id, name, "the collection has no item type; write, for example, Troupe.StateLog(Post)");
  if (retention_of(field) && !is_marker(field.getProto(), wire::state_log_id))
    report(id, name, "$Troupe.retention applies only to a Troupe.StateLog; remove it");
}

}  // namespace

actor_state read_actor_state(capnp::StructSchema state, const value_names& names,
                             const problem_sink& report) {
  const auto id = state.getProto().getId();
  if (!names.has_value_type(id) || state.getProto().getIsGeneric() || wire::wrapped_value(state))
    report(
        id, "",
        "an actor's state needs a value type; it cannot be generic, a wrapper or in a zero-copy-only file");
  actor_state model{names.qualified(id),
                    {{"state_", "::troupe::state<State>", ""}},
                    wire::state_version(state),
                    wire::min_state_version(state)};
  if (model.min_version > model.version)
    report(id, "", "$Troupe.minVersion exceeds $Troupe.version; lower it");
  for (const auto field : state.getFields())
    check_ordinary_field(field,
                         !field.getType().isList() &&
                             field.getProto().getDiscriminantValue() == schema::Field::NO_DISCRIMINANT,
                         report);
  for (const auto& collection : wire::collections_of(state)) {
    if (const auto member = read_collection(collection, names))
      model.members.push_back(*member);
    else
      report(id, collection.field.getProto().getName().cStr(), member.error().message);
  }
  return model;
}

void check_not_state(capnp::StructSchema type, const problem_sink& report) {
  if (wire::state_version(type) != 0)
    report(type.getProto().getId(), "",
           "$Troupe.version applies only to the struct State in a virtual actor's interface; move it there");
  if (wire::min_state_version(type) != 0)
    report(
        type.getProto().getId(), "",
        "$Troupe.minVersion applies only to the struct State in a virtual actor's interface; move it there");
  for (const auto field : type.getFields()) {
    check_ordinary_field(field, false, report);
    if (const auto used = innermost_type(field.getType()); used.isStruct() &&
                                                           type.getProto().getScopeId() != 0 &&
                                                           !wire::collections_of(used.asStruct()).empty())
      report(type.getProto().getId(), field.getProto().getName().cStr(),
             "a state with collections cannot be part of another struct; declare a separate struct");
  }
}

bool is_actor_state(std::uint64_t id, const node_names& names) {
  const auto scope = names.node(id).getScopeId();
  return scope != 0 && wire::state_id_of(names.node(scope)) == id;
}

}  // namespace troupe::capnpc
