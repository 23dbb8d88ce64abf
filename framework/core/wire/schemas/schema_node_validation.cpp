// Validates untrusted schema nodes before they are loaded. See schema_validation.hpp.
#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <kj/encoding.h>

#include "base/escape.hpp"
#include "wire/annotations.hpp"
#include "wire/schemas/schema_validation.hpp"
#include "wire/schemas/type_properties.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

namespace schema = capnp::schema;
using node_reader = schema::Node::Reader;
using node_map = std::map<std::uint64_t, node_reader>;

constexpr std::size_t max_identifier_bytes = 256;
constexpr std::size_t max_display_name_bytes = 512;
constexpr std::size_t max_members = 65'535;  // Cap'n Proto indexes members with 16 bits
// A Cap'n Proto list of zero-sized elements can be arbitrarily long within `max_schema_bytes`, so these
// counts need their own limits.
constexpr std::size_t max_annotations = 256;
constexpr std::size_t max_generic_parameters = 32;
constexpr std::size_t max_group_depth = 32;
constexpr std::size_t max_ancestors = 256;

/// Throws `invalid_schema` for `node`. REQUIRES: the node's display name has been validated, because the
/// error message includes it.
[[noreturn]] void reject(node_reader node, const std::string& reason) {
  throw invalid_schema{wire::text_of(node.getDisplayName()) + ": " + reason};
}

void require_at_most(node_reader node, std::size_t count, std::size_t limit, const char* items) {
  if (count > limit)
    reject(node, std::string("too many ") + items + ": " + std::to_string(count) + " (the limit is " +
                     std::to_string(limit) + ")");
}

// --- Names ---------------------------------------------------------------------------------------------

/// Returns the start of an untrusted string in quotes, with '?' in place of anything but printable ASCII.
std::string quoted_excerpt(std::string_view text) {
  constexpr std::size_t max_excerpt_bytes = 64;
  std::string excerpt(text.substr(0, max_excerpt_bytes));
  std::replace_if(
      excerpt.begin(), excerpt.end(), [](char byte) { return byte < ' ' || byte > '~'; }, '?');
  return "'" + excerpt + (text.size() > max_excerpt_bytes ? "...'" : "'");
}

/// Returns true if `text` is a valid identifier. '$' is allowed, because the schema compiler uses it in
/// generated struct names such as "get$Params".
bool is_identifier(std::string_view text) {
  const auto is_digit = [](char byte) { return byte >= '0' && byte <= '9'; };
  const auto is_allowed = [&](char byte) {
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') || is_digit(byte) || byte == '_' ||
           byte == '$';
  };
  return !text.empty() && text.size() <= max_identifier_bytes && !is_digit(text.front()) &&
         std::all_of(text.begin(), text.end(), is_allowed);
}

/// Returns true if `text` is valid UTF-8 with no control characters other than tabs and newlines.
bool is_printable(std::string_view text) {
  return escape_control_characters(text) == text &&
         !kj::encodeUtf32(kj::arrayPtr(text.data(), text.size())).hadErrors;
}

bool is_printable_line(std::string_view text) {
  return is_printable(text) && text.find('\n') == std::string_view::npos;
}

void check_identifier(node_reader node, std::string_view name) {
  if (!is_identifier(name))
    reject(node, "the name " + quoted_excerpt(name) + " is not an identifier of at most " +
                     std::to_string(max_identifier_bytes) + " bytes");
}

/// Rejects a node whose display name is too long, is not printable, or does not end in an identifier. A
/// display name is a file path followed by a type name, such as "shop/cart.capnp:Cart.Item".
void check_display_name(node_reader node) {
  const auto name = wire::view_of(node.getDisplayName());
  if (name.size() > max_display_name_bytes || !is_printable_line(name))
    throw invalid_schema{"the type name " + quoted_excerpt(name) + " is not printable text of at most " +
                         std::to_string(max_display_name_bytes) + " bytes"};
  check_identifier(node, name.substr(std::min<std::size_t>(node.getDisplayNamePrefixLength(), name.size())));
}

