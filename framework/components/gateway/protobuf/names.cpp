#include "gateway/protobuf/names.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include <troupe/ids.hpp>

#include "base/strings.hpp"
#include "reflection/json_mapping.hpp"
#include "reflection/schema_text.hpp"
#include "wire/text.hpp"

namespace troupe::protobuf {

namespace {

bool is_lower(char letter) { return letter >= 'a' && letter <= 'z'; }
bool is_upper(char letter) { return letter >= 'A' && letter <= 'Z'; }
bool is_digit(char letter) { return letter >= '0' && letter <= '9'; }
bool is_alphanumeric(char letter) { return is_lower(letter) || is_upper(letter) || is_digit(letter); }
char to_upper(char letter) { return is_lower(letter) ? static_cast<char>(letter - 'a' + 'A') : letter; }
char to_lower(char letter) { return is_upper(letter) ? static_cast<char>(letter - 'A' + 'a') : letter; }

/// Returns the letters and digits of `name`, starting with a letter. This changes no name that the schema
/// compiler accepts, but a peer's schema may contain others.
std::string sanitize(std::string_view name) {
  std::string letters;
  std::ranges::copy_if(name, std::back_inserter(letters), is_alphanumeric);
  return letters.empty() || is_digit(letters.front()) ? "x" + letters : letters;
}

/// Returns `name` in the form in which protobuf compares the names of fields and of enum values.
std::string fold(std::string_view name) {
  auto folded = strings::to_lower(name);
  std::erase(folded, '_');
  return folded;
}

std::string to_constant_case(std::string_view name) {
  auto constant = to_snake_case(name);
  std::ranges::transform(constant, constant.begin(), to_upper);
  return constant;
}

// --- Proposed names ------------------------------------------------------------------------------------

/// Returns the components of a type's name within its file, such as {"Order", "Line"}.
std::vector<std::string> path_components(capnp::Schema type) {
  // `capnp::SchemaLoader` describes a type that it was not given as "(unknown type; ...)".
  if (type.getProto().getDisplayName().startsWith("(unknown")) return {"Unknown"};
  const auto path = reflection::path_of(type);
  std::vector<std::string> components;
  for (std::size_t start = 0; start <= path.size();) {
    const auto end = std::min(path.find('.', start), path.size());
    components.push_back(capitalize(sanitize(path.substr(start, end - start))));
    start = end + 1;
  }
  return components;
}

/// Spells out a type expression: "PairOfTextAndListOfItem" for `Pair(Text, List(Item))`.
class type_speller {
 public:
  /// `separator` goes between the name of a nested type and the name of its parent.
  std::string spell(capnp::Type type, std::string_view separator) {
    if (++parts_ > max_parts) return "";
    if (type.isStruct()) return spell_named(type.asStruct(), separator);
    if (type.isEnum()) return spell_named(type.asEnum(), separator);
    if (type.isInterface()) return spell_named(type.asInterface(), separator);
    mix(type.which());
    return type.isList() ? "ListOf" + spell(type.asList().getElementType(), "") : reflection::type_name(type);
  }

  /// Returns a hash of the types that were spelled. For a type that is not generic, it is the end of its id.
  std::uint32_t fingerprint() const { return fingerprint_; }

 private:
  /// Type arguments can repeat each other, so that the full name would grow exponentially.
  static constexpr std::size_t max_parts = 32;

  void mix(std::uint64_t value) { fingerprint_ = fingerprint_ * 31 + static_cast<std::uint32_t>(value); }

  std::string spell_named(capnp::Schema type, std::string_view separator) {
    const auto node = type.getProto();
    mix(node.getId());
    auto components = path_components(type);
    if (node.getIsGeneric() && !node.isEnum()) {
      if (components.size() > 1)
        components[components.size() - 2] += spell_arguments(type, node.getScopeId());
      components.back() += spell_arguments(type, node.getId());
    }
    return strings::join(components, separator);
  }

  std::string spell_arguments(capnp::Schema type, std::uint64_t scope_id) {
    std::string text;
    for (const auto argument : type.getBrandArgumentsAtScope(scope_id)) {
      text += text.empty() ? "Of" : "And";
      text += spell(argument, "");
    }
    return text;
  }

  std::size_t parts_ = 0;
  std::uint32_t fingerprint_ = 0;
};

/// Returns the field's name in Troupe's JSON, unless it looks like "[name]", which protobuf reserves for
/// extensions.
std::string preferred_json_name(capnp::schema::Field::Reader field) {
  const auto name = reflection::json_name(field);
  return name.starts_with('[') ? wire::text_of(field.getName()) : std::string(name);
}

// --- Collisions ----------------------------------------------------------------------------------------

class type_namer {
 public:
  explicit type_namer(proto_file& file) : file_(file) {}

