#include "schema_parser.hpp"

#include <fstream>
#include <iterator>

#include "wire/kj_errors.hpp"

namespace troupe::idl {

namespace fs = std::filesystem;

namespace {

/// The import path and the text of each built-in schema.
constexpr std::pair<const char*, const char*> built_in_schemas[] = {
#include "schemas.inc"
};

/// Returns the directory into which the schema `file` was imported, or nullopt if it was not imported.
std::optional<fs::path> import_root_of(const fs::path& file, std::string_view text) {
  const auto proto = imported_from(text);
  if (!proto) return std::nullopt;
  auto root = file.parent_path();
  for (const char character : *proto)
    if (character == '/') root /= "..";
  return root.lexically_normal();
}

}  // namespace

std::optional<std::string_view> imported_from(std::string_view text) {
  constexpr std::string_view annotation = "\n$Proto.name(\"";
  const auto start = text.find(annotation);
  if (start == std::string_view::npos) return std::nullopt;
  text.remove_prefix(start + annotation.size());
  return text.substr(0, text.find('"'));
}

class schema_parser::source_file final : public capnp::SchemaFile {
 public:
  source_file(schema_parser& owner, const fs::path& path, std::string text)
      : owner_(owner), display_path_(path.lexically_normal()), text_(std::move(text)) {
    std::error_code ignored;
    canonical_path_ = fs::weakly_canonical(fs::absolute(path, ignored), ignored);
    if (canonical_path_.empty()) canonical_path_ = display_path_;
  }

  kj::StringPtr getDisplayName() const override { return display_path_.c_str(); }
  kj::Array<const char> readContent() const override { return kj::heapArray(text_.data(), text_.size()); }

  kj::Maybe<kj::Own<SchemaFile>> import(kj::StringPtr path) const override {
    const fs::path import_path = path.cStr();
    auto directories = import_path.is_absolute() ? owner_.source_.import_directories
                                                 : std::vector{display_path_.parent_path()};
    if (const auto root = import_root_of(display_path_, text_); root && import_path.is_absolute())
      directories.insert(directories.begin(), *root);
    for (const auto& directory : directories) {
      const auto file = (directory / import_path.relative_path()).lexically_normal();
      if (auto text = owner_.source_.read_file(file)) return make_import(file, std::move(*text));
    }
    if (!import_path.is_absolute()) return nullptr;
    if (auto text = read_built_in(import_path)) return make_import(import_path, std::move(*text));
    return nullptr;
  }

  bool operator==(const SchemaFile& other) const override {
    return canonical_path_ == static_cast<const source_file&>(other).canonical_path_;
  }
  bool operator!=(const SchemaFile& other) const override { return !operator==(other); }
  std::size_t hashCode() const override { return fs::hash_value(canonical_path_); }

  void reportError(SourcePos start, SourcePos, kj::StringPtr message) const override {
    if (owner_.first_error_.empty())
      owner_.first_error_ =
          kj::str(display_path_.c_str(), ":", start.line + 1, ":", start.column + 1, ": ", message).cStr();
  }

 private:
  kj::Own<SchemaFile> make_import(const fs::path& path, std::string text) const {
    return kj::heap<source_file>(owner_, path, std::move(text));
  }

  schema_parser& owner_;
  fs::path display_path_;
  fs::path canonical_path_;
  std::string text_;
};

std::optional<std::string> read_from_disk(const fs::path& file) {
  std::error_code ignored;
  if (!fs::is_regular_file(file, ignored)) return std::nullopt;
  std::ifstream stream(file, std::ios::binary);
  if (!stream) return std::nullopt;
  return std::string(std::istreambuf_iterator<char>(stream), {});
}

std::optional<std::string> read_built_in(const fs::path& import_path) {
  for (const auto& [name, text] : built_in_schemas)
    if (import_path == name) return text;
  return read_from_disk(CAPNP_SCHEMAS / import_path.relative_path());
}

result<capnp::ParsedSchema> schema_parser::parse(const fs::path& file) {
  auto text = source_.read_file(file);
  if (!text) return error{code::invalid_argument, file.string() + " is not a readable file"};
  capnp::ParsedSchema parsed;
  const auto outcome = wire::catch_kj_errors(file.string(), [&] {
    parsed = parser_.parseFile(kj::heap<source_file>(*this, file, *std::move(text)));
  });
  if (!first_error_.empty()) return error{code::invalid_argument, first_error_};
  if (!outcome) return outcome.error();
  return parsed;
}

}  // namespace troupe::idl
