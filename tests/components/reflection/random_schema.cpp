// The schemas of random_schema.hpp. Its values are in random_value.cpp.
//
// The order in which C++ evaluates operands is unspecified, so no expression draws more than one random
// number.
#include "components/reflection/random_schema.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <numeric>
#include <stdexcept>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/schema-parser.h>
#include <kj/filesystem.h>

namespace random_schema {

namespace {

/// A type as it is written in a schema.
struct type_text {
  std::string name;
  /// Returns a random literal that is nested at most as deeply as its argument. Empty if the type has none.
  std::function<std::string(int)> literal;
  bool is_pointer = false;
};

struct field_text {
  std::string name;
  type_text type;
};

class schema_writer {
 public:
  schema_writer(troupe::random_source& random, const schema_options& options)
      : random_(random), options_(options) {}

  std::string write() {
    text_ =
        "@0xd5c0f3a1b2e49786;\n"
        "using Troupe = import \"/troupe/annotations.capnp\";\n"
        "using Json = import \"/capnp/compat/json.capnp\";\n"
        "interface Callback {}\n";
    for (std::size_t i = 0; i < enum_count; ++i) write_enum(i);
    for (std::size_t i = 0; i < struct_count; ++i) write_struct(i);
    write_generic("Box", {"T"});
    write_generic("Pair", {"K", "V"});
    options_.is_for_value_types ? write_root() : write_service();
    return text_;
  }

 private:
  static constexpr std::size_t enum_count = 2;
  static constexpr std::size_t struct_count = 4;
  /// Stands for a field's ordinal until the number of fields in the struct is known.
  static constexpr std::string_view ordinal_placeholder = "@?";

  bool one_in(std::uint32_t count) { return random_.below(count) == 0; }
  std::size_t below(std::size_t bound) { return random_.below(static_cast<std::uint32_t>(bound)); }
  template <class T>
  T pick(const std::vector<T>& choices) {
    return choices[below(choices.size())];
  }

  // --- Types ---------------------------------------------------------------------------------------------