void check_annotations(node_reader node, wire::annotation_list annotations) {
  require_at_most(node, annotations.size(), max_annotations, "annotations on one declaration");
  for (const auto annotation : annotations) {
    if (!annotation.getValue().isText()) continue;
    const auto text = wire::view_of(annotation.getValue().getText());
    // Check only these annotations, because tools print no others.
    const auto id = annotation.getId();
    const bool is_name = id == wire::service_annotation.id || id == wire::policy_annotation.id ||
                         id == wire::proto_name_annotation.id;
    if ((is_name && !is_printable_line(text)) || (id == wire::allow_annotation.id && !is_printable(text)))
      reject(node, "the annotation value " + quoted_excerpt(text) + " is not printable text");
  }
}

/// Checks the fields of a struct, the enumerants of an enum, or the methods of an interface.
void check_members(node_reader node, auto members) {
  require_at_most(node, members.size(), max_members, "members");
  for (const auto member : members) {
    check_identifier(node, wire::view_of(member.getName()));
    check_annotations(node, member.getAnnotations());
  }
}

/// Checks the names that the fields of a struct or the enumerants of an enum have in JSON.
void check_json_names(node_reader node, auto members) {
  std::set<std::string_view> names;
  for (const auto member : members) {
    const auto name = json_name(member);
    if (name.empty() || name.size() > max_identifier_bytes || !is_printable_line(name))
      reject(node, "the $Json.name of " + wire::text_of(member.getName()) +
                       " is not printable text of 1 to " + std::to_string(max_identifier_bytes) + " bytes");
    if (!names.insert(name).second)
      reject(node,
             "two members have the JSON name " + quoted_excerpt(name) + "; change the $Json.name of one");
  }
}

// --- Types ---------------------------------------------------------------------------------------------

void check_type(node_reader node, schema::Type::Reader type);

void check_brand(node_reader node, schema::Brand::Reader brand) {
  require_at_most(node, brand.getScopes().size(), max_generic_parameters, "generic scopes in one type");
  for (const auto scope : brand.getScopes()) {
    if (scope.isInherit()) continue;
    if (!scope.isBind()) reject(node, "unknown kind of generic scope");
    require_at_most(node, scope.getBind().size(), max_generic_parameters, "generic arguments in one type");
    for (const auto binding : scope.getBind())
      if (binding.isType()) check_type(node, binding.getType());
  }
}

/// Rejects a type whose kind is unknown, because `capnp::SchemaLoader` does not handle that case. Cap'n
/// Proto's nesting limit for messages bounds the recursion.
void check_type(node_reader node, schema::Type::Reader type) {
  if (type.isList()) return check_type(node, type.getList().getElementType());
  if (type.isStruct()) return check_brand(node, type.getStruct().getBrand());
  if (type.isEnum()) return check_brand(node, type.getEnum().getBrand());
  if (type.isInterface()) return check_brand(node, type.getInterface().getBrand());
  if (type.which() > schema::Type::ANY_POINTER ||
      (type.isAnyPointer() &&
       type.getAnyPointer().which() > schema::Type::AnyPointer::IMPLICIT_METHOD_PARAMETER))
    reject(node, "unknown kind of type");
}

void check_struct(node_reader node) {
  const auto fields = node.getStruct().getFields();
  check_members(node, fields);
  check_json_names(node, fields);
  std::size_t union_members = 0;
  for (const auto field : fields) {
    if (is_union_member(field)) ++union_members;
    if (field.isGroup()) continue;
    if (!field.isSlot())
      reject(node, "field " + wire::text_of(field.getName()) + " is neither a slot nor a group");
    check_type(node, field.getSlot().getType());
  }
  // `capnp::SchemaLoader` would write past the end of an array if these counts differed.
  if (union_members != node.getStruct().getDiscriminantCount())
    reject(node, "the union has " + std::to_string(union_members) + " members but declares " +
                     std::to_string(node.getStruct().getDiscriminantCount()));
}

void check_enum(node_reader node) {
  check_members(node, node.getEnum().getEnumerants());
  check_json_names(node, node.getEnum().getEnumerants());
}

