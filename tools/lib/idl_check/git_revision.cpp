#include "git_revision.hpp"

#include <cstdio>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

namespace troupe::idl_check {

namespace {

namespace fs = std::filesystem;

std::string shell_word(const std::string& text) {
  std::string word = "'";
  for (const char each : text) word += each == '\'' ? "'\\''" : std::string(1, each);
  return word + "'";
}

/// What it prints; nothing where it fails.
std::optional<std::string> ask_git(const fs::path& in, const std::string& subcommand,
                                   const std::string& object) {
  const auto line = "git -C " + shell_word(in) + " " + subcommand + " " + shell_word(object) + " 2>/dev/null";
  std::FILE* const output = ::popen(line.c_str(), "r");
  if (output == nullptr) return std::nullopt;
  std::string text;
  for (int next = 0; (next = std::fgetc(output)) != EOF;) text += static_cast<char>(next);
  return ::pclose(output) == 0 ? std::optional(std::move(text)) : std::nullopt;
}

/// The schemas that the commit has in their folders, and that are not there any more.
std::set<fs::path> deleted_beside(const std::vector<fs::path>& files, const std::string& commit) {
  std::set<fs::path> deleted;
  for (const auto& each : files) {
    std::istringstream names(
        ask_git(fs::absolute(each).parent_path(), "ls-tree -z --name-only", commit).value_or(""));
    for (std::string name; std::getline(names, name, '\0');)
      if (const auto file = each.parent_path() / name; name.ends_with(".capnp") && !fs::exists(file))
        deleted.insert(file);
  }
  return deleted;
}

}  // namespace

result<release> read_release_at(const std::string& revision, std::vector<fs::path> files,
                                schema_source from) {
  const auto first = files.front();
  const auto folder = fs::absolute(first).parent_path();
  auto commit = ask_git(folder, "rev-parse --verify --end-of-options", revision + "^{commit}");
  if (!commit || !commit->ends_with('\n'))
    return error{code::not_found, "git knows no commit '" + revision + "' in " + folder.string() +
                                      ": check that git is installed, and that the commit is fetched"};
  commit->pop_back();
  const auto committed = [folder, commit = *commit](const fs::path& file) {
    std::error_code ignored;
    return ask_git(folder, "cat-file blob",
                   commit + ":./" + fs::relative(fs::absolute(file), folder, ignored).string());
  };
  for (const auto& each : deleted_beside(files, *commit)) files.push_back(each);
  std::erase_if(files, [&](const auto& each) { return !committed(each); });
  if (files.empty())
    return error{code::not_found, revision + " has no " + first.string() +
                                      ": if it was moved since, name a copy of the old file by --against"};
  from.text_of = [committed](const fs::path& file) {
    const auto text = committed(file);
    return text ? text : text_on_disk(file);
  };
  auto read = read_release(files, std::move(from));
  if (!read) return error{read.error().code, revision + ":" + read.error().message};
  return read;
}

}  // namespace troupe::idl_check
