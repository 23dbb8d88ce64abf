// troupe-import-proto: imports .proto files for troupe_add_idl. Unlike `troupe idl import`, it needs nothing
// else of Troupe, and never changes a previous schema.
//
//   troupe-import-proto --out DIR [-I DIR]... [--write NAME]... [--expose] [--idempotent PATTERN]...
//   [--timeout DURATION] FILE...
//
// It writes only the schemas of the files that --write names, by their names in an `import` statement.
#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include "import.hpp"

namespace {

using namespace troupe;

struct arguments {
  std::vector<std::filesystem::path> files;
  std::vector<std::string> written;
  std::string output_directory;
  idl::schema_source source;
  idl::import_options options;
  std::string command = "troupe idl import";  // the command that does the same for the user
};

result<arguments> parse_arguments(const std::vector<std::string>& words) {
  arguments parsed;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const auto& word = words[i];
    const bool has_value = word.starts_with('-') && word != "--expose" && i + 1 < words.size();
    const auto value = has_value ? words[++i] : "";
    if (word != "--out" && word != "--write")
      parsed.command += " " + word + (has_value ? " '" + value + "'" : "");
    if (word == "--out")
      parsed.output_directory = value;
    else if (word == "--write")
      parsed.written.push_back(value);
    else if (word == "-I")
      parsed.source.import_directories.emplace_back(value);
    else if (word == "--expose")
      parsed.options.expose = true;
    else if (word == "--idempotent")
      parsed.options.idempotent.push_back(value);
    else if (word != "--timeout")
      parsed.files.emplace_back(word);
    else if (const auto timeout = parse_duration(value))
      parsed.options.timeout = *timeout;
    else
      return timeout.error();
  }
  if (parsed.output_directory.empty())
    return error{code::invalid_argument, "this program is run by troupe_add_idl; use `troupe idl import`"};
  return parsed;
}

result<void> run(const arguments& given) {
  const auto protos = idl::parse_protos(given.files, given.source, given.written);
  if (!protos) return protos.error();
  const auto imported = idl::import_protos(*protos, given.options);
  if (!imported) return imported.error();
  for (const auto& file : imported->files)
    if (const auto& directory = file.previous_directory; directory && !idl::is_up_to_date(file, *directory))
      return error{code::failed_precondition, (*directory / file.path).string() + " is out of date; run\n  " +
                                                  given.command + " --out '" + directory->string() + "'"};
  for (auto file : imported->files) {
    if (std::ranges::count(given.written, file.proto_name) == 0) continue;
    // The well-known types never change.
    if (!file.previous_directory && file.path.extension() == ".capnp" &&
        !file.proto_name.starts_with("google/protobuf/"))
      file.content += "$Proto.uncommitted;\n";
    if (auto written = idl::write_file(file, given.output_directory); !written) return written;
  }
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  const auto given = parse_arguments({argv + 1, argv + argc});
  const auto outcome = given ? run(*given) : given.error();
  if (!outcome) std::fprintf(stderr, "troupe_add_idl: %s\n", outcome.error().message.c_str());
  return outcome ? 0 : 1;
}
