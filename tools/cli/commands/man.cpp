// man: the command's help as manual pages, one for each subcommand.
#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_tree.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

/// So that roff prints it as it is, and what is copied from a page can be typed.
std::string roff(const std::string& text) {
  std::string written;
  for (const char each : text) {
    if (each == '.' && (written.empty() || written.back() == '\n')) written += "\\&";
    switch (each) {
      case '\\':
        written += "\\e";
        break;
      case '-':
        written += "\\-";
        break;
      case '\'':
        written += "\\(aq";
        break;
      case '`':
        written += "\\(ga";
        break;
      default:
        written += each;
    }
  }
  return written;
}

/// "troupe-certs-issue"
std::string man_name(const CLI::App& command, const std::string& between = "-") {
  return (command.get_parent() == nullptr ? "" : man_name(*command.get_parent(), between) + between) +
         command.get_name();
}

void write_man_options(std::ostream& page, const CLI::App& command) {
  if (!shown_options(command).empty()) page << ".SH OPTIONS\n";
  for (const auto* const option : shown_options(command)) {
    page << ".TP\n\\fB" << roff(option->get_name(option->get_positional(), true)) << "\\fR";
    if (option->nonpositional() && takes_value(*option))
      page << " \\fI" << roff(option->get_type_name()) << "\\fR";
    page << "\n" << roff(option->get_description()) << "\n";
    if (!option->get_envname().empty()) page << "(else $" << option->get_envname() << ")\n";
  }
}

void write_man_page(std::ostream& page, const CLI::App& command) {
  page << ".TH " << roff(man_name(command)) << " 1 \"\" \"Troupe " TROUPE_VERSION "\"\n.nh\n.ad l\n"
       << ".SH NAME\n"
       << roff(man_name(command) + " - " + command.get_description()) << "\n"
       << ".SH SYNOPSIS\n.B " << man_name(command, " ") << "\n[OPTIONS]";
  for (const auto* const option : shown_options(command))
    if (option->get_positional()) page << " " << roff(CLI::Formatter().make_option_usage(option));
  page << (shown_commands(command).empty() ? "\n" : " COMMAND\n.SH COMMANDS\n");
  for (const auto* const below : shown_commands(command))
    page << ".TP\n.BR " << roff(man_name(*below)) << " (1)\n" << roff(below->get_description()) << "\n";
  write_man_options(page, command);
  if (!command.get_footer().empty()) page << ".SH USAGE\n.EX\n" << roff(command.get_footer()) << "\n.EE\n";
  page << ".SH SEE ALSO\n.BR "
       << roff(command.get_parent() == nullptr ? "troupe-docs" : man_name(*command.get_parent())) << " (1)\n";
}

/// Of `command` and of all below it. How many they are.
std::size_t write_man_pages(const std::filesystem::path& folder, const CLI::App& command) {
  const auto file = folder / (man_name(command) + ".1");
  std::ofstream page(file);
  write_man_page(page, command);
  if (!page.flush()) throw stopped(failed, "cannot write " + file.string() + ": name a folder of your own");
  std::size_t count = 1;
  for (const auto* const below : shown_commands(command)) count += write_man_pages(folder, *below);
  return count;
}

}  // namespace

void add_man_command(command_line& to) {
  const auto folder = std::make_shared<std::string>();
  const auto write = [&common = to.common, &app = to.app, folder] {
    std::error_code told_by_first_page;
    std::filesystem::create_directories(*folder, told_by_first_page);
    const auto count = write_man_pages(*folder, app);
    print_outcome(common, std::to_string(count) + " pages are in " + *folder,
                  {{"directory", *folder}, {"pages", count}});
  };
  auto* command = to.add_command("man", "Writes this help as manual pages, one for each command.",
                                 "  troupe man ~/.local/share/man/man1 && man troupe-call\n", write);
  command->add_option("DIR", *folder, "made where it is not there")->required();
}

}  // namespace troupe::command
