#include "release.hpp"

#include <fstream>
#include <iterator>
#include <utility>

#include <capnp/schema-parser.h>

#include <troupe/detail/wire/kj_errors.hpp>

#include "wire/annotations.hpp"

namespace troupe::idl_check {

namespace {

namespace fs = std::filesystem;

constexpr const char* annotations_path = "/troupe/annotations.capnp";
constexpr const char* annotations_text =
#include "annotations.inc"
    ;

struct parsing {
  schema_source source;
  std::string first_mistake;
  capnp::SchemaParser parser;
};

class source_file final : public capnp::SchemaFile {
 public:
  source_file(parsing& in, const fs::path& path, std::string text)
      : in_(in), shown_(path.lexically_normal()), text_(std::move(text)) {
    std::error_code ignored;
    whole_ = fs::weakly_canonical(fs::current_path() / path, ignored);
  }

  kj::StringPtr getDisplayName() const override { return shown_.c_str(); }
  kj::Array<const char> readContent() const override { return kj::heapArray(text_.data(), text_.size()); }

  kj::Maybe<kj::Own<SchemaFile>> import(kj::StringPtr path) const override {
    const fs::path wanted = path.cStr();
    const auto folders = wanted.is_absolute() ? in_.source.import_folders : std::vector{shown_.parent_path()};
    for (const auto& folder : folders) {
      const auto file = folder / wanted.relative_path();
      if (auto text = in_.source.text_of(file)) return beside(file, std::move(*text));
    }
    if (path == annotations_path) return beside(annotations_path, annotations_text);
    const auto installed = CAPNP_SCHEMAS / wanted.relative_path();
    if (auto text = text_on_disk(installed); text && wanted.is_absolute())
      return beside(installed, std::move(*text));
    return nullptr;
  }

  bool operator==(const SchemaFile& other) const override {
    return whole_ == static_cast<const source_file&>(other).whole_;
  }
  bool operator!=(const SchemaFile& other) const override { return !operator==(other); }
  std::size_t hashCode() const override { return fs::hash_value(whole_); }

  void reportError(SourcePos start, SourcePos, kj::StringPtr message) const override {
    if (in_.first_mistake.empty())
      in_.first_mistake =
          kj::str(shown_.c_str(), ":", start.line + 1, ":", start.column + 1, ": ", message).cStr();
  }

 private:
  kj::Own<SchemaFile> beside(const fs::path& path, std::string text) const {
    return kj::heap<source_file>(in_, path, std::move(text));
  }

  parsing& in_;
  fs::path shown_;
  fs::path whole_;
  std::string text_;
};

void collect_nested(capnp::ParsedSchema scope, parsing& in, release& into) {
  for (const auto nested : scope.getAllNested()) {
    const auto proto = nested.getProto();
    if (proto.isStruct()) into.structs.push_back(nested.asStruct());
    if (const auto name = wire::text_annotation(proto.getAnnotations(), wire::service_annotation.id)) {
      if (auto loaded = reflection::interface_view::load(std::string(*name), nested.asInterface()))
        into.services.push_back(std::move(*loaded));
      else
        in.first_mistake = loaded.error().message;
    }
    collect_nested(nested, in, into);
  }
}

}  // namespace

std::optional<std::string> text_on_disk(const fs::path& file) {
  std::error_code ignored;
  if (!fs::is_regular_file(file, ignored)) return std::nullopt;
  std::ifstream stream(file, std::ios::binary);
  if (!stream) return std::nullopt;
  return std::string(std::istreambuf_iterator<char>(stream), {});
}

result<release> read_release(const std::vector<fs::path>& files, schema_source from) {
  const auto in = std::make_shared<parsing>();
  in->source = std::move(from);
  release made{.parser = in};
  for (const auto& file : files) {
    const auto text = in->source.text_of(file);
    if (!text) return error{code::invalid_argument, file.string() + " is no file that can be read"};
    const auto read = wire::catching_kj(file.string(), [&] {
      const auto parsed = in->parser.parseFile(kj::heap<source_file>(*in, file, *text));
      if (in->first_mistake.empty()) collect_nested(parsed, *in, made);
    });
    if (!in->first_mistake.empty()) return error{code::invalid_argument, in->first_mistake};
    if (!read) return read.error();
  }
  return made;
}

}  // namespace troupe::idl_check
