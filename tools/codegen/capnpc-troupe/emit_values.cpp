#include "emit_values.hpp"

#include <algorithm>

#include "templates.hpp"

namespace troupe::capnpc {

namespace {

using category = value_type::category;

std::string template_line(const std::vector<std::string>& parameters) {
  return parameters.empty() ? "" : "template " + template_list(parameters, "class ") + "\n";
}

std::string emit_constant(const value_constant& constant) {
  return "constexpr " + constant.type + " " + constant.name + " = " + constant.value + ";\n";
}

std::string emit_enum(const value_type& type) {
  const bool has_numbers = !type.numbers.empty();
  std::string text =
      "enum class " + type.name + (has_numbers ? " : std::int32_t {\n" : " : std::uint16_t {\n");
  for (std::size_t i = 0; i < type.enumerants.size(); ++i)
    text += "  " + type.enumerants[i] + (has_numbers ? " = " + std::to_string(type.numbers[i]) : "") + ",\n";
  return text + "};\n\n";
}

bool may_be_incomplete(const value_field& field) { return field.is_recursive && field.visit_as != "scalar"; }

// Clang needs the types of the members where a comparison is defaulted, so it must follow all definitions.
bool has_late_equality(const value_type& type) {
  return type.kind != category::named_union && type.kind != category::large_union &&
         type.parameters.empty() && std::ranges::any_of(type.fields, may_be_incomplete);
}

// Each member has an initializer, to keep -Wmissing-field-initializers quiet.
std::string emit_member(const value_field& field) {
  const auto declaration = "  " + field.type + " " + field.name;
  if (!field.default_value.empty()) return declaration + " = " + field.default_value + ";\n";
  return declaration + (may_be_incomplete(field) ? " TROUPE_EMPTY_IF_INCOMPLETE;\n" : "{};\n");
}

std::string emit_data_members(const value_type& type) {
  std::string text;
  for (const auto& field : type.fields) text += emit_member(field);
  if (type.kind == category::structure) text += "  ::troupe::unknown_fields unknown_fields{};\n";
  if (has_late_equality(type)) return text + "  inline bool operator==(const " + type.name + "&) const;\n";
  return text + "  bool operator==(const " + type.name + "&) const = default;\n";
}

std::string emit_large_union(const value_type& type) {
  return expand(R"(struct $name$ : $base$ {
  using variant::variant;
  $name$();
  $name$(const $name$&);
  $name$($name$&&) noexcept;
  $name$& operator=(const $name$&);
  $name$& operator=($name$&&) noexcept;
  ~$name$();
  bool operator==(const $name$&) const;
};

)",
                {{"name", type.name}, {"base", type.fields.front().type}});
}

std::string emit_struct(const value_type& type) {
  if (type.kind == category::large_union) return emit_large_union(type);
  const bool is_union = type.kind == category::named_union;
  std::string text = template_line(type.parameters) + "struct " + type.name;
  text += is_union ? " : " + type.fields.front().type + " {\n" : " {\n";
  for (const auto& alias : type.aliases) {
    if (!alias.parameters.empty()) text += "  " + template_line(alias.parameters);
    text += "  using " + alias.name + " = " + alias.target + ";\n";
  }
  for (const auto& constant : type.constants) text += "  static " + emit_constant(constant);
  if (is_union)
    text += "  using Base_ = " + type.fields.front().type + ";\n  using Base_::Base_;\n";
  else if (type.kind != category::scope)
    text += emit_data_members(type);
  return text + "};\n\n";
}

// Clang 14 crashes on `= default` outside the class if the struct has a list of itself.
std::string emit_late_equality(const value_type& type) {
  std::string terms = type.kind == category::structure ? "unknown_fields == other_.unknown_fields" : "true";
  for (const auto& field : type.fields) terms += " &&\n         " + field.name + " == other_." + field.name;
  return "inline bool " + type.name + "::operator==(const " + type.name + "& other_) const {\n  return " +
         terms + ";\n}\n";
}

std::string emit_visit(const value_type& type) {
  if (type.fields.empty()) return "  static void visit(auto&, auto&) {}\n";
  std::string text = "  static void visit(auto& value, auto& visitor) {\n";
  for (auto field : type.fields) {
    const auto member = type.kind == category::named_union ? "value" : "value." + field.name;
    if (type.kind == category::union_member || field.visit_as == "choice") field.name.clear();
    text += "    visitor." + field.visit_as + "(" + emit_field_info(field) + ", " + member + ");\n";
  }
  return text + "  }\n";
}