  type_text with_literals(std::string name, std::vector<std::string> literals) {
    return {std::move(name), [this, choices = std::move(literals)](int) { return pick(choices); }};
  }
  type_text text_type() { return with_literals("Text", {R"("plain")", R"("")", R"("a \"é\"\n")"}); }
  type_text data_type() { return with_literals("Data", {R"(0x"fb ff 00")", R"("bytes")"}); }
  type_text enum_type() { return pick(enums_); }

  type_text integer_type() {
    return pick<type_text>({with_literals("Int8", {"-128", "127"}), with_literals("Int16", {"-32768", "7"}),
                            with_literals("Int32", {"-2147483648", "2147483647"}),
                            with_literals("Int64", {"-9223372036854775808", "9007199254740993"}),
                            with_literals("UInt8", {"255", "1"}), with_literals("UInt16", {"65535", "0"}),
                            with_literals("UInt32", {"4294967295", "3"}),
                            with_literals("UInt64", {"18446744073709551615", "42"})});
  }

  type_text primitive_type() {
    if (one_in(2)) return integer_type();
    return pick<type_text>({with_literals("Void", {"void"}), with_literals("Bool", {"true", "false"}),
                            with_literals("Float32", {"0.1", "-inf", "nan", "3.4028234e38"}),
                            with_literals("Float64", {"-2.5e-300", "inf", "nan", "1"})});
  }

  type_text list_type(type_text element) {
    if (options_.is_for_value_types && element.name.ends_with("Value")) element = text_type();  // a wrapper
    type_text list{"List(" + element.name + ")", {}};
    if (!element.literal) return list;
    list.literal = [this, element](int depth) {
      std::string elements;
      for (auto count = depth > 0 ? below(3) : 0; count > 0; --count)
        elements += element.literal(depth - 1) + (count > 1 ? ", " : "");
      return "[" + elements + "]";
    };
    return list;
  }

  /// Returns any of the structs, so that they refer to each other in cycles. A literal sets some of the
  /// fields that have been written so far.
  type_text struct_type() {
    const auto index = below(struct_count);
    const auto literal = [this, index](int depth) {
      std::string assignments;
      for (const auto& field : struct_fields_[index])
        if (depth > 0 && field.type.literal && one_in(2))
          assignments +=
              (assignments.empty() ? "" : ", ") + field.name + " = " + field.type.literal(depth - 1);
      return "(" + assignments + ")";
    };
    // A value type cannot have a default that may contain the type itself.
    if (options_.is_for_value_types) return {"Struct" + std::to_string(index), {}};
    return {"Struct" + std::to_string(index), literal};
  }

  /// Returns an instantiation of a generic struct. The arguments never include a generic parameter, because
  /// the number of instantiations could then be infinite.
  type_text generic_type(int depth) {
    const auto first = pointer_type(depth - 1).name;
    if (one_in(2)) return {"Box(" + first + ")" + (one_in(4) ? ".Nested" : ""), {}};
    return {"Pair(" + first + ", " + pointer_type(depth - 1).name + ")", {}};
  }

  type_text wrapper_type() {
    const bool is_enum = one_in(6);
    auto value = is_enum ? enum_type() : primitive_type();
    if (value.name == "Void") value = integer_type();
    return {(is_enum ? "" : "Troupe.") + value.name + "Value",
            [value](int depth) { return "(value = " + value.literal(depth) + ")"; }};
  }

  type_text map_type(int depth) {
    const auto key = one_in(2) ? "Text" : "Troupe." + (one_in(6) ? "Bool" : integer_type().name) + "Value";
    return {"Troupe.Map(" + key + ", " + pointer_type(depth - 1).name + ")", {}};
  }

  type_text pointer_type(int depth) {
    auto type = one_in(6)                ? wrapper_type()
                : depth > 0 && one_in(6) ? map_type(depth)
                                         : builtin_pointer_type(depth);
    type.is_pointer = true;
    return type;
  }

  type_text builtin_pointer_type(int depth) {
    const auto choice = below(depth > 0 ? 9 : 5);
    if (choice < 2) return text_type();
    if (choice < 3) return data_type();
    if (choice < 5) return struct_type();
    return choice < 8 ? list_type(any_type(depth - 1)) : generic_type(depth);
  }

  type_text any_type(int depth) {
    if (one_in(8)) return enum_type();
    return one_in(2) ? primitive_type() : pointer_type(depth);
  }

  type_text field_type() {
    if (!scope_types_.empty() && one_in(2)) return {pick(scope_types_), {}};
    if (options_.has_opaque_fields && one_in(12))
      return {pick<std::string>({"AnyPointer", "AnyStruct", "Callback", "List(Callback)", "Box"}), {}};
    return any_type(3);
  }

  // --- Declarations --------------------------------------------------------------------------------------

  std::string new_name() {
    const auto stem = pick<std::string>({"id", "userName", "x", "httpURL", "value"});
    return stem + std::to_string(name_count_++);
  }

  std::string json_name_annotation() {
    if (!one_in(5)) return "";
    const auto stem = pick<std::string>({"snake_case_", "Kebab-case-", "$ref/~", "größe ", R"(\"quoted\")"});
    return " $Json.name(\"" + stem + std::to_string(name_count_++) + "\")";
  }

  /// Returns a default value, `$Troupe.optional`, or nothing.
  std::string default_clause(const type_text& type) {
    if (type.is_pointer && one_in(4)) return " $Troupe.optional";
    return type.literal && one_in(3) ? " = " + type.literal(2) : "";
  }

  /// Replaces the placeholders in `declaration` with ordinals, either in code order or in random order.
  std::string assign_ordinals(std::string declaration) {
    std::vector<std::size_t> ordinals(static_cast<std::size_t>(std::ranges::count(declaration, '@')));
    std::iota(ordinals.begin(), ordinals.end(), std::size_t{0});
    if (one_in(2)) random_.sample(ordinals, ordinals.size());
    for (const auto ordinal : ordinals)
      declaration.replace(declaration.find(ordinal_placeholder), ordinal_placeholder.size(),
                          "@" + std::to_string(ordinal));
    return declaration;
  }

  void write_enum(std::size_t index) {
    const auto name = "Enum" + std::to_string(index);
    std::vector<std::string> enumerants;
    std::string body;
    for (auto count = 1 + below(4); count > 0; --count) {
      enumerants.push_back(new_name());
      body += " " + enumerants.back() + " @?" + json_name_annotation() + ";";
    }
    text_ += "enum " + name + " {" + assign_ordinals(body) + " }\n";
    text_ += "struct " + name + "Value $Troupe.wrapper { value @0 :" + name + "; }\n";
    enums_.push_back(with_literals(name, enumerants));
  }

  /// Returns the declaration of a field, and adds the field to `written` unless that is null.
  std::string slot(const std::string& indent, std::vector<field_text>* written) {
    const field_text field{new_name(), field_type()};
    if (written != nullptr) written->push_back(field);
    const auto declaration = indent + field.name + " @? :" + field.type.name + default_clause(field.type);
    return declaration + json_name_annotation() + ";\n";
  }

  /// Returns the declaration of a field, a group or a named union.
  std::string member(const std::string& indent, int depth, std::vector<field_text>* written) {
    if (depth == 0 || !one_in(5)) return slot(indent, written);
    const bool is_union = one_in(2);
    auto declaration = indent + new_name() + (is_union ? " :union" : " :group");
    declaration += json_name_annotation() + " {\n";
    declaration +=
        is_union ? union_body(indent + "  ", depth - 1) : struct_body(indent + "  ", depth - 1, nullptr);
    return declaration + indent + "}\n";
  }

  std::string union_body(const std::string& indent, int depth) {
    std::string body;
    for (auto count = 2 + below(3); count > 0; --count) body += member(indent, depth, nullptr);
    return body;
  }

  std::string struct_body(const std::string& indent, int depth, std::vector<field_text>* written) {
    std::string body;
    for (auto count = 1 + below(depth == 2 ? 6 : 3); count > 0; --count)
      body += member(indent, depth, written);
    if (one_in(3)) body += indent + "union {\n" + union_body(indent + "  ", depth) + indent + "}\n";
    return body;
  }

  void write_struct(std::size_t index) {
    const auto body = one_in(12) ? "" : struct_body("  ", 2, &struct_fields_[index]);
    text_ += "struct Struct" + std::to_string(index) + " {\n" + assign_ordinals(body) + "}\n";
  }

  void write_generic(const std::string& name, const std::vector<std::string>& parameters) {
    std::string signature;
    std::string body;
    for (const auto& parameter : parameters) {
      signature += (signature.empty() ? name + "(" : ", ") + parameter;
      body += "  " + new_name() + " @? :" + parameter + ";\n";
    }
    signature += ")";
    scope_types_ = parameters;
    scope_types_.insert(scope_types_.end(), {signature, "List(" + signature + ")", "Nested",
                                             "Troupe.Map(Text, " + parameters.back() + ")"});
    body += struct_body("  ", 1, nullptr);
    scope_types_.clear();
    text_ += "struct " + signature + " {\n" + assign_ordinals(body) +
             "  struct Nested { content @0 :" + parameters.front() + "; }\n}\n";
  }

  // --- Methods -------------------------------------------------------------------------------------------

  /// Returns a list of parameters or results that ends with the `declarations`.
  std::string parameter_list(std::vector<std::string> declarations = {}) {
    for (auto count = below(4); count > 0; --count) {
      const field_text parameter{new_name(), any_type(3)};
      declarations.insert(declarations.begin(),
                          parameter.name + " :" + parameter.type.name + default_clause(parameter.type));
    }
    std::string list;
    for (const auto& declaration : declarations) list += (list.empty() ? "" : ", ") + declaration;
    return "(" + list + ")";
  }

  std::string result_list(std::vector<std::string> declarations = {}) {
    if (one_in(3)) declarations.push_back("error :Troupe.Error(" + struct_type().name + ")");
    return parameter_list(std::move(declarations));
  }

  std::string stream(const std::string& name) {
    return name + " :Troupe.Stream(" + pointer_type(2).name + ")";
  }

  void write_root() {
    std::string body;
    for (std::size_t i = 0; i < struct_count; ++i)
      body += "  " + new_name() + " @? :List(Struct" + std::to_string(i) + ");\n";
    for (int i = 0; i < 2; ++i) {
      const auto type = generic_type(2);
      body += "  " + new_name() + " @? :" + type.name + ";\n";
    }
    text_ += "struct Root {\n" + assign_ordinals(body) + "}\ninterface Service { call @0 Root; }\n";
  }

  void write_service() {
    const auto position = pick<type_text>({integer_type(), enum_type(), text_type(), data_type()}).name;
    text_ += "struct Event {\n  position @0 :" + position + " $Troupe.position;\n";
    text_ += "  payload @1 :" + any_type(2).name + ";\n}\n";
    const std::vector<std::vector<std::string>> methods = {
        {"get", parameter_list(), result_list() + " $Troupe.idempotency(readOnly)"},
        {"putAll", "(a :Struct0, b :Struct1, c :Struct2, d :Struct3)", result_list()},
        {"convert", struct_type().name, generic_type(2).name},
        {"download", parameter_list(), result_list({stream("items")})},
        {"upload", parameter_list({stream("items")}), result_list()},
        {"exchange", parameter_list({stream("requests")}), result_list({stream("replies")})},
        {"watch", parameter_list({"after :" + position + " $Troupe.resumeAfter"}),
         result_list({"events :Troupe.Stream(Event)"}) + " $Troupe.idempotency(readOnly)"}};
    std::string body;
    for (const auto& method : methods)
      body += "  " + method[0] + " @? " + method[1] + " -> " + method[2] + ";\n";
    text_ += "interface Service $Troupe.service(\"" + options_.service_name + "\") {\n" +
             assign_ordinals(body) + "}\n";
  }

  troupe::random_source& random_;
  const schema_options& options_;
  std::string text_;
  std::size_t name_count_ = 0;
  std::vector<type_text> enums_;
  std::vector<field_text> struct_fields_[struct_count];  // Excludes the fields of groups and unions.
  std::vector<std::string> scope_types_;  // The types that only the generic struct being written can use.
};

}  // namespace

troupe::reflection::interface_view compile_service(const std::string& text, const std::string& name,
                                                   const std::map<std::string, std::string>& siblings) {
  auto files = siblings;
  files["service.capnp"] = text;
  const auto directory = kj::newInMemoryDirectory(kj::nullClock());
  for (const auto& [file_name, content] : files)
    directory->openFile(kj::Path(file_name.c_str()), kj::WriteMode::CREATE)->writeAll(content.c_str());
  const auto disk = kj::newDiskFilesystem();
  const auto open = [&](const char* path) {
    return disk->getRoot().openSubdir(kj::Path(nullptr).eval(path));
  };
  const auto troupe_schemas = open(TROUPE_IDL_DIR);
  const auto capnp_schemas = open(CAPNP_INCLUDE_DIRECTORY);
  const kj::ReadableDirectory* const import_path[] = {troupe_schemas.get(), capnp_schemas.get()};
  try {
    const capnp::SchemaParser parser;
    const auto file = parser.parseFromDirectory(*directory, kj::Path("service.capnp"),
                                                kj::arrayPtr(import_path, std::size(import_path)));
    auto view = troupe::reflection::interface_view::load(name, file.getNested("Service").asInterface());
    if (!view) throw std::runtime_error(view.error().message + "\n" + text);
    return *std::move(view);
  } catch (const kj::Exception& failure) {
    throw std::runtime_error("line " + std::to_string(failure.getLine()) + ": " +
                             failure.getDescription().cStr() + "\n" + text);
  }
}

service generate_service(std::uint64_t seed, const schema_options& options) {
  troupe::random_source random(seed);
  for (;;) {
    const auto text = schema_writer(random, options).write();
    try {
      return {text, compile_service(text, options.service_name)};
    } catch (const std::runtime_error& failure) {
      // The compiler rejects a few valid layouts of nested unions, which its old versions compiled
      // incorrectly.
      if (std::string_view(failure.what()).find("issues/344") == std::string_view::npos) throw;
    }
  }
}

}  // namespace random_schema