void check_interface(node_reader node) {
  const auto interface = node.getInterface();
  check_members(node, interface.getMethods());
  for (const auto method : interface.getMethods()) {
    check_brand(node, method.getParamBrand());
    check_brand(node, method.getResultBrand());
  }
  require_at_most(node, interface.getSuperclasses().size(), max_ancestors, "superclasses");
  for (const auto superclass : interface.getSuperclasses()) check_brand(node, superclass.getBrand());
}

/// Rejects an interface that inherits from itself or has more than `max_ancestors` ancestors. An ancestor is
/// counted once for each path to it, so an inheritance cycle always exceeds that limit.
void check_ancestors(node_reader node, const node_map& nodes) {
  std::vector<node_reader> ancestors{node};
  for (std::size_t i = 0; i < ancestors.size(); ++i)
    for (const auto superclass : ancestors[i].getInterface().getSuperclasses()) {
      const auto found = nodes.find(superclass.getId());
      if (found == nodes.end() || !found->second.isInterface()) reject(node, "a superclass is missing");
      if (ancestors.size() > max_ancestors)
        reject(node, "the interface inherits from itself, or from more than " +
                         std::to_string(max_ancestors) + " interfaces");
      ancestors.push_back(found->second);
    }
}

// --- Layout --------------------------------------------------------------------------------------------

constexpr std::uint64_t word_bits = 64;
constexpr std::uint64_t discriminant_bits = 16;

/// Checks that the fields of one struct, including those of its groups, lie inside it and do not overlap.
/// Overlapping pointer fields would make a small message read like an exponentially larger one.
class layout_checker {
 public:
  /// Prepares to check the struct `root`. Calling `run` also fills `groups` with the IDs of the Cap'n Proto
  /// groups that are nested in `root`.
  layout_checker(node_reader root, const node_map& nodes, std::set<std::uint64_t>& groups)
      : root_(root),
        nodes_(nodes),
        groups_(groups),
        data_words_(root.getStruct().getDataWordCount()),
        pointers_(root.getStruct().getPointerCount()) {}

  void run() {
    (void)scope_ranges(root_, 0);
    if (data_words_ + pointers_ > slots_) reject(root_, "the struct is larger than its fields require");
  }

 private:
  /// Half-open ranges [begin, end) of bit offsets in a struct. Offsets count from the start of the struct's
  /// data section, and continue into its pointer section.
  using bit_ranges = std::vector<std::pair<std::uint64_t, std::uint64_t>>;

  /// Returns the bits that a struct or group occupies.
  bit_ranges scope_ranges(node_reader scope, std::size_t depth) {
    const auto layout = scope.getStruct();
    bit_ranges ranges;
    bit_ranges union_ranges;
    for (const auto field : layout.getFields()) {
      const auto used =
          field.isGroup() ? scope_ranges(group_node(scope, field, depth), depth + 1) : slot_ranges(field);
      auto& target = is_union_member(field) ? union_ranges : ranges;
      target.insert(target.end(), used.begin(), used.end());
    }
    if (layout.getDiscriminantCount() > 0)
      ranges.push_back(
          claim_range("the union's tag", layout.getDiscriminantOffset(), discriminant_bits, false));
    // The members of a union may overlap each other, but nothing else.
    std::sort(union_ranges.begin(), union_ranges.end());
    std::uint64_t covered = 0;
    for (const auto& [begin, end] : union_ranges)
      if (end > covered) ranges.emplace_back(std::max(begin, std::exchange(covered, end)), end);
    std::sort(ranges.begin(), ranges.end());
    for (std::size_t i = 1; i < ranges.size(); ++i)
      if (ranges[i].first < ranges[i - 1].second) reject(scope, "two of its fields overlap");
    return ranges;
  }

  bit_ranges slot_ranges(schema::Field::Reader field) {
    const auto slot = field.getSlot();
    if (slot.getType().isVoid()) return {};
    return {claim_range("field " + wire::text_of(field.getName()), slot.getOffset(),
                        width_in_bits(slot.getType()), is_pointer(slot.getType()))};
  }

