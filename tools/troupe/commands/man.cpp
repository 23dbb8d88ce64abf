// `troupe man` generates one manual page per command from the help texts.
#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_line.hpp"
#include "../command_tree.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

/// Escapes `text` so that roff prints it literally. Hyphens and quotes stay ASCII, so that examples can be
/// pasted into a shell.
std::string escape_roff(const std::string& text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '.' && (escaped.empty() || escaped.back() == '\n')) escaped += "\\&";
    switch (c) {
      case '\\':
        escaped += "\\e";
        break;
      case '-':
        escaped += "\\-";
        break;
      case '\'':
        escaped += "\\(aq";
        break;
      case '`':
        escaped += "\\(ga";
        break;
      default:
        escaped += c;
    }
  }
  return escaped;
}

/// Returns the full name of `command`, such as "troupe-idl-check".
std::string man_name(const CLI::App& command, const std::string& separator = "-") {
  return (command.get_parent() == nullptr ? "" : man_name(*command.get_parent(), separator) + separator) +
         command.get_name();
}

void write_man_options(std::ostream& page, const CLI::App& command) {
  if (!visible_options(command).empty()) page << ".SH OPTIONS\n";
  for (const auto* const option : visible_options(command)) {
    page << ".TP\n\\fB" << escape_roff(option->get_name(option->get_positional(), true)) << "\\fR";
    if (option->nonpositional() && takes_value(*option))
      page << " \\fI" << escape_roff(option->get_type_name()) << "\\fR";
    page << "\n" << escape_roff(option->get_description()) << "\n";
    if (!option->get_envname().empty()) page << "(environment variable: $" << option->get_envname() << ")\n";
  }
}

void write_man_page(std::ostream& page, const CLI::App& command) {
  page << ".TH " << escape_roff(man_name(command)) << " 1 \"\" \"Troupe " TROUPE_VERSION "\"\n.nh\n.ad l\n"
       << ".SH NAME\n"
       << escape_roff(man_name(command) + " - " + command.get_description()) << "\n"
       << ".SH SYNOPSIS\n.B " << man_name(command, " ") << "\n[OPTIONS]";
  for (const auto* const option : visible_options(command))
    if (option->get_positional()) page << " " << escape_roff(CLI::Formatter().make_option_usage(option));
  page << (visible_commands(command).empty() ? "\n" : " COMMAND\n.SH COMMANDS\n");
  for (const auto* const subcommand : visible_commands(command))
    page << ".TP\n.BR " << escape_roff(man_name(*subcommand)) << " (1)\n"
         << escape_roff(subcommand->get_description()) << "\n";
  write_man_options(page, command);
  if (!command.get_footer().empty())
    page << ".SH USAGE\n.EX\n" << escape_roff(command.get_footer()) << "\n.EE\n";
  if (command.get_parent() != nullptr)
    page << ".SH SEE ALSO\n.BR " << escape_roff(man_name(*command.get_parent())) << " (1)\n";
}

/// Writes the pages of `command` and all its subcommands, and returns the number of pages.
std::size_t write_man_pages(const std::filesystem::path& directory, const CLI::App& command) {
  const auto file = directory / (man_name(command) + ".1");
  std::ofstream page(file);
  write_man_page(page, command);
  if (!page.flush())
    throw command_error(exit_failed, "cannot write " + file.string() + "; choose a writable directory");
  std::size_t count = 1;
  for (const auto* const subcommand : visible_commands(command))
    count += write_man_pages(directory, *subcommand);
  return count;
}

}  // namespace

void add_man_command(command_line& cli) {
  const auto directory = std::make_shared<std::string>();
  const auto write = [&common = cli.common, &app = cli.app, directory] {
    // Ignore a failure to create the directory, because `write_man_pages` then fails and reports it.
    std::error_code ignored;
    std::filesystem::create_directories(*directory, ignored);
    const auto count = write_man_pages(*directory, app);
    print_outcome(common, "wrote " + std::to_string(count) + " manual pages to " + *directory,
                  {{"directory", *directory}, {"pages", count}});
  };
  auto* command = cli.add_command("man", "Generate a manual page for each command",
                                  "  troupe man ~/.local/share/man/man1 && man troupe-call\n", write);
  command->add_option("DIR", *directory, "output directory; created if it does not exist")->required();
}

}  // namespace troupe::command
