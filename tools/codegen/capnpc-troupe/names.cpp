#include "names.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <span>

namespace troupe::capnpc {

namespace {

// The C++20 keywords, sorted. capnpc-c++ escapes only the C++11 keywords, but the generated C++20 code must
// avoid the newer ones too.
constexpr std::array<std::string_view, 92> keywords = {
    "alignas",     "alignof",  "and",        "and_eq",    "asm",       "auto",         "bitand",
    "bitor",       "bool",     "break",      "case",      "catch",     "char",         "char16_t",
    "char32_t",    "char8_t",  "class",      "co_await",  "co_return", "co_yield",     "compl",
    "concept",     "const",    "const_cast", "consteval", "constexpr", "constinit",    "continue",
    "decltype",    "default",  "delete",     "do",        "double",    "dynamic_cast", "else",
    "enum",        "explicit", "export",     "extern",    "false",     "float",        "for",
    "friend",      "goto",     "if",         "inline",    "int",       "long",         "mutable",
    "namespace",   "new",      "noexcept",   "not",       "not_eq",    "nullptr",      "operator",
    "or",          "or_eq",    "private",    "protected", "public",    "register",     "reinterpret_cast",
    "requires",    "return",   "short",      "signed",    "sizeof",    "static",       "static_assert",
    "static_cast", "struct",   "switch",     "template",  "this",      "thread_local", "throw",
    "true",        "try",      "typedef",    "typeid",    "typename",  "union",        "unsigned",
    "using",       "virtual",  "void",       "volatile",  "wchar_t",   "while",        "xor",
    "xor_eq"};
static_assert(std::is_sorted(keywords.begin(), keywords.end()));

// Common macros (from <cerrno>, <cstdio>, <cassert> and others) that are also valid schema names, sorted. For
// example, a parameter named `errno` would expand to a function call.
constexpr std::array<std::string_view, 19> macros = {
    "alloca", "assert",  "errno",  "h_addr",    "linux",    "offsetof", "sa_handler",
    "setjmp", "si_addr", "si_pid", "si_status", "st_atime", "st_ctime", "st_mtime",
    "stderr", "stdin",   "stdout", "typeof",    "unix"};
static_assert(std::is_sorted(macros.begin(), macros.end()));

bool contains_name(std::span<const std::string_view> sorted, std::string_view name) {
  return std::binary_search(sorted.begin(), sorted.end(), name);
}

bool is_upper(char character) { return character >= 'A' && character <= 'Z'; }
bool is_lower(char character) { return character >= 'a' && character <= 'z'; }

std::string declared_namespace(schema::Node::Reader file) {
  auto declared = wire::text_annotation(file.getAnnotations(), cxx_namespace_id).value_or("");
  if (!is_imported(file)) return std::string(declared);
  std::string escaped;  // A package can contain a keyword, as in "shop.public.v1".
  for (auto end = declared.find("::"); end != std::string_view::npos; end = declared.find("::")) {
    escaped += safe_identifier(declared.substr(0, end)) + "::";
    declared.remove_prefix(end + 2);
  }
  return escaped + safe_identifier(declared);
}

}  // namespace

std::string snake_case(std::string_view name) {
  std::string text;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const bool starts_word = i > 0 && is_upper(name[i]) && name[i - 1] != '_' &&
                             (!is_upper(name[i - 1]) || (i + 1 < name.size() && is_lower(name[i + 1])));
    if (starts_word) text += '_';
    text += is_upper(name[i]) ? static_cast<char>(name[i] - 'A' + 'a') : name[i];
  }
  return text;
}

std::string hex(std::uint64_t value) {
  char text[24];
  std::snprintf(text, sizeof text, "0x%016llxULL", static_cast<unsigned long long>(value));
  return text;
}

bool is_imported(schema::Node::Reader file) {
  return wire::find_annotation(file.getAnnotations(), wire::proto_name_annotation.id).has_value();
}

bool is_uncommitted(schema::Node::Reader file) {
  return wire::find_annotation(file.getAnnotations(), wire::proto_uncommitted_annotation.id).has_value();
}

bool has_values(schema::Node::Reader file) {
  return !wire::find_annotation(file.getAnnotations(), wire::zero_copy_only_annotation.id) &&
         !(declared_namespace(file) + "::").starts_with("capnp::");
}

std::string capnp_namespace(schema::Node::Reader file) {
  auto declared = declared_namespace(file);
  if (!has_values(file)) return declared;
  return declared.empty() ? "zero_copy" : declared + "::zero_copy";
}

std::string title_case(std::string_view name) {
  std::string title(name);
  if (!title.empty() && title[0] >= 'a' && title[0] <= 'z') title[0] = static_cast<char>(title[0] - 32);
  return title;
}

std::string safe_identifier(std::string_view name) {
  std::string identifier(name);
  if (contains_name(keywords, name) || contains_name(macros, name)) identifier += '_';
  return identifier;
}

std::uint64_t node_names::file_of(std::uint64_t id) const {
  for (auto current = node(id);; current = node(current.getScopeId())) {
    if (current.isFile()) return current.getId();
    if (current.getScopeId() == 0) return 0;
  }
}

std::string node_names::path(std::uint64_t id) const {
  const auto declaration = node(id);
  std::string local_name =
      declaration.getDisplayName().slice(declaration.getDisplayNamePrefixLength()).cStr();
  if (declaration.getScopeId() == 0 || node(declaration.getScopeId()).isFile()) return local_name;
  return path(declaration.getScopeId()) + "." + local_name;
}

std::string node_names::unqualified(std::uint64_t id) const {
  const auto declaration = node(id);
  const auto renamed = wire::text_annotation(declaration.getAnnotations(), cxx_name_id);
  return renamed ? std::string(*renamed)
                 : declaration.getDisplayName().slice(declaration.getDisplayNamePrefixLength()).cStr();
}

std::string node_names::joined(std::uint64_t id) const {
  const auto scope = node(id).getScopeId();
  return (node(scope).isFile() ? std::string() : joined(scope)) + unqualified(id);
}

std::string node_names::qualified(std::uint64_t id) const {
  const auto declaration = node(id);
  if (!declaration.isFile()) return qualified(declaration.getScopeId()) + "::" + unqualified(id);
  const auto namespace_name = capnp_namespace(declaration);
  return namespace_name.empty() ? "" : "::" + namespace_name;
}

std::string node_names::value_namespace(std::uint64_t file) const {
  auto declared = declared_namespace(node(file));
  if (!is_imported(node(file))) return declared;
  return declared + (declared.empty() ? "" : "::") + std::string(imported_namespace);
}

std::vector<std::uint64_t> node_names::lineage(std::uint64_t id) const {
  std::vector<std::uint64_t> ids;
  const auto append = [&](const auto& self, std::uint64_t next) -> void {
    if (std::ranges::count(ids, next) > 0) return;
    ids.push_back(next);
    for (const auto superclass : node(next).getInterface().getSuperclasses()) self(self, superclass.getId());
  };
  append(append, id);
  return ids;
}

}  // namespace troupe::capnpc
