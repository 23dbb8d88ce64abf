#include "node/config/help.hpp"

#include <algorithm>
#include <sstream>
#include <string_view>

#include "base/redaction.hpp"
#include "base/strings.hpp"
#include "node/config/registry.hpp"

namespace troupe {

namespace {

constexpr std::size_t description_column = 34;
constexpr std::size_t max_line_width = 110;

std::string_view placeholder(const option& spec) {
  return strings::enum_name(spec.kind,
                            {"true|false", "NUMBER", "NUMBER", "DURATION", "STRING", "STRING,...", "NAME"});
}

/// Returns true if the help text should print the values that the option accepts, which is the case for a
/// numeric range or a list of choices.
bool has_informative_bounds(const option& spec) {
  if (!spec.bounds.choices.empty()) return true;
  if (spec.kind == option_kind::flag || spec.kind == option_kind::string ||
      spec.kind == option_kind::string_list)
    return false;
  return spec.describe_bounds().find_first_of("0123456789") != std::string::npos;
}

/// Appends one help entry: `usage` in the left column, and `description`, word-wrapped, in the right one.
void append_entry(std::string& out, const std::string& usage, const std::string& description) {
  std::string line = "  " + usage;
  line.resize(std::max(line.size() + 1, description_column), ' ');
  std::istringstream words(description);
  for (std::string word; words >> word;) {
    if (line.size() > description_column && line.size() + 1 + word.size() > max_line_width) {
      out += line + "\n";
      line = std::string(description_column, ' ');
    }
    line += (line.back() == ' ' ? "" : " ") + word;
  }
  out += line + "\n";
}

std::string describe_option(const option& spec, const std::string& default_value) {
  std::string text(spec.description);
  if (has_informative_bounds(spec)) text += " " + spec.describe_bounds() + ".";
  if (!default_value.empty()) text += " [default: " + redact(default_value) + "]";
  return text;
}

void append_option(std::string& out, const registered_option& registered, node_options& defaults) {
  append_entry(
      out,
      format_option_name(registered.name, spelling::command_line) + " " +
          std::string(placeholder(*registered.spec)),
      describe_option(*registered.spec, registered.spec->format_value(registered.owner_in(defaults))));
}

void append_program_options(std::string& out, const program_options& program_opts) {
  for (const auto& entry : program_opts.entries()) {
    const auto is_flag = entry.spec.kind == option_kind::flag;
    const auto is_required = entry.requirement == program_options::presence::required;
    append_entry(
        out,
        format_option_name(entry.spec.name, spelling::command_line) +
            (is_flag ? "" : " " + std::string(placeholder(entry.spec))),
        describe_option(entry.spec, is_required || is_flag ? "" : entry.spec.format_value(entry.target)) +
            (is_required ? " Required." : "") +
            (entry.variable.empty() ? "" : " Environment variable: " + std::string(entry.variable) + "."));
  }
  for (const auto& secret : program_opts.secrets())
    append_entry(out, "$" + std::string(secret.variable), std::string(secret.description) + " Required.");
  const auto& positional = program_opts.positional();
  if (positional.target != nullptr)
    append_entry(out, std::string(positional.value_name), std::string(positional.description));
}

void append_common_options(std::string& out, node_options& defaults) {
  append_entry(out, "--help, --help-all",
               "Print this help and exit. --help-all includes the advanced options.");
  append_entry(out, "--config FILE",
               "Read options from a TOML file. It may contain the tables [node], [program] and "
               "[service.\"NAME\"], and one table for each section, such as [retry].");
  append_entry(out, "--service NAME:KEY=VALUE,...",
               "Set options for a single service, as in shop.Cart:policy=round_robin,load=.5. Repeat the "
               "flag for each service.");
  for (const auto& registered : option_registry())
    if (registered.section() == "node") append_option(out, registered, defaults);
}

void append_advanced_options(std::string& out, node_options& defaults) {
  std::string_view current_section = "node";
  for (const auto& registered : option_registry()) {
    if (registered.section() == "node") continue;
    if (registered.section() != current_section)
      out += "\nOptions in section " + std::string(registered.section()) + ":\n";
    current_section = registered.section();
    append_option(out, registered, defaults);
  }
  out +=
      "\nPer-service options, set with --service. The keys are 'policy', 'aperture', the score weights\n"
      "(such as 'load'), any balancing.* or retry.* option, and the following:\n";
  const service_config default_config;
  for (const auto& spec : server::hosting_option_list().options)
    append_entry(out, server::hosting_option_list().full_name(spec),
                 describe_option(spec, spec.format_value(&default_config)));
}

// --- Reference page --------------------------------------------------------------------------------------

constexpr const char* page_introduction = R"md(# Options

This page lists every option of a Troupe node. A program prints the top-level options with `--help`, and all
options with `--help-all`.

<!-- Generated by `troupe options >framework/docs/reference/options.md`. Do not edit. -->

## Setting options

Top-level options have plain names, such as `listen`. All other options belong to a section, whose name is
their prefix: `retry.max_attempts` is the option `max_attempts` in the section [retry](#retry).

An option can be set in five places. Later rows override earlier ones.

| Source | Example |
|---|---|
| `node_options` in code | `{.listen = "127.0.0.1:7000", .routing = {.retry = {.max_attempts = 2}}}` |
| TOML file (`--config`) | `listen = "127.0.0.1:7000"` under `[node]`, `max_attempts = 2` under `[retry]` |
| [Cluster file](cluster-file.md) | `log_level = "debug"` under `[options]`, `max_attempts = 2` under `[retry]` |
| A cluster file's `[[node]]` table | `zone = "eu/a"`, `arguments = ["--log-level", "info"]` |
| Command line | `--listen 127.0.0.1:7000 --retry.max-attempts 2` |

The authorization options `allow`, `allow_override`, `roles`, `impersonate` and `served_by` are an exception:
their rules accumulate instead of replacing each other. Some options can also be set
[for a single service](#per-service-options).

- Hyphens and underscores in names are interchangeable.
- If a flag is repeated, the last value applies. Repeating the flag of a list adds to the list.
- A duration is a number with the unit `ns`, `us`, `ms`, `s`, `m` or `h`, such as `1.5s`.
- A size is a number of bytes, optionally with the unit `KiB`, `MiB` or `GiB`.
- In TOML, strings and durations must be quoted, and a list is an array of strings.
- An unknown option is an error. The message suggests the most similar name.

The environment variables `TROUPE_KEYRING`, `TROUPE_CLUSTER_KEY`, `TROUPE_CERTIFICATE`,
`TROUPE_CERTIFICATE_KEY` and `TROUPE_CERTIFICATE_AUTHORITY` set the options of the same names. They override
the TOML file, but not the command line. OpenTelemetry's
[standard variables](../guides/observability.md#use-the-otel-environment-variables) set the defaults for tracing.

The sections `gateway` and `gateway.jwt` exist only in programs that
[link `troupe::gateway`](../getting-started/installing.md#link-optional-components). Other programs reject
`gateway.listen`, and ignore the rest.

The defaults below are those of the `lan` profile. If the `local` profile has a different default, it follows
in parentheses. The option `profile` selects the profile.
)md";

constexpr const char* page_service_section = R"md(
## Per-service options

To set options for a single service, use a table such as `[service."shop.Cart"]` in a TOML file, or pass
`--service shop.Cart:policy=by_load,load=.5` on the command line. Repeat the table or the flag for each service.

In addition to the keys below, a service accepts every option of the sections `balancing`, `balancing.weight`,
`balancing.outlier_detection` and `retry` under its full name, such as `retry.max_attempts`. In TOML, the score
weights can also be written as `weights = { load = 0.5 }`.

The `hosting.*` options apply on the nodes that host the service. They override the `service_config` that the
program passes to `node::host`.
)md";

constexpr const char* page_program_section = R"md(
## Program options

A program can declare options of its own with `troupe::program_options`. Set them on the command line, as in
`--shard 3`, or under `[program]` in the TOML file. `--help` lists them before the node's options.
)md";

constexpr const char* table_header = "\n| Option | Default | Values | Description |\n|---|---|---|---|\n";

std::string escape_table_cell(std::string text) {
  for (std::size_t position = 0; (position = text.find('|', position)) != std::string::npos; position += 2)
    text.insert(position, "\\");
  return text;
}

/// Returns the text of the "Default" column for an option. If the membership profile `local` gives the option
/// a different default, that value follows in parentheses.
std::string default_cell(const registered_option& registered) {
  if (registered.name == "profile") return "`automatic`";
  node_options lan{.profile = membership_profile::lan}, local{.profile = membership_profile::local};
  const auto value = registered.spec->format_value(registered.owner_in(lan));
  const auto local_value = registered.spec->format_value(registered.owner_in(local));
  return (value.empty() ? "" : "`" + value + "`") +
         (local_value == value ? "" : " (local: `" + local_value + "`)");
}

void append_row(std::string& out, std::string_view name, const std::string& default_value,
                const option& spec) {
  out += "| `" + std::string(name) + "` | " + default_value + " | " +
         escape_table_cell(spec.describe_bounds()) + " | " +
         escape_table_cell(std::string(spec.description)) + " |\n";
}

}  // namespace

std::string help_text(const std::string& program, const program_options* program_opts, node_options defaults,
                      help_scope scope) {
  std::string text = program_opts != nullptr && !program_opts->description().empty()
                         ? program_opts->description()
                         : "A node of a Troupe cluster.";
  text += "\n\nUsage: " + program + " [OPTIONS]";
  if (program_opts != nullptr) {
    if (program_opts->positional().target != nullptr)
      text.append(" ").append(program_opts->positional().value_name);
    text += "\n\nOptions for " + program + ":\n";
    append_program_options(text, *program_opts);
    text += "\nNode options:\n";
  } else {
    text += "\n\nOptions:\n";
  }
  append_common_options(text, defaults);
  if (scope == help_scope::all)
    append_advanced_options(text, defaults);
  else
    text +=
        "\nUse --help-all to list the advanced options for membership, load balancing, retries and "
        "connections.\n";
  text +=
      "\nPrecedence: command-line options override the --config file, which overrides the program's "
      "defaults.\n";
  return text;
}

std::string options_page() {
  std::string page = page_introduction;
  std::string_view section;
  for (const auto& registered : option_registry()) {
    if (registered.section() != section)
      page += "\n## " + std::string(registered.section()) + "\n" + table_header;
    section = registered.section();
    append_row(page, registered.spec->name, default_cell(registered), *registered.spec);
  }
  page.append(page_service_section).append(table_header);
  for (const auto& spec : router::service_option_list().options) append_row(page, spec.name, "", spec);
  const service_config default_config;
  for (const auto& spec : server::hosting_option_list().options) {
    const auto value = spec.format_value(&default_config);
    append_row(page, server::hosting_option_list().full_name(spec), value.empty() ? "" : "`" + value + "`",
               spec);
  }
  return page + page_program_section;
}

}  // namespace troupe
