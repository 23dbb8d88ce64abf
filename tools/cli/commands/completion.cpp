// completion: what the tab key offers. A shell's script knows nothing: it hands the line to this subcommand,
// and offers files where nothing comes back.
#include <cstdio>
#include <map>
#include <memory>

#include "../command_tree.hpp"
#include "../processes.hpp"

namespace troupe::command {

namespace {

const std::map<std::string, const char*> completion_scripts = {{"bash", R"sh(_troupe() {
  mapfile -t COMPREPLY < <(troupe completion --line "${COMP_LINE:0:COMP_POINT}" 2>/dev/null | cut -f1)
}
complete -o default -F _troupe troupe
)sh"},
                                                               {"zsh", R"sh(#compdef troupe
local -a offers=(${(f)"$(troupe completion --line "${words[1,CURRENT]}" 2>/dev/null | tr '\t' :)"})
_describe troupe offers || _files
)sh"},
                                                               {"fish", R"sh(function __troupe_offers
  troupe completion --line (commandline -cp | string join ' ') 2>/dev/null | grep .
end
complete -c troupe -n '__troupe_offers >/dev/null' -f -a '(__troupe_offers)'
)sh"}};

/// Words, and what each means.
using completions = std::map<std::string, std::string>;

/// Where some words have led in the grammar.
class typed_line {
 public:
  explicit typed_line(const CLI::App& command) : command_(&command) {}

  void take(const std::string& word) {
    if (std::exchange(open_, nullptr) != nullptr) return;
    if (word.starts_with("-")) {
      for (const auto* const option : named_options())
        if (option->check_name(word) && takes_value(*option)) open_ = option;
      return;
    }
    ++placed_;
    for (const auto* const below : shown_commands(*command_))
      if (below->check_name(word)) *this = typed_line(*below);
  }

  /// What may stand where the next word has been `begun`.
  completions next(const std::string& begun) const {
    if (open_ != nullptr) return values_of(*open_);
    completions all;
    if (begun.starts_with("-")) {
      for (const auto* const option : named_options())
        all.emplace(option->get_name(), option->get_description());
      return all;
    }
    int place = placed_;
    for (const auto* const option : shown_options(*command_)) {
      if (option->get_positional()) place -= option->get_items_expected_max();
      if (place < 0) return values_of(*option);
    }
    for (const auto* const below : shown_commands(*command_))
      all.emplace(below->get_name(), below->get_description());
    return all;
  }

 private:
  std::vector<const CLI::Option*> named_options() const {
    std::vector<const CLI::Option*> all;
    for (const auto* of = command_; of != nullptr; of = of->get_fallthrough() ? of->get_parent() : nullptr)
      for (const auto* const option : shown_options(*of))
        if (option->nonpositional()) all.push_back(option);
    return all;
  }

  /// Asks no node: a key that is pressed does not wait for a network.
  static completions values_of(const CLI::Option& option) {
    completions all;
    const auto type = option.get_type_name();  // "TEXT:{new,install}" of a choice
    if (const auto brace = type.find('{'); brace != std::string::npos)
      for (const auto& one : CLI::detail::split(type.substr(brace + 1, type.find('}') - brace - 1), ','))
        all.emplace(one, "");
    else if (type.starts_with("NODE") || option.get_name(true).starts_with("NODE"))
      for (const auto& one : local_cluster_of({}).nodes()) all.emplace(one.name, "");
    return all;
  }

  const CLI::App* command_;
  const CLI::Option* open_ = nullptr;  // waits for its value
  int placed_ = 0;                     // words behind the subcommand that are no options
};

void print_completions(const CLI::App& command, const std::string& line) {
  const auto last = line.rfind(' ') + 1;
  const auto words = CLI::detail::split_up(line.substr(0, last));
  const auto begun = line.substr(last);
  typed_line typed(command);
  for (std::size_t i = 1; i < words.size(); ++i) typed.take(words[i]);
  for (const auto& [word, meaning] : typed.next(begun))
    if (word.starts_with(begun))
      std::printf("%s\t%s\n", word.c_str(), meaning.substr(0, meaning.find('\n')).c_str());
}

}  // namespace

void add_completion_command(command_line& to) {
  const auto shell = std::make_shared<std::string>("bash");
  const auto line = std::make_shared<std::string>();
  auto* command = to.add_command(
      "completion", "Prints what makes a shell complete commands, options and the names of nodes.",
      "  source <(troupe completion bash)\n"
      "  troupe completion zsh >$fpath[1]/_troupe\n"
      "  troupe completion fish | source\n",
      [&app = to.app, shell, line] {
        if (!line->empty()) return print_completions(app, *line);
        std::fputs(completion_scripts.at(*shell), stdout);
      });
  command->add_option("SHELL", *shell, "bash unless said")->check(CLI::IsMember(completion_scripts));
  command->add_option("--line", *line, "print how this line may go on: what the scripts ask");
}

}  // namespace troupe::command
