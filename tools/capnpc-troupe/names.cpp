#include "names.hpp"

#include <algorithm>
#include <array>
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
constexpr std::array<std::string_view, 10> macros = {"alloca", "assert", "errno", "linux",  "offsetof",
                                                     "setjmp", "stderr", "stdin", "stdout", "unix"};
static_assert(std::is_sorted(macros.begin(), macros.end()));

bool contains_name(std::span<const std::string_view> sorted, std::string_view name) {
  return std::binary_search(sorted.begin(), sorted.end(), name);
}

}  // namespace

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
  const auto namespace_name = cpp_namespace(id);
  return namespace_name.empty() ? "" : "::" + namespace_name;
}

std::string node_names::cpp_namespace(std::uint64_t file) const {
  return std::string(wire::text_annotation(node(file).getAnnotations(), cxx_namespace_id).value_or(""));
}

}  // namespace troupe::capnpc
