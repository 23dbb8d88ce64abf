#include "git_revision.hpp"

#include <cstdio>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

namespace troupe::idl_check {

namespace {

namespace fs = std::filesystem;

std::string shell_quote(const std::string& text) {
  std::string quoted = "'";
  for (const char character : text) quoted += character == '\'' ? "'\\''" : std::string(1, character);
  return quoted + "'";
}

/// Runs git in `directory` and returns its stdout, or nullopt if git fails.
std::optional<std::string> run_git(const fs::path& directory, const std::string& subcommand,
                                   const std::string& object) {
  const auto command =
      "git -C " + shell_quote(directory) + " " + subcommand + " " + shell_quote(object) + " 2>/dev/null";
  std::FILE* const output = ::popen(command.c_str(), "r");
  if (output == nullptr) return std::nullopt;
  std::string text;
  for (int next = 0; (next = std::fgetc(output)) != EOF;) text += static_cast<char>(next);
  return ::pclose(output) == 0 ? std::optional(std::move(text)) : std::nullopt;
}

/// Returns the schema files that exist in `commit`, in the same directories as `files`, but no longer exist
/// on disk.
std::set<fs::path> find_deleted_schemas(const std::vector<fs::path>& files, const std::string& commit) {
  std::set<fs::path> deleted;
  for (const auto& sibling : files) {
    std::istringstream names(
        run_git(fs::absolute(sibling).parent_path(), "ls-tree -z --name-only", commit).value_or(""));
    for (std::string name; std::getline(names, name, '\0');)
      if (const auto file = sibling.parent_path() / name;
          file.extension() == sibling.extension() && !fs::exists(file))
        deleted.insert(file);
  }
  return deleted;
}

}  // namespace

result<release> read_release_at(const std::string& revision, std::vector<fs::path> files,
                                idl::schema_source source) {
  const auto first_file = files.front();
  const auto directory = fs::absolute(first_file).parent_path();
  auto commit = run_git(directory, "rev-parse --verify --end-of-options", revision + "^{commit}");
  if (!commit || !commit->ends_with('\n'))
    return error{code::not_found, "cannot find commit '" + revision + "' in " + directory.string() +
                                      "; check that git is installed and that the commit has been fetched"};
  commit->pop_back();
  const auto read_committed = [directory, commit = *commit](const fs::path& file) {
    std::error_code ignored;
    return run_git(directory, "cat-file blob",
                   commit + ":./" + fs::relative(fs::absolute(file), directory, ignored).string());
  };
  for (const auto& file : find_deleted_schemas(files, *commit)) files.push_back(file);
  std::erase_if(files, [&](const auto& file) { return !read_committed(file); });
  if (files.empty())
    return error{code::not_found, revision + " does not contain " + first_file.string() +
                                      "; if the file has moved, pass a copy of the old file to --against"};
  source.read_file = [read_committed](const fs::path& file) {
    const auto text = read_committed(file);
    return text ? text : idl::read_from_disk(file);
  };
  auto parsed = read_release(files, source);
  if (!parsed) return error{parsed.error().code, revision + ":" + parsed.error().message};
  return parsed;
}

}  // namespace troupe::idl_check
