// `troupe docs` lists, prints and searches the documentation that is installed with the executable.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "../output.hpp"
#include "base/did_you_mean.hpp"

namespace troupe::command {

namespace {

/// The part of a page from one heading to the next.
struct docs_section {
  std::string name;  // "PAGE#HEADING", or just "PAGE" for the first section.
  std::string title;
  std::string text;
};

/// Lower-cases `text` and joins its words with '-', so that a search for "Drain timeout" finds
/// `drain_timeout`.
std::string docs_slug(const std::string& text) {
  std::string slug;
  for (const char c : CLI::detail::to_lower(text))
    if (std::isalnum(static_cast<unsigned char>(c)) != 0)
      slug += c;
    else if (!slug.empty() && !slug.ends_with('-'))
      slug += '-';
  if (slug.ends_with('-')) slug.pop_back();
  return slug;
}

void read_docs_page(const std::string& page, std::istream&& lines, std::vector<docs_section>& sections) {
  bool is_first = true;
  bool in_code_block = false;
  for (std::string line; std::getline(lines, line); is_first = false) {
    if (line.starts_with("```")) in_code_block = !in_code_block;
    if (is_first || (!in_code_block && line.starts_with("##"))) {
      const auto title = line.substr(line.find(' ') + 1);
      sections.push_back({is_first ? page : page + "#" + docs_slug(title), title, ""});
    }
    sections.back().text += line + "\n";
  }
}

std::vector<docs_section> read_docs() {
  namespace fs = std::filesystem;
  const auto directory = fs::read_symlink("/proc/self/exe").parent_path().parent_path() / "share/troupe/docs";
  if (!fs::is_directory(directory))
    throw command_error(exit_not_found,
                        "the documentation directory " + directory.string() +
                            " does not exist; install Troupe instead of copying only the executable");
  std::map<std::string, fs::path> pages;
  for (const fs::path& file : fs::recursive_directory_iterator(directory))
    if (file.extension() == ".md")
      pages.emplace(file.lexically_relative(directory).replace_extension(), file);
  std::vector<docs_section> sections;
  for (const auto& [page, file] : pages) read_docs_page(page, std::ifstream(file), sections);
  return sections;
}

/// Returns "retries#hedging" for "guides/retries#hedging".
std::string_view without_directory(std::string_view name) { return name.substr(name.rfind('/') + 1); }

/// Returns true if `name` is the name of `section` or of the page that contains it. `name` may omit the
/// page's directory, as in "retries" for "guides/retries".
bool is_selected_by(const docs_section& section, const std::string& name) {
  const auto matches = [&](std::string_view candidate) {
    return candidate == name || candidate.starts_with(name + "#");
  };
  return matches(section.name) || matches(without_directory(section.name));
}

/// Scores a section by how often `words` occur relative to its length, giving extra weight to matches in the
/// heading. Returns 0 unless the section contains every word.
double docs_relevance(const docs_section& section, const std::vector<std::string>& words) {
  constexpr double heading_weight = 10;
  constexpr double typical_length = 2000;
  const auto heading = "-" + docs_slug(section.name + " " + section.title);
  const auto text = heading + "-" + docs_slug(section.text);
  double score = 0;
  for (const auto& word : words) {
    const auto needle = "-" + docs_slug(word);  // The leading '-' anchors the match at the start of a word.
    if (needle == "-" || text.find(needle) == std::string::npos) return 0;
    for (auto position = text.find(needle); position != std::string::npos;
         position = text.find(needle, position + 1))
      score += position < heading.size() ? heading_weight : 1;
  }
  return score / (typical_length + static_cast<double>(text.size()));
}

/// Returns up to ten matching sections, best first. Throws `command_error` if no section matches.
std::vector<docs_section> search_docs(const std::vector<docs_section>& sections,
                                      const std::vector<std::string>& words) {
  std::multimap<double, const docs_section*, std::greater<>> ranked;
  for (const auto& section : sections) ranked.emplace(docs_relevance(section, words), &section);
  std::vector<docs_section> best;
  for (const auto& [relevance, section] : ranked)
    if (relevance > 0 && best.size() < 10) best.push_back(*section);
  if (!best.empty()) return best;
  std::vector<std::string_view> names;
  for (const auto& section : sections) names.push_back(without_directory(section.name));
  const auto query = join_strings(words, " ");
  throw command_error(exit_not_found, "no documentation matches '" + query +
                                          "' (run 'troupe docs' to list the pages)" +
                                          did_you_mean(query, names));
}

void list_docs(const common_options& common, const std::vector<docs_section>& sections) {
  auto list = nlohmann::ordered_json::array();
  table output({{"PAGE"}, {"TITLE"}});
  for (const auto& section : sections) {
    list.push_back({{"page", section.name}, {"title", section.title}});
    output.add_row({section.name, section.title});
  }
  if (common.format == format::json) return print_json(list);
  output.print();
  print_line("Run 'troupe docs PAGE' to print a page.");
}

void show_docs(const common_options& common, const std::vector<std::string>& words) {
  auto sections = read_docs();
  if (words.empty()) {
    std::erase_if(sections, [](const auto& section) { return section.name.find('#') != std::string::npos; });
    return list_docs(common, sections);
  }
  const auto name = join_strings(words, "-");
  std::string text;
  for (const auto& section : sections)
    if (is_selected_by(section, name)) text += section.text;
  if (text.empty()) return list_docs(common, search_docs(sections, words));
  if (common.format == format::json) return print_json({{"page", name}, {"text", text}});
  std::fputs(text.c_str(), stdout);
}

}  // namespace

void add_docs_command(command_line& cli) {
  const auto words = std::make_shared<std::vector<std::string>>();
  auto* command =
      cli.add_command("docs", "Search and read the documentation offline",
                      "  # List all pages\n"
                      "  troupe docs\n\n"
                      "  # Read a page\n"
                      "  troupe docs retries | less\n\n"
                      "  # List the sections that contain all of these words, best match first\n"
                      "  troupe docs stolen key\n\n"
                      "To print one section, pass its name as shown in the search results: 'PAGE#HEADING'.\n",
                      [&common = cli.common, words] { show_docs(common, *words); });
  command->add_option("WORD", *words, "page name, section name, or search terms");
}

}  // namespace troupe::command
