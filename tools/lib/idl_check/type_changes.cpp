#include "type_changes.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <capnp/any.h>
#include <capnp/schema-loader.h>
#include <kj/debug.h>

#include <troupe/detail/wire/kj_errors.hpp>

#include "reflection/redaction.hpp"
#include "reflection/schema_text.hpp"
#include "wire/annotations.hpp"

namespace troupe::idl_check {

namespace {

/// A generic that nests itself in new arguments has no end of them.
constexpr std::size_t uses_max = 1000;
/// Of a schema from a node, a group may claim to be in itself.
constexpr std::size_t group_depth_max = 64;

/// Within its file: "Cart.Item".
std::string path_of(capnp::Schema type) {
  const std::string whole = type.getProto().getDisplayName().cStr();
  return whole.substr(whole.rfind(':') + 1);
}

/// What stands in a method's brackets.
bool is_bracketed(capnp::StructSchema type) { return type.getProto().getScopeId() == 0; }

bool is_composite(capnp::Type type) { return type.isList() || type.isStruct() || type.isAnyPointer(); }

/// 0 for what is no unsigned integer.
unsigned unsigned_bits(capnp::Type type) {
  return type.isUInt8() ? 8 : type.isUInt16() ? 16 : type.isUInt32() ? 32 : type.isUInt64() ? 64 : 0;
}

/// Two kinds of types with the same bytes. Text is not Data: it ends in a zero.
bool is_spelled_as(capnp::Type one, capnp::Type other) {
  return (one.isEnum() && other.isUInt16()) ||
         (one.isData() && other.isList() && other.asList().getElementType().isUInt8());
}

/// The type as which a list of these structs is read as a list of values.
std::optional<capnp::Type> first_value_of(capnp::StructSchema element) {
  if (element.getFields().size() == 0) return std::nullopt;
  const auto first = element.getFields()[0];
  const auto proto = first.getProto();
  if (!proto.isSlot() || proto.getSlot().getHadExplicitDefault() || first.getType().isBool())
    return std::nullopt;
  return first.getType();
}

/// A pointer that is null reads as one to something empty.
bool has_same_default(capnp::schema::Field::Slot::Reader before, capnp::schema::Field::Slot::Reader after) {
  if (!before.getHadExplicitDefault() && !after.getHadExplicitDefault()) return true;
  const auto was = before.getDefaultValue(), is = after.getDefaultValue();
  if (was.which() != is.which()) return false;
  if (was.isText()) return was.getText() == is.getText();
  if (was.isData()) return was.getData() == is.getData();
  const auto equal = [](capnp::AnyStruct::Reader one, capnp::AnyStruct::Reader other) {
    return one.equals(other) == capnp::Equality::EQUAL;
  };
  if (was.isStruct())
    return equal(was.getStruct().getAs<capnp::AnyStruct>(), is.getStruct().getAs<capnp::AnyStruct>());
  const auto is_empty = [](capnp::AnyPointer::Reader list) {
    return list.getAs<capnp::AnyList>().size() == 0;
  };
  return (was.isList() && is_empty(was.getList()) && is_empty(is.getList())) || equal(was, is);
}

/// A loader that is given two nodes of one id checks that either can stand for the other.
result<void> check_by_capnp(capnp::Schema before, capnp::Schema after) {
  return wire::catching_kj("Cap'n Proto holds the two incompatible", [&] {
    capnp::SchemaLoader loader;
    loader.load(before.getProto());
    loader.load(after.getProto());
  });
}

/// The plain arguments of a stub, as capnpc-troupe makes them: those that it can take, and how many it needs.
struct stub_form {
  explicit stub_form(capnp::StructSchema params) {
    std::size_t count = 0;
    for (const auto field : params.getFields()) {
      if (field.getType().isVoid() || wire::item_type(field)) continue;
      if (taken.size() == count++ && !is_composite(field.getType()))
        taken.emplace_back(field.getProto().getName().cStr());
      if (!field.getProto().getSlot().getHadExplicitDefault()) needed = count;
    }
  }
  std::vector<std::string> taken;
  std::size_t needed = 0;
};

}  // namespace

/// A field with a value, in whatever groups.
struct type_changes::slot {
  std::string name;  // "address.street"
  capnp::StructSchema::Field field;
  bool in_union = false;
  /// What the tags of unions say where it is set, by their offsets. Without zeros: no union reads as those.
  std::map<std::uint32_t, std::uint16_t> tags;

  std::uint16_t ordinal() const { return field.getProto().getOrdinal().getExplicit(); }

  static void collect(capnp::StructSchema in, const slot& outer, std::size_t depth, std::vector<slot>& into) {
    KJ_REQUIRE(depth < group_depth_max, "groups are nested too deeply");
    for (const auto each : in.getFields()) {
      const auto proto = each.getProto();
      slot one = outer;
      one.name.append(depth > 0 ? "." : "").append(proto.getName().cStr());
      one.field = each;
      if (const auto tag = proto.getDiscriminantValue(); tag != capnp::schema::Field::NO_DISCRIMINANT) {
        one.in_union = true;
        if (tag != 0) one.tags.emplace(in.getProto().getStruct().getDiscriminantOffset(), tag);
      }
      if (proto.isGroup())
        collect(each.getType().asStruct(), one, depth + 1, into);
      else
        into.push_back(std::move(one));
    }
  }