std::string emit_traits(const value_type& type, const std::string& scope) {
  std::string text = type.parameters.empty() ? "template <>\n" : template_line(type.parameters);
  text += "struct value_traits<" + scope + type.name + template_list(type.parameters) + "> {\n";
  text += "  static constexpr std::string_view name = \"" + type.display_name + "\";\n";
  if (type.kind == category::structure)
    text += "  static constexpr struct_layout layout{.id = " + hex(type.id) +
            ", .data_words = " + std::to_string(type.data_words) +
            ", .pointers = " + std::to_string(type.pointers) + "};\n";
  if (type.has_compiled_codec)
    text += "  static void read(::capnp::AnyStruct::Reader, " + scope + type.name + "&, decode_budget&);\n" +
            "  static void write(::capnp::AnyStruct::Builder, const " + scope + type.name + "&);\n";
  if (type.is_uncommitted) text += "  static constexpr bool is_uncommitted = true;\n";
  if (type.kind != category::enumeration) return text + emit_visit(type) + "};\n\n";
  if (!type.numbers.empty()) {
    text +=
        "  static constexpr std::array<std::int32_t, " + std::to_string(type.numbers.size()) + "> numbers{";
    for (const auto number : type.numbers) text += std::to_string(number) + ", ";
    text += "};\n";
  }
  text += "  static constexpr std::array<std::string_view, " + std::to_string(type.enumerants.size()) +
          "> enumerants{\n";
  for (const auto& enumerant : type.enumerants) text += "      \"" + enumerant + "\",\n";
  return text + "  };\n};\n\n";
}

}  // namespace

std::string emit_field_info(const value_field& field) {
  std::string text = "{.name = \"" + field.name + "\", .offset = " + std::to_string(field.offset);
  if (field.default_bits != 0) text += ", .default_bits = " + hex(field.default_bits);
  if (field.default_bytes != 0) text += ", .default_bytes = " + std::to_string(field.default_bytes);
  return text + (field.is_secret ? ", .is_secret = true}" : "}");
}

bool has_incomplete_members(const value_file& file) {
  return std::ranges::any_of(
      file.types, [](const auto& type) { return std::ranges::any_of(type.fields, may_be_incomplete); });
}

std::string emit_value_types(const value_file& file) {
  if (file.types.empty() && file.constants.empty()) return "";
  std::string text = "using ::troupe::detail::operator<<;\n\n";
  for (const auto& type : file.types)
    if (type.kind != category::enumeration)
      text += template_line(type.parameters) + "struct " + type.name + ";\n";
  text += "\n";
  for (const auto& type : file.types)
    text += type.kind == category::enumeration ? emit_enum(type) : emit_struct(type);
  for (const auto& type : file.types)
    if (has_late_equality(type)) text += emit_late_equality(type);
  for (const auto& constant : file.constants) text += "inline " + emit_constant(constant);
  return text.ends_with("\n\n") ? text : text + "\n";
}

std::string emit_value_traits(const value_file& file, const std::string& space) {
  std::string text;
  for (const auto& type : file.types)
    if (type.kind != category::scope && type.kind != category::large_union)
      text += emit_traits(type, space.empty() ? "::" : "::" + space + "::");
  return text;
}

std::string emit_value_members(const value_file& file) {
  std::string text;
  for (const auto& type : file.types)
    if (type.kind == category::large_union)
      text += expand(R"($name$::$name$() {}
$name$::$name$(const $name$&) = default;
$name$::$name$($name$&&) noexcept = default;
$name$& $name$::operator=(const $name$&) = default;
$name$& $name$::operator=($name$&&) noexcept = default;
$name$::~$name$() = default;
bool $name$::operator==(const $name$& other) const {
  return static_cast<const variant&>(*this) == static_cast<const variant&>(other);
}

)",
                     {{"name", type.name}});
  return text;
}

std::string emit_value_codecs(const value_file& file, const std::string& space) {
  std::string text;
  for (const auto& type : file.types)
    if (type.has_compiled_codec)
      text += expand(
          R"(void value_traits<$type$>::read(::capnp::AnyStruct::Reader source, $type$& value, decode_budget& budget) {
  $read$(source, value, budget);
}
void value_traits<$type$>::write(::capnp::AnyStruct::Builder target, const $type$& value) {
  write_fields(target, value);
}

)",
          {{"type", (space.empty() ? "::" : "::" + space + "::") + type.name},
           {"read", type.is_proto_message ? "read_imported_fields" : "read_fields"}});
  return text;
}

}  // namespace troupe::capnpc
