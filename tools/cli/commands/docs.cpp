// docs: the pages of framework/docs, which are installed with the command: lists them, prints one, or
// searches them.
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

/// From one heading to the next.
struct docs_section {
  std::string name;  // "security#changing-keys"; the first of a page has the page's
  std::string title;
  std::string text;
};

/// In lower case, with one '-' for whatever stands between words: so `drain_timeout` is found by "Drain
/// timeout".
std::string docs_slug(const std::string& text) {
  std::string slug;
  for (const char each : CLI::detail::to_lower(text))
    if (std::isalnum(static_cast<unsigned char>(each)) != 0)
      slug += each;
    else if (!slug.empty() && !slug.ends_with('-'))
      slug += '-';
  if (slug.ends_with('-')) slug.pop_back();
  return slug;
}

void read_docs_page(const std::string& page, std::istream&& lines, std::vector<docs_section>& into) {
  bool is_first = true;
  bool in_code = false;
  for (std::string line; std::getline(lines, line); is_first = false) {
    if (line.starts_with("```")) in_code = !in_code;
    if (is_first || (!in_code && line.starts_with("##"))) {
      const auto title = line.substr(line.find(' ') + 1);
      into.push_back({is_first ? page : page + "#" + docs_slug(title), title, ""});
    }
    into.back().text += line + "\n";
  }
}

std::vector<docs_section> read_docs() {
  namespace fs = std::filesystem;
  const auto folder = fs::read_symlink("/proc/self/exe").parent_path().parent_path() / "share/troupe/docs";
  if (!fs::is_directory(folder))
    throw stopped(nothing_there,
                  "there is no " + folder.string() + ": install Troupe, instead of copying the command");
  std::map<std::string, fs::path> pages;
  for (const fs::path& file : fs::recursive_directory_iterator(folder))
    if (file.extension() == ".md") pages.emplace(file.lexically_relative(folder).replace_extension(), file);
  std::vector<docs_section> all;
  for (const auto& [page, file] : pages) read_docs_page(page, std::ifstream(file), all);
  return all;
}

/// 0 unless it has all the words; else the more, the more of the section is about them.
double docs_relevance(const docs_section& section, const std::vector<std::string>& words) {
  constexpr double in_heading = 10;
  constexpr double usual_length = 2000;
  const auto heading = "-" + docs_slug(section.name + " " + section.title);
  const auto text = heading + "-" + docs_slug(section.text);
  double sum = 0;
  for (const auto& word : words) {
    const auto sought = "-" + docs_slug(word);  // the beginning of a word
    if (sought == "-" || text.find(sought) == std::string::npos) return 0;
    for (auto at = text.find(sought); at != std::string::npos; at = text.find(sought, at + 1))
      sum += at < heading.size() ? in_heading : 1;
  }
  return sum / (usual_length + static_cast<double>(text.size()));
}

/// The best ten.
std::vector<docs_section> search_docs(const std::vector<docs_section>& all,
                                      const std::vector<std::string>& words) {
  std::multimap<double, const docs_section*, std::greater<>> ranked;
  for (const auto& each : all) ranked.emplace(docs_relevance(each, words), &each);
  std::vector<docs_section> best;
  for (const auto& [relevance, section] : ranked)
    if (relevance > 0 && best.size() < 10) best.push_back(*section);
  if (!best.empty()) return best;
  std::vector<std::string_view> names;
  for (const auto& each : all) names.push_back(each.name);
  const auto asked = joined(words, " ");
  throw stopped(nothing_there,
                "no page speaks of '" + asked + "' (troupe docs lists them)" + did_you_mean(asked, names));
}

void list_docs(const common_options& common, const std::vector<docs_section>& sections) {
  auto list = nlohmann::ordered_json::array();
  table shown({{"PAGE"}, {"ABOUT"}});
  for (const auto& each : sections) {
    list.push_back({{"page", each.name}, {"title", each.title}});
    shown.add({each.name, each.title});
  }
  if (common.format == format::json) return print_json(list);
  shown.print();
  print_line("troupe docs PAGE prints one.");
}

void show_docs(const common_options& common, const std::vector<std::string>& words) {
  auto all = read_docs();
  if (words.empty()) {
    std::erase_if(all, [](const auto& each) { return each.name.find('#') != std::string::npos; });
    return list_docs(common, all);
  }
  const auto name = joined(words, "-");
  std::string text;
  for (const auto& each : all)
    if (each.name == name || each.name.starts_with(name + "#")) text += each.text;
  if (text.empty()) return list_docs(common, search_docs(all, words));
  if (common.format == format::json) return print_json({{"page", name}, {"text", text}});
  std::fputs(text.c_str(), stdout);
}

}  // namespace

void add_docs_command(command_line& to) {
  const auto words = std::make_shared<std::vector<std::string>>();
  auto* command = to.add_command(
      "docs", "Finds and prints pages of the documentation, without a network.",
      "  troupe docs                             the pages\n"
      "  troupe docs tutorial | less             one of them\n"
      "  troupe docs stolen key                  the sections that have these words, the best first\n"
      "  troupe docs 'security#changing-keys'    one of these\n",
      [&common = to.common, words] { show_docs(common, *words); });
  command->add_option("WORD", *words, "a page, a section, or what to look for");
}

}  // namespace troupe::command