  /// By its name; else by its number, under a name that `own` does not have.
  const slot* counterpart(const std::vector<slot>& own, const std::vector<slot>& other) const {
    for (const auto& each : other)
      if (each.name == name) return &each;
    for (const auto& each : other)
      if (each.ordinal() == ordinal() &&
          std::none_of(own.begin(), own.end(), [&](const slot& mine) { return mine.name == each.name; }))
        return &each;
    return nullptr;
  }
};

std::string type_changes::struct_pair::place_of(const std::string& field) const {
  return is_bracketed(before) ? list + "(" + field + ")"
                              : path_of(before) + (field.empty() ? "" : ".") + field;
}

// --- Where to look ------------------------------------------------------------------------------------

void type_changes::compare_method(const std::string& name, const reflection::method_view& before,
                                  const reflection::method_view& after) {
  for (const auto& both :
       {struct_pair{before.params, after.params, {old_callers, new_callers}, name},
        struct_pair{before.results, after.results, {new_callers, old_callers}, name + " -> "}}) {
    if (!is_bracketed(both.before) || !is_bracketed(both.after)) compare_names(name, both.before, both.after);
    enqueue(both);
  }
  if (is_bracketed(before.params) && is_bracketed(after.params))
    compare_stubs(name, before.params, after.params);
  compare_waiting();
}

void type_changes::compare_others(const std::vector<capnp::StructSchema>& before,
                                  const std::vector<capnp::StructSchema>& after) {
  for (const auto was : before) {
    const auto id = was.getProto().getId();
    if (seen_.contains(id)) continue;
    auto is =
        std::find_if(after.begin(), after.end(), [&](auto each) { return each.getProto().getId() == id; });
    if (is == after.end())
      is = std::find_if(after.begin(), after.end(), [&](auto each) { return path_of(each) == path_of(was); });
    if (is == after.end()) {
      found_.push_back({breaks::source, nobody, path_of(was), "is removed, or renamed"});
    } else {
      compare_names(path_of(was), was, *is);
      enqueue({was, *is, {stored_data, stored_data}});
    }
  }
  compare_waiting();
}

void type_changes::enqueue(struct_pair next) {
  auto& uses = seen_[next.before.getProto().getId()];
  if (uses.size() < uses_max &&
      uses.emplace(next.before.hashCode(), next.after.hashCode(), next.way.old_writes).second)
    waiting_.push_back(std::move(next));
}

void type_changes::compare_waiting() {
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const auto& both = waiting_.front();
    const auto known = found_.size();
    compare_structs(both);
    if (found_.size() > known) continue;
    if (const auto sound = check_by_capnp(both.before, both.after); !sound)
      found_.push_back({breaks::wire, both.way.either(), both.place_of(""), sound.error().message});
  }
}

// --- The rules ----------------------------------------------------------------------------------------

void type_changes::compare_names(const std::string& where, capnp::Schema before, capnp::Schema after) {
  if (path_of(before) != path_of(after))
    found_.push_back(
        {breaks::source, nobody, where, "its type " + was_and_is(path_of(before), path_of(after))});
  else if (before.getProto().getId() != after.getProto().getId() && !before.getProto().isInterface())
    found_.push_back({breaks::nothing, nobody, path_of(before), "has another id"});
}

void type_changes::compare_structs(const struct_pair& both) {
  std::vector<slot> before, after;
  slot::collect(both.before, {}, 0, before);
  slot::collect(both.after, {}, 0, after);
  for (const auto& was : before) {
    const auto where = both.place_of(was.name);
    if (const auto* is = was.counterpart(before, after))
      compare_slots(where, was, *is, both.way);
    else if (wire::item_type(was.field))
      found_.push_back({breaks::wire, all_callers, where, "the stream is removed; add a method instead"});
    else if (was.in_union)
      found_.push_back(
          {breaks::wire, both.way.old_writes, where, "is removed, and old programs set it; keep it"});
    else
      found_.push_back(
          {breaks::wire, both.way.new_writes, where, "is removed, and old programs read it; keep it"});
  }
  for (const auto& is : after) {
    if (is.counterpart(after, before) != nullptr) continue;
    const auto where = both.place_of(is.name);
    if (wire::item_type(is.field))
      found_.push_back({breaks::wire, all_callers, where, "is a new stream; add a method instead"});
    else
      found_.push_back({breaks::nothing, nobody, where,
                        is.in_union ? "is new in a union: set it once all readers know it"
                                    : "is new: from old programs it has its default"});
  }
}