  void run(const std::vector<proposed_name>& proposals) {
    std::map<std::string, std::size_t> claims;
    std::set<std::string> scopes;
    for (const auto& proposal : proposals) {
      if (proposal.parent != nullptr) continue;
      ++claims[proposal.name];
      for (auto scope = scope_of(proposal.name); !scope.empty() && scopes.insert(scope).second;)
        scope = scope_of(scope);
    }
    for (const auto& proposal : proposals) {
      if (proposal.parent != nullptr) continue;
      // An enum cannot enclose types, so it also collides with a scope of the same name.
      const bool collides =
          claims[proposal.name] > 1 || (proposal.type->is_enum() && scopes.contains(proposal.name));
      assign(*proposal.type, collides ? proposal.name + suffix_of(proposal) : proposal.name);
    }
    for (const auto& proposal : proposals)
      if (proposal.parent != nullptr) assign(*proposal.type, proposal.parent->name + "." + proposal.name);
    for (const auto& scope : scopes)
      if (!types_.contains(scope)) assign(file_.types.emplace_back(), scope);
    for (const auto& [name, type] : types_) {
      const auto scope = scope_of(name);
      (scope.empty() ? file_.top_level : types_.at(scope)->nested).push_back(type);
      if (type->is_enum()) name_values(*type);
    }
  }

 private:
  static std::string suffix_of(const proposed_name& proposal) {
    constexpr std::size_t leading_zeros = 8;
    return "_" + to_hex(proposal.fingerprint).substr(leading_zeros);
  }

  /// Gives `type` the name `name`, followed by a counter if another type has that name.
  void assign(proto_type& type, const std::string& name) {
    type.name = name;
    while (!types_.emplace(type.name, &type).second)
      type.name = name + "_" + std::to_string(++repeats_[name] + 1);
  }

  void name_values(proto_type& type) {
    const auto prefix = to_constant_case(type.short_name()) + "_";
    const auto scope = scope_of(type.name) + ".";
    std::set<std::string> folded_names;
    const auto add_value = [&](std::string_view source_name) {
      auto name = prefix + to_constant_case(sanitize(source_name));
      // As in C++, the values of an enum belong to the scope that encloses the enum.
      while (folded_names.contains(fold(name)) || values_.contains(scope + name) ||
             types_.contains(scope + name))
        name += "_" + std::to_string(type.values.size());
      folded_names.insert(fold(name));
      values_.insert(scope + name);
      type.values.push_back(std::move(name));
    };
    for (const auto enumerant : type.source.asEnum().getEnumerants())
      add_value(wire::view_of(enumerant.getProto().getName()));
    if (type.values.empty()) add_value("unspecified");  // Protobuf requires a value.
  }

  proto_file& file_;
  std::map<std::string, proto_type*> types_;
  std::map<std::string, std::size_t> repeats_;
  std::set<std::string> values_;
};

}  // namespace

bool is_identifier(std::string_view text) {
  return !text.empty() && !is_digit(text.front()) &&
         std::ranges::all_of(text, [](char letter) { return is_alphanumeric(letter) || letter == '_'; });
}

std::string to_snake_case(std::string_view name) {
  std::string snake;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const bool precedes_lower = i + 1 < name.size() && is_lower(name[i + 1]);
    if (i > 0 && is_upper(name[i]) && is_alphanumeric(name[i - 1]) &&
        (!is_upper(name[i - 1]) || precedes_lower))
      snake += '_';
    snake += to_lower(name[i]);
  }
  return snake;
}

std::string capitalize(std::string name) {
  if (!name.empty()) name.front() = to_upper(name.front());
  return name;
}

std::string default_json_name(std::string_view field_name) {
  std::string name;
  for (std::size_t i = 0; i < field_name.size(); ++i)
    if (field_name[i] != '_')
      name += i > 0 && field_name[i - 1] == '_' ? to_upper(field_name[i]) : field_name[i];
  return name;
}

std::string scope_of(const std::string& name) {
  const auto dot = name.rfind('.');
  return dot == std::string::npos ? "" : name.substr(0, dot);
}

proposed_name propose_name(proto_type& type, capnp::Type source, const std::string& scope) {
  type_speller speller;
  auto name = scope + "." + speller.spell(source, ".");
  return {&type, std::move(name), speller.fingerprint()};
}

proposed_name propose_group_name(proto_type& type, capnp::StructSchema::Field field,
                                 const proto_type& parent) {
  return {&type, capitalize(sanitize(wire::view_of(field.getProto().getName()))) + "Group", 0, &parent};
}

void name_fields(proto_type& message) {
  std::set<std::string> folded_names;
  std::set<std::string> json_keys;  // A JSON parser accepts both the name and the JSON name of a field.
  std::set<std::string> nested_names;
  for (const auto* nested : message.nested) nested_names.insert(nested->name);
  for (auto& field : message.fields) {
    // Protobuf derives this name from the name of a map field, and does not allow any other.
    const auto entry_name = [&] {
      return message.name + "." + capitalize(default_json_name(field.name)) + "Entry";
    };
    field.name = to_snake_case(sanitize(wire::view_of(field.source.getProto().getName())));
    while (folded_names.contains(fold(field.name)) || json_keys.contains(field.name) ||
           (field.map_entry != nullptr && nested_names.contains(entry_name())))
      field.name += "_" + std::to_string(field.number);
    if (field.map_entry != nullptr) field.map_entry->name = entry_name();
    field.json_name = preferred_json_name(field.source.getProto());
    if (json_keys.contains(field.json_name)) field.json_name = field.name;
    folded_names.insert(fold(field.name));
    json_keys.insert({field.name, field.json_name});
  }
  if (std::ranges::count(message.fields, field_label::oneof_member, &proto_field::label) == 0) return;
  message.oneof_name = "which";
  while (folded_names.contains(fold(message.oneof_name))) message.oneof_name += "_oneof";
}

void name_types(proto_file& file, const std::vector<proposed_name>& proposals) {
  type_namer(file).run(proposals);
}

}  // namespace troupe::protobuf
