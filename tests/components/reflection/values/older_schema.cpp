#include "components/reflection/values/older_schema.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <sstream>
#include <vector>

#include "support/contains.hpp"

namespace {

/// One line of a schema. If it ends with a brace, `members` holds the lines up to the closing one.
struct declaration {
  std::string line;
  std::vector<declaration> members;
};

std::vector<declaration> parse_block(std::istream& input) {
  std::vector<declaration> block;
  for (std::string line; std::getline(input, line) && line.find_first_not_of(" }") != std::string::npos;)
    block.push_back({line, line.ends_with('{') ? parse_block(input) : std::vector<declaration>()});
  return block;
}

std::uint32_t ordinal_in(const std::string& text) {
  return static_cast<std::uint32_t>(std::stoul(text.substr(text.find('@') + 1)));
}

/// Returns the text of `source` with only the ordinals below `end`, which is empty if none is left. Returns
/// nothing if a member that must stay would be removed.
std::optional<std::string> truncate(const declaration& source, std::uint32_t end) {
  const auto& line = source.line;
  if (!line.ends_with('{')) {
    if (contains(line, "struct Nested") || ordinal_in(line) < end) return line + "\n";
    const bool names_struct = contains(line, "Struct") || contains(line, "Box") || contains(line, "Pair");
    return names_struct ? std::nullopt : std::optional<std::string>("");
  }
  std::string body;
  int kept = 0;
  for (const auto& member : source.members) {
    const auto text = truncate(member, end);
    if (!text) return std::nullopt;
    body += *text;
    kept += !text->empty();
  }
  if (kept == 1 && contains(line, "union")) return std::nullopt;
  return kept > 0 || line.starts_with("struct") ? line + "\n" + body + "}\n" : "";
}

std::string make_older_struct(const declaration& source, troupe::random_source& random) {
  for (auto end = random.below(8);; ++end)
    if (const auto text = truncate(source, end)) return *text;
}

/// `line` has the form "enum Name { first @1; second @0; }".
std::string make_older_enum(const std::string& line, const std::string& schema,
                            troupe::random_source& random) {
  const auto body_start = line.find('{') + 1;
  std::vector<std::string> enumerants;
  std::istringstream body(line.substr(body_start));
  for (std::string text; std::getline(body, text, ';') && contains(text, "@");) enumerants.push_back(text);

  auto end = 1 + random.below(static_cast<std::uint32_t>(enumerants.size()));
  for (const auto& enumerant : enumerants) {
    const auto name = enumerant.substr(1, enumerant.find(" @") - 1);
    if (schema.find(name) != schema.rfind(name)) end = std::max(end, ordinal_in(enumerant) + 1);
  }
  auto older = line.substr(0, body_start);
  for (const auto& enumerant : enumerants)
    if (ordinal_in(enumerant) < end) older += enumerant + ";";
  return older + " }\n";
}

}  // namespace

std::string make_older_schema(const std::string& schema, troupe::random_source& random) {
  std::istringstream input(schema);
  std::string older;
  for (const auto& top_level : parse_block(input)) {
    if (top_level.line.starts_with("enum"))
      older += make_older_enum(top_level.line, schema, random);
    else if (top_level.line.ends_with('{'))
      older += make_older_struct(top_level, random);
    else
      older += top_level.line + "\n";
  }
  return older;
}