void type_changes::compare_slots(const std::string& where, const slot& before, const slot& after, flow way) {
  const auto misread = [&](party whom, const std::string& what) {
    found_.push_back({breaks::wire, whom, where, what});
  };
  const auto was = before.field.getProto().getSlot(), is = after.field.getProto().getSlot();
  const auto old_type = before.field.getType(), new_type = after.field.getType();
  if (before.name != after.name)
    found_.push_back({breaks::source, nobody, where, "is called " + after.name + " now"});
  if (old_type.which() == new_type.which() && !reflection::may_be_shown(before.field) &&
      reflection::may_be_shown(after.field))
    found_.push_back(
        {breaks::behaviour, stored_data, where, "is no secret any more: recordings will have it"});
  if (before.tags != after.tags)
    return misread(way.either(), "is another case of a union, or has entered or left one");
  if (!compare_types(where, old_type, new_type, way)) {
    const auto types = was_and_is(reflection::type_name(old_type), reflection::type_name(new_type));
    const auto old_bits = unsigned_bits(old_type), new_bits = unsigned_bits(new_type);
    if (old_bits > 0 && new_bits > 0 && was.getOffset() * old_bits == is.getOffset() * new_bits &&
        has_same_default(was, is))
      return misread(new_bits > old_bits ? way.new_writes : way.old_writes, types + ": large values are cut");
    return misread(way.either(), types + "; add a field instead");
  }
  if (was.getOffset() != is.getOffset())
    return misread(way.either(), before.ordinal() != after.ordinal()
                                     ? renumbered(before.ordinal(), after.ordinal())
                                     : "is moved by the change of a field before it");
  if (before.ordinal() != after.ordinal())
    found_.push_back({breaks::nothing, nobody, where, "has another number, and happens to lie where it did"});
  if (!has_same_default(was, is))
    misread(way.either(), "has another default, and only what differs from that travels");
}

bool type_changes::compare_types(const std::string& where, capnp::Type before, capnp::Type after, flow way) {
  const auto respelled = [&] {
    found_.push_back({breaks::source, nobody, where,
                      was_and_is(reflection::type_name(before), reflection::type_name(after))});
    return true;
  };
  if (before.which() != after.which())
    return (is_spelled_as(before, after) || is_spelled_as(after, before)) && respelled();
  if (before.isStruct()) {
    compare_names(where, before.asStruct(), after.asStruct());
    enqueue({before.asStruct(), after.asStruct(), way});
  } else if (before.isEnum()) {
    compare_names(where, before.asEnum(), after.asEnum());
    compare_enums(before.asEnum(), after.asEnum(), way);
  } else if (before.isList()) {
    const auto was = before.asList().getElementType(), is = after.asList().getElementType();
    if (was.isStruct() || !is.isStruct()) return compare_types(where, was, is, way);
    const auto first = first_value_of(is.asStruct());
    return first && compare_types(where, was, *first, way) && respelled();
  } else if (before.isInterface()) {
    const auto was = before.asInterface(), is = after.asInterface();
    if (was.getProto().getId() != is.getProto().getId()) return false;
    return was.getProto().getId() != wire::stream_id ||
           compare_types(where, was.getBrandArgumentsAtScope(wire::stream_id)[0],
                         is.getBrandArgumentsAtScope(wire::stream_id)[0], way);
  }
  return true;
}

void type_changes::compare_enums(capnp::EnumSchema before, capnp::EnumSchema after, flow way) {
  const auto names_of = [](capnp::EnumSchema type) {
    std::vector<std::string> names;
    for (const auto each : type.getEnumerants()) names.emplace_back(each.getProto().getName().cStr());
    return names;
  };
  const auto number_in = [](const std::vector<std::string>& names, const std::string& name) {
    return static_cast<unsigned>(std::find(names.begin(), names.end(), name) - names.begin());
  };
  const auto was = names_of(before), is = names_of(after);
  const auto is_new = [&](std::size_t i) { return i < is.size() && number_in(was, is[i]) == was.size(); };
  const auto type = path_of(before) + ".";
  for (unsigned i = 0; i < was.size(); ++i) {
    if (const auto now = number_in(is, was[i]); now < is.size()) {
      if (now != i) found_.push_back({breaks::wire, way.either(), type + was[i], renumbered(i, now)});
    } else if (is_new(i)) {
      found_.push_back({breaks::source, nobody, type + was[i], "is called " + is[i] + " now"});
    } else {
      found_.push_back(
          {breaks::wire, way.old_writes, type + was[i], "is removed, and old programs set it; keep it"});
    }
  }
  for (auto i = was.size(); i < is.size(); ++i)
    if (is_new(i))
      found_.push_back({breaks::nothing, nobody, type + is[i], "is new: set it once all readers know it"});
}

void type_changes::compare_stubs(const std::string& method, capnp::StructSchema before,
                                 capnp::StructSchema after) {
  const stub_form was(before), is(after);
  if (was.needed > was.taken.size()) return;  // it had only the form with a builder
  if (is.needed > was.needed)
    return found_.push_back({breaks::source, nobody, method,
                             "its stub needs more arguments; put new parameters last, with a default"});
  for (std::size_t i = 0; i < was.taken.size(); ++i) {
    const bool is_kept = after.findFieldByName(was.taken[i]) != nullptr;
    if (is_kept && (i >= is.taken.size() || is.taken[i] != was.taken[i]))
      return found_.push_back(
          {breaks::source, nobody, method, "its stub does not take " + was.taken[i] + " where it did"});
  }
}

}  // namespace troupe::idl_check