  /// Returns the range of bits that a field occupies, and rejects the schema if it lies outside the struct.
  /// `width` is the field's size in bits, and `offset` is in multiples of `width`.
  bit_ranges::value_type claim_range(const std::string& name, std::uint64_t offset, std::uint64_t width,
                                     bool in_pointer_section) {
    if ((offset + 1) * width > (in_pointer_section ? pointers_ : data_words_) * word_bits)
      reject(root_, name + " has offset " + std::to_string(offset) + ", which is outside the struct");
    ++slots_;
    const auto begin = offset * width + (in_pointer_section ? data_words_ * word_bits : 0);
    return {begin, begin + width};
  }

  /// Returns the node of a group field. Each group must belong to exactly one field, which rules out cycles.
  node_reader group_node(node_reader scope, schema::Field::Reader field, std::size_t depth) {
    require_at_most(root_, depth + 1, max_group_depth, "levels of nested groups");
    const auto found = nodes_.find(field.getGroup().getTypeId());
    const auto is_own_group = [&](node_reader group) {
      return group.isStruct() && group.getStruct().getIsGroup() && group.getScopeId() == scope.getId() &&
             group.getStruct().getDataWordCount() == data_words_ &&
             group.getStruct().getPointerCount() == pointers_;
    };
    if (found == nodes_.end() || !is_own_group(found->second) || !groups_.insert(found->first).second)
      reject(scope, "field " + wire::text_of(field.getName()) + " does not refer to a group of its own");
    return found->second;
  }

  node_reader root_;
  const node_map& nodes_;
  std::set<std::uint64_t>& groups_;
  std::uint64_t data_words_;
  std::uint64_t pointers_;
  // The number of fields and union tags seen so far. Each needs at most one word, so a struct with more words
  // than the final count is invalid.
  std::uint64_t slots_ = 0;
};

}  // namespace

bool is_pointer(schema::Type::Reader type) {
  return type.isText() || type.isData() || type.isList() || type.isStruct() || type.isInterface() ||
         type.isAnyPointer();
}

std::uint64_t width_in_bits(schema::Type::Reader type) {
  if (type.isVoid()) return 0;
  if (type.isBool()) return 1;
  if (type.isInt8() || type.isUint8()) return 8;
  if (type.isInt16() || type.isUint16() || type.isEnum()) return 16;
  if (type.isInt32() || type.isUint32() || type.isFloat32()) return 32;
  return word_bits;
}

void node_validator::add(node_reader node) {
  check_display_name(node);
  const auto size = node.totalSize();
  if (size.capCount > 0) reject(node, "the schema node contains a capability");
  bytes_ += size.wordCount * sizeof(capnp::word);
  if (bytes_ > max_schema_bytes || nodes_.size() == max_schema_types)
    throw invalid_schema{"the schema has more than " + std::to_string(max_schema_bytes) +
                         " bytes or more than " + std::to_string(max_schema_types) +
                         " types; split the service"};
  if (!nodes_.emplace(node.getId(), node).second) reject(node, "another type has the same id");
  require_at_most(node, node.getParameters().size(), max_generic_parameters, "generic parameters");
  check_annotations(node, node.getAnnotations());
  if (node.isStruct()) return check_struct(node);
  if (node.isInterface()) return check_interface(node);
  if (node.isEnum()) return check_enum(node);
  reject(node, "the schema node is not a struct, an enum or an interface");
}

void node_validator::finish() const {
  std::set<std::uint64_t> groups;
  for (const auto& [id, node] : nodes_) {
    if (node.isInterface()) check_ancestors(node, nodes_);
    if (node.isStruct() && !node.getStruct().getIsGroup()) layout_checker(node, nodes_, groups).run();
  }
  for (const auto& [id, node] : nodes_)
    if (node.isStruct() && node.getStruct().getIsGroup() && !groups.contains(id))
      reject(node, "the group does not belong to any struct");
}

}  // namespace troupe::reflection
