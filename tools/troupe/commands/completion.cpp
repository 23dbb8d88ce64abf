// `troupe completion` implements shell tab completion. The shell scripts pass the partially typed command
// line to `troupe completion --line`, which prints the candidates. If there are none, the shell completes
// file names.
#include <cstdio>
#include <map>
#include <memory>

#include "../command_line.hpp"
#include "../command_tree.hpp"
#include "../local_clusters.hpp"

namespace troupe::command {

namespace {

const std::map<std::string, const char*> completion_scripts = {{"bash", R"sh(_troupe() {
  mapfile -t COMPREPLY < <(troupe completion --line "${COMP_LINE:0:COMP_POINT}" 2>/dev/null | cut -f1)
}
complete -o default -F _troupe troupe
)sh"},
                                                               {"zsh", R"sh(#compdef troupe
local -a candidates=(${(f)"$(troupe completion --line "${words[1,CURRENT]}" 2>/dev/null | tr '\t' :)"})
_describe troupe candidates || _files
)sh"},
                                                               {"fish", R"sh(function __troupe_complete
  troupe completion --line (commandline -cp | string join ' ') 2>/dev/null | grep .
end
complete -c troupe -n '__troupe_complete >/dev/null' -f -a '(__troupe_complete)'
)sh"}};

/// Maps each completion candidate to its description.
using completions = std::map<std::string, std::string>;

/// Parses a partially typed command line word by word, tracking the current subcommand and the argument that
/// it expects next.
class partial_command_line {
 public:
  explicit partial_command_line(const CLI::App& command) : command_(&command) {}

  void consume_word(const std::string& word) {
    if (std::exchange(pending_option_, nullptr) != nullptr) return;
    if (word.starts_with("-")) {
      for (const auto* const option : named_options())
        if (option->check_name(word) && takes_value(*option)) pending_option_ = option;
      return;
    }
    ++positional_count_;
    for (const auto* const subcommand : visible_commands(*command_))
      if (subcommand->check_name(word)) *this = partial_command_line(*subcommand);
  }

  /// Returns the completion candidates for the word being typed. `prefix`, the part typed so far, only
  /// selects between option names and other words; the caller must drop candidates that do not start with it.
  completions next_candidates(const std::string& prefix) const {
    if (pending_option_ != nullptr) return option_values(*pending_option_);
    completions candidates;
    if (prefix.starts_with("-")) {
      for (const auto* const option : named_options())
        candidates.emplace(option->get_name(), option->get_description());
      return candidates;
    }
    const bool may_be_subcommand = positional_count_ == 0 && !visible_commands(*command_).empty();
    int position = positional_count_;
    for (const auto* const option : visible_options(*command_)) {
      if (option->get_positional()) position -= option->get_items_expected_max();
      if (position < 0 && !may_be_subcommand) return option_values(*option);
    }
    for (const auto* const subcommand : visible_commands(*command_))
      candidates.emplace(subcommand->get_name(), subcommand->get_description());
    return candidates;
  }

 private:
  std::vector<const CLI::Option*> named_options() const {
    std::vector<const CLI::Option*> options;
    for (const auto* app = command_; app != nullptr;
         app = app->get_fallthrough() ? app->get_parent() : nullptr)
      for (const auto* const option : visible_options(*app))
        if (option->nonpositional()) options.push_back(option);
    return options;
  }

  /// Returns the values to suggest for `option`: its enumerated choices, or the local cluster's node names if
  /// it takes a node. Never contacts a node, because completion must not block on the network.
  static completions option_values(const CLI::Option& option) {
    completions candidates;
    const auto type = option.get_type_name();  // For an enumerated option, this is like "TEXT:{new,install}".
    if (const auto brace = type.find('{'); brace != std::string::npos)
      for (const auto& choice : CLI::detail::split(type.substr(brace + 1, type.find('}') - brace - 1), ','))
        candidates.emplace(choice, "");
    else if (type.starts_with("NODE") || option.get_name(true).starts_with("NODE"))
      for (const auto& node : open_local_cluster({}).nodes()) candidates.emplace(node.name, "");
    return candidates;
  }

  const CLI::App* command_;
  const CLI::Option* pending_option_ = nullptr;  // The option that expects a value next, if any.
  int positional_count_ = 0;                     // Positional arguments seen after the command name.
};

void print_completions(const CLI::App& command, const std::string& line) {
  const auto last_word_start = line.rfind(' ') + 1;
  const auto words = CLI::detail::split_up(line.substr(0, last_word_start));
  const auto prefix = line.substr(last_word_start);
  partial_command_line parser(command);
  for (std::size_t i = 1; i < words.size(); ++i) parser.consume_word(words[i]);
  for (const auto& [word, description] : parser.next_candidates(prefix))
    if (word.starts_with(prefix))
      std::printf("%s\t%s\n", word.c_str(), description.substr(0, description.find('\n')).c_str());
}

}  // namespace

void add_completion_command(command_line& cli) {
  const auto shell = std::make_shared<std::string>("bash");
  const auto line = std::make_shared<std::string>();
  auto* command = cli.add_command("completion", "Print a shell completion script for bash, zsh or fish",
                                  "  source <(troupe completion bash)\n"
                                  "  troupe completion zsh >$fpath[1]/_troupe\n"
                                  "  troupe completion fish | source\n",
                                  [&app = cli.app, shell, line] {
                                    if (!line->empty()) return print_completions(app, *line);
                                    std::fputs(completion_scripts.at(*shell), stdout);
                                  });
  command->add_option("SHELL", *shell, "shell to print the script for (default: bash)")
      ->check(CLI::IsMember(completion_scripts));
  command->add_option("--line", *line, "print the completions for this command line (used by the scripts)");
}

}  // namespace troupe::command
